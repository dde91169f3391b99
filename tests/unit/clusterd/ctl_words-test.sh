#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# clusterctl and scsi3pr without a cluster: every command and option that --help names is in the man page and in the
# completion, every request of clusterd in docs/formats/ipc.md; a wrong command line is one line, exit 2, and JSON
# where that was asked for.
set -u
src=${top_srcdir:-../../..} build=${top_builddir:-.} bad=0
say() {
	echo "$*" >&2
	bad=1
}

# words PROGRAM: "noun verb" or "verb" a line, then the options
commands() {
	case $1 in
	clusterctl) "$build/clusterd/ctl/clusterctl" --usage | sed -n 's/^  clusterctl \([a-z-]*\) \{0,1\}\([a-z-]*\).*/\1 \2/p' | sed 's/ $//' ;;
	scsi3pr) "$build/scsi3pr/scsi3pr" --help | sed -n 's/^  \([a-z-]*\) .*/\1/p' ;;
	esac
}
for program in clusterctl scsi3pr; do
	[ "$program" = clusterctl ] && path=$build/clusterd/ctl/clusterctl || path=$build/scsi3pr/scsi3pr
	page=$(sed 's/\\-/-/g; s/\\f[RPIB]//g; s/"//g' "$src/docs/man/$program"*.8)
	completion=$src/conf/completion/$program
	n=$(commands "$program" | wc -l)
	[ "$n" -ge 10 ] || say "$program --help names $n commands"
	commands "$program" | while read -r first second; do
		[ "$first" = why ] && second=
		printf '%s\n' "$page" | grep -q "^\(\.B[IR]* \)\{0,1\}.*\b$first${second:+ $second}\b" ||
			echo "docs/man/$program.8: '$first $second' is missing"
		for word in $first $second; do
			[ "$program" = clusterctl ] && break # asks --help itself: see below
			grep -qw -e "$word" "$completion" || echo "$completion: '$word' is missing"
		done
	done > missing-words.$$
	for option in $({ "$path" --help; "$path" --usage 2> /dev/null; } | grep -o -e '--[a-z][a-z0-9-]*' | sort -u); do
		printf '%s\n' "$page" | grep -q -e "$option\b" || echo "docs/man/$program.8: $option is missing"
		[ "$program" = clusterctl ] || grep -q -e "$option\b" "$completion" || echo "$completion: $option is missing"
	done >> missing-words.$$
	[ -s missing-words.$$ ] && say "$(cat missing-words.$$)"
	rm -f missing-words.$$
done

# ---- clusterctl's verbs, as requests/verb_table.h has them: each check is shown a planted fault, too

usages() {
	"$build/clusterd/ctl/clusterctl" --usage | sed -n 's/^  clusterctl //p'
}

# The usage lines that are no heading of the page.  An option may have a heading of its own.
page_lacks() {
	awk '/^\.B[IR]* / {
		macro = $1; text = ""; quoted = 0
		line = substr($0, length(macro) + 2)
		for (i = 1; i <= length(line); i++) {
			c = substr(line, i, 1)
			if (c == "\"") quoted = !quoted
			else if (c != " " || quoted || macro == ".B") text = text c
		}
		gsub(/\\f[RPIB]/, "", text); gsub(/\\-/, "-", text)
		print text
	}' "$1" > headings.$$
	usages | tr -d '`' | while read -r usage; do
		grep -qF -e "$usage" headings.$$ && continue
		grep -qF -e "${usage%% \[*}" headings.$$ || echo "$1: no heading '$usage'"
		printf '%s\n' "${usage#* \[}" | grep -o -e '--[^] ]*[^]]*\(\[[^]]*\][^]]*\)*' | while read -r option; do
			grep -qxF -e "$option" headings.$$ || echo "$1: no heading '$option' for '${usage%% \[*}'"
		done
	done
	rm -f headings.$$
}

# What bash does not offer of them with this completion.
completion_lacks() {
	usages | PATH=$(cd "$build/clusterd/ctl" && pwd):$PATH bash -c '
	. "$1"
	declare -A verbs
	offers() { # WORDS, each is among what is offered after those in COMP_WORDS
		COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
		_clusterctl
		for word; do
			[[ " ${COMPREPLY[*]} " == *" $word "* ]] || echo "completion: ${COMP_WORDS[*]}: $word is not offered"
		done
	}
	while read -r usage; do
		read -r noun verb rest <<<"$usage"
		[[ $verb =~ ^[a-z][a-z-]*$ ]] || verb=
		nouns+=" $noun" verbs[$noun]+=" $verb"
		COMP_WORDS=(clusterctl "$noun" $verb --)
		offers $(grep -o -e "--[a-z][a-z0-9-]*" <<<"$usage")
	done
	COMP_WORDS=(clusterctl "")
	offers $nouns
	for noun in "${!verbs[@]}"; do
		COMP_WORDS=(clusterctl "$noun" "")
		offers ${verbs[$noun]}
	done' - "$1"
}

# The requests and members of the table that the page does not name; `plan` is said there of all.
requests_lack() {
	tr -d '\n' < "$src/clusterd/requests/verb_table.h" |
		grep -o 'CD_[A-Z]*("[^"]*"[^"]*"[^"]*"' | tr '"' '|' | while IFS='|' read -r _ name _ members; do
		row=$(grep "^|.*\`$name\`.*|" "$1") || echo "$1: request '$name' is missing"
		for member in $members; do
			member=${member%%:*}
			case $member in plan) continue ;; esac
			printf '%s\n' "$row" | grep -q "\`${member}[\`?:]" || echo "$1: $name: '$member' is missing"
		done
	done
}

# holds CHECK FILE SED: nothing is missing in FILE, and something is when SED has changed it
holds() {
	lacks=$("$1" "$2")
	[ -z "$lacks" ] || say "$lacks"
	sed "$3" "$2" > planted.$$
	cmp -s "$2" planted.$$ && say "$1: nothing was planted in $2"
	[ -n "$("$1" planted.$$)" ] || say "$1: planted fault not caught: $3"
	rm -f planted.$$
}
[ "$(usages | wc -l)" -ge 30 ] || say "clusterctl --help names $(usages | wc -l) commands"
cat "$src"/docs/man/clusterctl*.8 > pages.$$
holds page_lacks pages.$$ '/^\.BI "vm migrate /s/quick/slow/'
holds page_lacks pages.$$ '/^\.BI.*max.-pause/d'
rm -f pages.$$
holds completion_lacks "$src/conf/completion/clusterctl" 's/\[a-z0-9-\]\*/[a-z]*/'
holds requests_lack "$src/docs/formats/ipc.md" '/^| `vm-migrate`/s/`method?`//'

# refused PROGRAM WORD ARGS...
refused() {
	path=$1 word=$2
	shift 2
	text=$("$path" "$@" 2>&1 > /dev/null)
	code=$?
	[ $code = 2 ] || say "$path $*: exit $code, not 2"
	[ "$(printf '%s\n' "$text" | wc -l)" = 1 ] || say "$path $*: more than one line: $text"
	case $text in *"$word"*) ;; *) say "$path $*: '$word' is not in: $text" ;; esac
	text=$("$path" --json "$@" 2> /dev/null)
	[ $? = 2 ] || say "$path --json $*: not exit 2"
	case $text in *'"ok": false'*) ;; *) say "$path --json $*: no JSON but: $text" ;; esac
}
ctl=$build/clusterd/ctl/clusterctl pr=$build/scsi3pr/scsi3pr

# Every command and option has its line in ctl/help/texts.c, and all help fits 80 columns.
groups=$(usages | sed -n 's/^\([a-z-]*\) [a-z-]*\( .*\)\{0,1\}$/\1/p' | sort -u)
faults=$({ printf '\n%s\n' "$groups"; usages; } | while read -r usage; do
	words=$(printf '%s\n' "$usage " | grep -oE '^([a-z-]+ )+')
	# shellcheck disable=SC2086 # several words
	help=$("$ctl" $words --help)
	printf '%s\n' "$help" | grep -E '.{81}|undocumented' | sed "s/^/$words--help: /"
	for option in $(printf '%s\n' "$usage" | grep -o -e '--[a-z][a-z0-9-]*'); do
		case $help in *"  $option"*) ;; *) echo "$words--help lacks $option" ;; esac
	done
done)
[ -z "$faults" ] || say "$faults"
for group in $groups; do
	"$ctl" "$group" --help | grep '^   ' && say "a command takes two lines of $group --help"
done
[ "$("$ctl" --help | wc -l)" -le 52 ] || say "--help is longer than two screens"

# The commands that the overview does not have in the row of their group.
overview_lacks() {
	commands clusterctl | awk 'FNR == NR {
		gsub(/,/, "")
		if (/^  [a-z]|^Without/) group = $1
		for (i = 1; i <= NF; i++) listed[group == "Without" ? $i : group " " $i]
		next
	} !($0 in listed || $1 in listed) { print "--help lacks " $0 }' "$1" -
}
"$ctl" --help > overview.$$
holds overview_lacks overview.$$ '/^  node /s/pause//'
rm -f overview.$$

# Each synonym leads to an existing command with existing options, and is neither a command nor the beginning of one.
synonyms_lack() {
	tr -d '\n\t' < "$1" | grep -o '{ "[^"]*", *"[^"]*" }' | while IFS='"' read -r _ command _ terms _; do
		words=$(printf '%s\n' "$command " | grep -oE '^([a-z][a-z-]* )+')
		# shellcheck disable=SC2086 # several words
		help=$("$ctl" $words --help)
		case $help in "usage: clusterctl $words"*) ;; *) echo "'$command' is no command" ;; esac
		for option in $(printf '%s\n' "$command" | grep -o -e '--[a-z-]*'); do
			case $help in *"  $option "*) ;; *) echo "'$command' has no $option" ;; esac
		done
		printf '%s\n' "$terms" | tr '|' '\n' | while read -r term; do
			case $all_usages in *"~$term "*) echo "'$term' hides a command" ;; esac
			# shellcheck disable=SC2086 # several words
			case $("$ctl" $term --help 2>&1) in *"did you mean"*"\`clusterctl $command\`"*) ;; *) echo "'$term' does not lead to '$command'" ;; esac
		done
	done
}
all_usages=$(usages | sed 's/.*/~& /')
holds synonyms_lack "$src/clusterd/ctl/help/synonyms.c" 's/"vm stop NAME --force"/"vm halt NAME"/'
refused "$ctl" "vm snapshot; did you mean \`clusterctl vm checkpoint create NAME\`?" vm snapshot web
refused "$ctl" "\`clusterctl vm pause NAME\` or \`clusterctl vm save NAME\`?" suspend-vm web
"$ctl" vm set 2>&1 | grep '.\{81\}' && say "a usage error is wider than 80 columns"
refused "$ctl" "in place of names" vm stop a --all
refused "$ctl" "--all excludes" vm delete --all --tag a
refused "$ctl" "not a name" vm stop a 'b c'
refused "$ctl" "a single VM" vm migrate a b --to-cluster c
refused "$ctl" "--all does not belong" vm show --all
refused "$ctl" "no command"
refused "$ctl" "there is no such command: foo" foo
refused "$ctl" "which of create, import" vm
refused "$ctl" "there is no such command: vm shrink" vm shrink a
refused "$ctl" "vm disk needs a subcommand: add, remove, convert, shrink, grow or limit" vm disk a
refused "$ctl" "an argument is missing" vm disk grow a a.img
refused "$ctl" "SIZE 'big': expected the new disk size" vm disk grow a a.img big
refused "$ctl" "--iops or --mbps is needed" vm disk limit a a.img
refused "$ctl" "--iops 'many': expected 0 (no limit) to 10000000" vm disk limit a a.img --iops many
refused "$ctl" "did you mean status?" statsu
refused "$ctl" "did you mean volume?" volum list
refused "$ctl" "vm strat; did you mean start? expected create" vm strat a
refused "$ctl" "option --forse is not known; did you mean --force?" vm start a --forse
refused "$ctl" "option --memroy=1G is not known; did you mean --memory?" vm create a --memroy=1G
refused "$ctl" "--keep-disks does not belong" vm stop a --keep-disks
refused "$ctl" "an argument is missing" vm start
refused "$ctl" "too many" vm list a
refused "$ctl" "--drain does not belong" vm list --drain
refused "$ctl" "--kernel needs a value" vm create a --kernel
refused "$ctl" "--volume is needed" vm import a.ova
refused "$ctl" "--lun is needed" volume add vol1
refused "$ctl" "--token is needed" cluster join 10.0.0.1
refused "$ctl" "not a name" vm start 'a b'
refused "$ctl" "not a name" why vm ''
refused "$ctl" "vm|volume|node" why dog a
refused "$ctl" "'0' is not allowed" vm list --timeout 0
refused "$ctl" "exclude each other" vm migrate a --live --quick
refused "$ctl" "whole MiB" vm create a --kernel /k --memory lots
refused "$ctl" "size=" vm create a --kernel /k --disk v/a.img,size=
refused "$ctl" "nothing to set" vm set a
refused "$ctl" "expected GROUP" vm set a --anti-affinity b,strict
refused "$ctl" "as 3/6h" vm set a --failover-limit 3/6x
refused "$ctl" "as 500ms or 10s" vm set a --max-pause long
refused "$ctl" "--drain needs a value" vm set a --drain
refused "$ctl" "an event's id" events --since yesterday
refused "$ctl" "--takeover-ms '1': allowed 3000" timing --takeover-ms 1
refused "$ctl" "--token-ms '1e3': allowed 1000" timing --token-ms 1e3
refused "$ctl" "--scratch needs a value" validate --scratch
refused "$ctl" "expects an ID" validate --scratch "$(printf '\377')"
"$ctl" drill --plan extra 2>&1 | grep -q "too many arguments.*drill run" || say "drill --plan is not drill run"
"$ctl" drill --help | grep -q schedule || say "drill --help does not describe the group"
refused "$ctl" "did you mean validate?" valdate
refused "$ctl" "--paths does not belong" volume list --paths
for row in 30:1 30s:0 30d:0 86400:0 0:0; do
	warnings=$("$ctl" backup-target add a --object-lock "${row%:*}" --credentials-file /nonexistent 2>&1 | grep -c "means .* seconds")
	[ "$warnings" = "${row#*:}" ] || say "--object-lock ${row%:*}: $warnings warnings"
done
refused "$pr" "no command"
refused "$pr" "unknown command: foo" foo
refused "$pr" "no DEVICE" keys
refused "$pr" "unexpected argument: extra" keys /dev/null extra
refused "$pr" "unknown option: --colour" keys /dev/null --colour
refused "$pr" "hexadecimal" register /dev/null --key zz
refused "$pr" "needs --key and --victim" preempt-abort /dev/null --key 1
"$ctl" --version | grep -q '^clusterctl [0-9]' || say "clusterctl --version"
"$pr" --version | grep -q '^scsi3pr [0-9]' || say "scsi3pr --version"
exit $bad

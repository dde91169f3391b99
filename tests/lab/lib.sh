# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# For lab tests: `. "$(dirname "$0")/lib.sh"` first. Exit status 77 with a line "SKIP: what is
# missing" skips. No absolute times: wait_for has generous bounds.
set -u
LAB_DIR=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
LAB=$LAB_DIR/lab
BUILD_DIR=${BUILD_DIR:-$(cd "$LAB_DIR/../.." && pwd)/build}
export BUILD_DIR
INSTALLED=${LAB_STAGE:-$BUILD_DIR/lab/stage} # the programs of this run

lab() {
	# Polls ask for the namespace: without a Python for each.
	if [ "$*" = netns ]; then echo "lab-${LAB_NAME:-holdfast}"; else "$LAB" "$@"; fi
}
run_dir() { printf -v "$1" %s "${LAB_CACHE:-$LAB_DIR/../../build/lab}/run/${LAB_NAME:-holdfast}"; }  # run_dir VARIABLE: of this lab
# on NODE CMD...: a command in a node. Like `lab exec`, which starts a Python each time, but by the kept connection where it is there.
on() {
	local node=$1 run word line='' enter
	run_dir run
	local config=$run/ssh_config
	polled "$*"
	shift
	if [ $# -gt 0 ] && mapfile -t enter 2> /dev/null < "$run/$node/enter"; then # a node in namespaces
		"${enter[@]}" "$@"
	elif [ $# -gt 0 ] && ssh -F "$config" -O check "$node" > /dev/null 2>&1 < /dev/null; then
		for word in "$@"; do line+=" '${word//\'/\'\\\'\'}'"; done
		# the proxy is for a connection that breaks just now: never one from outside the lab's namespace
		ssh -F "$config" -o ControlMaster=no -o ProxyCommand=false -T "$node" -- "${line# }"
	else
		"$LAB" exec "$node" -- "$@"
	fi
}
push() {  # push NODE SOURCE TARGET: a file, as `lab push` does
	on "$1" sh -c 'cat > "$0" && chmod "$1" "$0"' "$3" "$(stat -c %a "$2")" < "$2"
}
# sg_persist_on NODE ARGUMENT...: every fence resets the LUN, so the next command of each other node gets a unit attention
# and is not executed. The kernel repeats such a command; sg_persist exits with 6.
sg_persist_on() {
	local status _
	for _ in 1 2 3 4 5; do
		on "$1" sg_persist -n "${@:2}"
		status=$?
		[ $status = 6 ] || break
	done
	return $status
}
guest_push() {  # guest_push NODE FOLDER: vmlinuz and initrd of the test guest in $W; Linux's kernel is there, and large
	if tiny_guest; then push "$1" "$W/vmlinuz" "$2/vmlinuz"; else on "$1" cp /lab-boot/vmlinuz-guest "$2/vmlinuz"; fi &&
		# on the disk, not in memory: the node may lose its power
		push "$1" "$W/initrd" "$2/initrd" && on "$1" sync "$2/vmlinuz" "$2/initrd"
}
tiny_guest() { grep -qsE '^# lab:.* (tiny|namespaces)\b' "$LAB_DIR/${0##*/}"; }
say() { printf '%5d  %s\n' "$SECONDS" "$*"; }  # with the second of the test
# The parts that this run of the test plays: those of LAB_PART, or all of its line "# lab-parts:".
parts() { echo "${LAB_PART:-$(sed -n '/^# lab-parts:/ { s/^[^:]*://; s/=[0-9]*//g; p }' "$0")}"; }
fail() {
	echo "FAIL: $*"
	exit 1
}
skip() {
	echo "SKIP: $*"
	exit 77
}
# With -e, jq 1.6 succeeds on empty input, which is what a failed command prints. Here that is a failure, as in jq 1.7.
jq() {
	local result status
	[[ $1 = -e* ]] || { command jq "$@"; return; }
	result=$(command jq "$@")
	status=$?
	[ -n "$result" ] || return 4
	printf '%s\n' "$result"
	return $status
}
# is EXPECTED GOT WHAT
is() {
	[ "$1" = "$2" ] || fail "${3:-the result}: expected '$1', got '$2'"
	say "ok: ${3:-the result}"
}
# lacks PATTERN WHAT CMD...: the command succeeds, and prints no line that grep matches.
# A command that fails prints nothing either, so empty output alone proves no absence.
lacks() {
	local output
	output=$(set -o pipefail && "${@:3}") || fail "$2: '${*:3}' ended with status $?${output:+: $output}"
	output=$(grep -a -e "$1" <<< "$output")
	[ $? = 1 ] || fail "$2: found '$output'"
	say "ok: $2"
}
prints_nothing() { lacks . "$@"; }  # prints_nothing WHAT CMD...

# Each poll takes a third of a second from an emulated node. So a condition that only reads the cluster's state is
# checked again when the node that it asks has a new event, or after EVENT_WAIT_S. Any other condition is polled.
EVENT_WAIT_S=6
polled() { [ -z "${poll_log:-}" ] || echo "$1" >> "$poll_log"; }  # what a condition has asked
events_file() {  # events_file NODE: prints the name of a file that grows with the node's events
	local run
	run_dir run
	[ -e "$run/ssh_config" ] || return
	setsid -f flock -n "$run/$1/events" ssh -F "$run/ssh_config" -o ProxyCommand=false -T "$1" -- clusterctl events --follow \
		>> "$run/$1/events" 2> /dev/null < /dev/null
	echo "$run/$1/events"
}
poll_pause() {  # poll_pause SECONDS_WAITED; the caller keeps $events_seen
	local node='' file end=$((SECONDS + EVENT_WAIT_S))
	grep -qvE '^n[0-9] clusterctl ((node|vm|volume|resource) list|events|why) ' "$poll_log" || read -r node _ < "$poll_log"
	if [ "$1" -ge 2 ] && [ -n "$node" ] && file=$(events_file "$node"); then
		while sleep 0.5 && [ "$(stat -c %s "$file")" = "$events_seen" ] && [ $SECONDS -lt $end ]; do :; done
		events_seen=$(stat -c %s "$file")
	elif [ "$1" -lt 8 ]; then
		sleep 0.5
	else
		sleep 2
	fi
}
# soon SECONDS CMD...: until the command succeeds; the status says whether it did. HF_SLOW=3 waits three times as long.
soon() {
	local soon_end=$((SECONDS + $1 * ${HF_SLOW:-1})) soon_began=$SECONDS soon_status=0 events_seen='' poll_log
	poll_log=$(mktemp)
	until : > "$poll_log" && "${@:2}"; do
		[ "$SECONDS" -lt "$soon_end" ] || { soon_status=1 && break; }
		poll_pause $((SECONDS - soon_began))
	done
	rm -f "$poll_log"
	return $soon_status
}
wait_for() {  # wait_for SECONDS WHAT CMD...
	soon "$1" "${@:3}" || fail "gave up waiting for $2"
	say "ok: $2"
}
throughout() {  # throughout SECONDS WHAT CMD...: the command succeeds each time
	local end=$((SECONDS + $1))
	while [ $SECONDS -lt $end ]; do
		"${@:3}" || fail "not true all the time: $2"
		sleep 0.5
	done
	say "ok: $2"
}
# refute WHAT CMD...: the command says no, by status 1. ssh's 255, or a missing program's 127, proves nothing.
refute() {
	"${@:2}"
	is 1 $? "not so: $1"
}
operations_program() {
	make -s -C "$BUILD_DIR" operations-programs || fail "make operations-programs"
	env -C "$BUILD_DIR" "$(realpath "$LAB_DIR/../operations/$1")" "${@:2}"
}
# operations_run PROGRAM ARGUMENT...: a program of tests/operations, which starts a lab of its own.
operations_run() {
	export LAB_NAME=${LAB_NAME:-holdfast-t}
	trap '"$LAB" down' EXIT
	operations_program "$@" || fail "see $BUILD_DIR/operations-logs"
}
# native_run PROGRAM: a program of tests/operations that runs the installed product on native nodes.
native_run() {
	operations_program "$1" "$INSTALLED" && return
	[ $? != 77 ] || skip "native nodes need /dev/fuse and /dev/loop-control"
	fail "see $BUILD_DIR/operations-logs"
}

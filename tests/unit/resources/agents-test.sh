#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Pacemaker's agents beside a clusterctl of this test: what each action answers, and what it asks for. With the real ones:
# tests/lab/t-pacemaker.sh.
set -u
src=$(cd "${top_srcdir:-../../..}" && pwd) bad=0 cases=0
command -v jq > /dev/null || {
	echo "SKIP: jq is not installed"
	exit 77
}
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
mkdir -p "$dir/bin" "$dir/none" "$dir/lib/heartbeat"
cat > "$dir/lib/heartbeat/ocf-shellfuncs" << 'END'
OCF_SUCCESS=0 OCF_ERR_GENERIC=1 OCF_ERR_ARGS=2 OCF_ERR_UNIMPLEMENTED=3 OCF_ERR_INSTALLED=5 OCF_ERR_CONFIGURED=6 OCF_NOT_RUNNING=7
ocf_log() { shift; echo "$*" >&2; }
ocf_exit_reason() { echo "$*" >&2; }
ha_pseudo_resource() {
	case $2 in
	start) : > "$DIR/$1" ;;
	stop) rm -f "$DIR/$1" ;;
	monitor) [ -e "$DIR/$1" ] || return 7 ;;
	esac
}
END
# "$DIR/vm" has "STATE NODE PAUSED MANAGER", "$DIR/node" that of n2, "$DIR/answer" the exit status of all that is asked.
cat > "$dir/bin/clusterctl" << 'END'
#!/bin/sh
while :; do
	case $1 in
	--json | --no-wait) shift ;;
	--timeout) shift 2 ;;
	*) break ;;
	esac
done
echo "$*" >> "$DIR/asked"
if [ "$1 $2" = "vm here" ]; then
	[ "$4" = --kill ] && { echo 1 > "$DIR/here"; exit 0; }
	exit "$(cat "$DIR/here")"
fi
answer=$(cat "$DIR/answer")
[ "$answer" = 0 ] || { echo "clusterctl: no answer" >&2; exit "$answer"; }
read -r state node paused manager start_on < "$DIR/vm"
read -r nstate incarnation proof < "$DIR/node"
read -r level own < "$DIR/cluster"
case "$1 $2" in
"status ")
	printf '{"node":"n1","level":%s,"nodes":[{"name":"n1","state":"%s","incarnation":1},' "$level" "$own"
	printf '{"name":"n2","state":"%s","incarnation":%s,"proof":"%s","keep_out":%s}],' "$nstate" "$incarnation" "${proof:-none}" \
		"$([ -e "$DIR/kept-out" ] && echo true || echo false)"
	printf '"volumes":[{"name":"vol1","state":"%s","attached":["n1","n2"],"mute":%s}],' "${VOLUME_STATE:-active}" "$(cat "$DIR/mute")"
	printf '"vms":[{"name":"web",%s"state":"%s","node":"%s","paused":%s,"reason":"no space on vol1","reason_code":"%s","policy":{"managed_by":"%s"}}]}\n' \
		"${start_on:+\"run\":true,\"start_on\":\"$start_on\",}" "$state" "$node" "$paused" "${REASON:-VM_NO_SPACE}" "$manager" ;;
"vm start") echo "running ${start_on:-n1} false $manager" > "$DIR/vm.$$" && mv "$DIR/vm.$$" "$DIR/vm" ;;
"vm stop") [ -e "$DIR/deaf" ] && [ "$4" != --force ] && { echo "the guest did not shut down" >&2; exit 1; }
	echo "stopped n1 false $manager" > "$DIR/vm" ;;
"vm migrate") echo "running $5 false $manager" > "$DIR/vm" ;;
"node fence") echo "no fence device has said that it has power" >&2; exit 1 ;;
"node cut") [ "$4" != --keep-out ] || : > "$DIR/kept-out"
	[ -e "$DIR/alive" ] && [ "$4" != --keep-out ] && echo "up $((incarnation + 1)) own-word" > "$DIR/node" && exit
	echo "down $incarnation" > "$DIR/node" ;;
"node resume") rm "$DIR/kept-out"; echo "up $((incarnation + 1))" > "$DIR/node" ;;
esac
END
chmod +x "$dir/bin/clusterctl"
export DIR="$dir" OCF_FUNCTIONS_DIR="$dir/lib/heartbeat" OCF_RESKEY_name=web OCF_RESKEY_volume=vol1 OCF_RESKEY_CRM_meta_timeout=12000
PATH=$dir/bin:$PATH

world() {  # world "VM" [ANSWER [HERE]]
	echo "$1" > "$dir/vm"
	echo "${2:-0}" > "$dir/answer"
	echo "${3:-1}" > "$dir/here"
	echo '[]' > "$dir/mute"
	echo "up 2" > "$dir/node"
	echo "8 up" > "$dir/cluster"
	: > "$dir/asked"
}
expect() {  # expect STATUS WHAT COMMAND...
	status=$1 what=$2
	shift 2
	"$@" > "$dir/out" 2>&1 < /dev/null
	got=$?
	cases=$((cases + 1))
	[ "$got" = "$status" ] && return
	echo "$what: exit status $got, expected $status: $(cat "$dir/out")" >&2
	bad=1
}
asked() { grep -qx -- "$1" "$dir/asked" || { echo "$what: did not ask '$1', but: $(tr '\n' ';' < "$dir/asked")" >&2; bad=1; }; }
not_asked() { ! grep -q -- "$1" "$dir/asked" || { echo "$what: asked '$1'" >&2; bad=1; }; }
vm() { "$src/resources/hyperv-vm/hyperv-vm" "$@"; }
csv() { "$src/resources/csv/csv" "$@"; }
fence() { printf 'action=%s\nplug=%s\nunknown=1\npower_timeout=5\n' "$1" "$2" | "$src/resources/fence/fence_holdfast"; }

world "running n1 false pacemaker"
expect 0 "it runs here" vm monitor
world "running n2 false pacemaker"
expect 7 "it runs elsewhere" vm monitor
expect 0 "stop after a move" vm stop
not_asked "vm stop"
world "running n1 true pacemaker"
expect 1 "it stands still for want of space" vm monitor
grep -q "no space on vol1" "$dir/out" || { echo "the monitor does not say why"; bad=1; }
REASON=VM_STORAGE_PAUSED OCF_RESKEY_check=false OCF_CHECK_LEVEL=10 expect 0 "it waits for its storage" vm monitor
world "running n1 false pacemaker" 3 0
expect 0 "clusterd is away, its process is here" vm monitor
world "running n1 false pacemaker" 3 1
expect 7 "clusterd is away, its process is not here" vm monitor
world "running n1 false pacemaker" 5 4
expect 1 "nobody knows" vm monitor
world "stopped n1 false pacemaker"
expect 0 "start" vm start
asked "vm start web --to n1"
expect 0 "start again" vm start
world "waiting n2 false pacemaker n1"
expect 0 "stop of a start that waits" vm stop
asked "vm stop web --force"
world "waiting n1 false pacemaker n2"
expect 0 "stop beside a start that waits for another node" vm stop
not_asked "vm stop"
expect 1 "a start that brings the VM up elsewhere" vm start
world "running n1 false pacemaker" 5 0
(sleep 1 && echo 0 > "$dir/answer") &
OCF_RESKEY_CRM_meta_timeout=180000 expect 0 "stop just before the witness gives its vote" vm stop
asked "vm stop web"
not_asked "--kill"
world "stopped n1 false cluster"
expect 6 "start of a VM that the cluster manages" vm start
not_asked "vm start"
expect 6 "validate" vm validate-all
world "running n1 false pacemaker"
expect 0 "stop" vm stop
expect 0 "stop again" vm stop
: > "$dir/deaf"
world "running n1 false pacemaker"
expect 0 "stop of a deaf guest" vm stop
asked "vm stop web --force"
rm "$dir/deaf"
world "running n1 false pacemaker" 3 0
expect 0 "stop without clusterd" vm stop
asked "vm here web --kill"
world "running n1 false pacemaker"
export OCF_RESKEY_CRM_meta_migrate_target=n2
expect 0 "migrate_to" vm migrate_to
asked "vm migrate web --to n2 --live"
expect 1 "migrate_from of what never arrives" vm migrate_from
world "running n1 false pacemaker"
expect 0 "migrate_from" vm migrate_from
OCF_RESKEY_check=false OCF_CHECK_LEVEL=10 expect 1 "the service in the guest fails" vm monitor
OCF_RESKEY_check=false expect 0 "... and is not looked at" vm monitor
OCF_RESKEY_name=other expect 7 "a VM that does not exist" vm monitor
OCF_RESKEY_name=other expect 0 "stop of one" vm stop
OCF_RESKEY_name='' expect 6 "no name" vm monitor
expect 3 "no action" vm
expect 0 "meta-data" vm meta-data
grep -q reload "$dir/out" && { echo "it says to one who speaks 1.0 what came with 1.1"; bad=1; }
export OCF_RA_VERSION_MAJOR=1 OCF_RA_VERSION_MINOR=1
expect 0 "meta-data for Pacemaker" vm meta-data
# Pacemaker restarts a VM for a new check otherwise.
grep -q 'action name="reload-agent"' "$dir/out" && grep -q 'name="check" .*reloadable="1"' "$dir/out" || { echo "it does not say that it can reload"; bad=1; }
expect 0 "reload-agent" vm reload-agent
# twice at once, and then once more after one that was killed
world "stopped n1 false pacemaker"
vm start > "$dir/first" 2>&1 &
first=$!
expect 0 "start, beside another" vm start
wait $first || { echo "a start beside another: $(cat "$dir/first")" >&2; bad=1; }
world "stopped n1 false pacemaker" 3
"$src/resources/hyperv-vm/hyperv-vm" start > /dev/null 2>&1 &
first=$!
kill -9 $first
wait $first 2> /dev/null
world "stopped n1 false pacemaker"
expect 0 "start after one that was killed" vm start
expect 0 "it runs" vm monitor
# a probe with nothing installed
mkdir -p "$dir/few"
for program in sh date cat; do ln -sf "$(command -v $program)" "$dir/few/$program"; done
PATH=$dir/few expect 5 "a probe with nothing installed" "$src/resources/hyperv-vm/hyperv-vm" monitor

world "running n1 false pacemaker"
expect 7 "a volume that was not started" csv monitor
expect 0 "a volume" csv start
expect 0 "a volume that can be used" csv monitor
echo '["n1"]' > "$dir/mute"
expect 1 "a volume whose LUN does not answer" csv monitor
echo '["n1","n2"],"outage":true' > "$dir/mute"
expect 0 "a volume in a storage outage" csv monitor
echo '["n1"],"reconnecting":true' > "$dir/mute"
expect 0 "a volume in the grace period after an outage" csv monitor
echo '["n1"],"unreachable":[{"node":"n1","redirected":true}]' > "$dir/mute"
expect 0 "a volume whose I/O is redirected" csv monitor
echo '["n1"],"unreachable":[{"node":"n1","redirected":false},{"node":"n2","redirected":true}]' > "$dir/mute"
expect 1 "a volume that is redirected only on another node" csv monitor
echo '[],"mode":"maintenance"' > "$dir/mute"
VOLUME_STATE=offline expect 1 "a volume in maintenance" csv monitor
echo '[]' > "$dir/mute"
VOLUME_STATE=recovering expect 0 "a volume whose owner changes" csv monitor
expect 0 "a volume, stopped" csv stop
VOLUME_STATE=recovering OCF_RESKEY_CRM_meta_timeout=5000 expect 1 "start of a volume without an owner" csv start
OCF_RESKEY_volume=vol9 expect 6 "a volume that does not exist" csv validate-all
OCF_RESKEY_volume='' expect 6 "no volume is named" csv start
PATH=$dir/few expect 5 "a volume's probe with nothing installed" "$src/resources/csv/csv" monitor

expect 0 "fence: unfencing of one that is up" fence on n2
expect 0 "fence: status of one that is up" fence status n2
expect 0 "fence: off" fence off n2
asked "node cut n2"
expect 2 "fence: status of one that is off" fence status n2
expect 1 "fence: unfencing of one that does not return" fence on n2
expect 0 "fence: off again" fence off n2
expect 1 "fence: a node that does not exist" fence off n9
expect 1 "fence: no node" fence off ""
expect 0 "fence: metadata" fence metadata ""
expect 1 "fence: an unknown action" fence explode n2
: > "$dir/alive"
world "running n1 false pacemaker"
expect 1 "fence: below level 9 a live node has its keys again" fence off n2
for state in up silent fenced down; do
	world "running n1 false pacemaker"
	echo "9 up" > "$dir/cluster"
	echo "$state 2" > "$dir/node"
	expect 0 "fence: off of a live node that is $state" fence off n2
	asked "node cut n2 --keep-out"
	expect 0 "fence: unfencing" fence on n2
	asked "node resume n2 --unfence"
done
world "running n1 false pacemaker"
echo "9 down" > "$dir/cluster"
expect 1 "fence: by the loser of a split" fence off n2
not_asked "node "
world "running n1 false pacemaker" 3
expect 1 "fence: clusterd is away" fence off n2
expect 1 "fence: clusterd is away" fence status n2

printf '#!/bin/sh\nshift\nexec "$@"\n' > "$dir/bin/sudo"
chmod +x "$dir/bin/sudo"
confirms() {  # confirms ACTION STATUS STATE: after that alert, as Pacemaker 2.1 words it, about a node in that state
	world "running n1 false pacemaker"
	echo "$3 2" > "$dir/node"
	CRM_alert_kind=fencing CRM_alert_task=st_notify_fence CRM_alert_node=n2 CRM_alert_rc=$2 \
		CRM_alert_desc="Operation $1 of n2 by n1 for pacemaker-controld.7@n1: OK (ref=1)" "$src/resources/alert/holdfast-fenced" || return 2
	grep -q "node confirm-dead n2" "$dir/asked"
}
expect 0 "alert: off" confirms off 0 fencing
expect 0 "alert: reboot" confirms reboot 0 lost
expect 1 "alert: unfencing" confirms on 0 fencing
expect 1 "alert: a fence that failed" confirms off -62 fencing
expect 1 "alert: there is a proof already" confirms off 0 down
[ $bad = 0 ] && echo "$cases cases"
exit $bad

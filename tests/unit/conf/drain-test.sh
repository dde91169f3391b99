#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# drain-node beside a clusterctl and a systemctl of this test: when it moves, when it must not, what it remembers.
set -u
src=$(cd "${top_srcdir:-../../..}" && pwd) bad=0
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
mkdir -p "$dir/bin" "$dir/etc/default" "$dir/state"
cat > "$dir/bin/clusterctl" << 'END'
#!/bin/sh
echo "$*" >> "$DIR/asked"
case "$1 $2" in
"node list")
	state=$(cat "$DIR/node") || exit 3
	printf 'NODE  STATE  ADDRESS\nn1    %s  10.0.0.1\nn2 *  %s  10.0.0.2\n' "$(cat "$DIR/other" 2> /dev/null || echo up)" "$state" ;;
"vm list") printf 'VM  STATE  NODE\na  running  n1\nb  running, paused  n2\nc  running  n2\n' ;;
"node pause")
	# The other node goes down, too, and the drain never ends.
	[ ! -e "$DIR/together" ] || { echo draining > "$DIR/other"; exec /bin/sleep 600; }
	[ ! -e "$DIR/no-quorum-once" ] || { rm "$DIR/no-quorum-once"; exit 5; }
	cat "$DIR/pause-status" > /dev/null 2>&1 && exit "$(cat "$DIR/pause-status")"; echo paused > "$DIR/node" ;;
"node resume") echo up > "$DIR/node" ;;
esac
END
printf '#!/bin/sh\ncat "$DIR/system"\n' > "$dir/bin/systemctl"
printf '#!/bin/sh\n:\n' > "$dir/bin/sleep"
printf '#!/bin/sh\necho 1000\n' > "$dir/bin/date"
chmod +x "$dir"/bin/*
export DIR="$dir" PATH="$dir/bin:$PATH" HOLDFAST_STATE_DIR="$dir/state" HOLDFAST_ETC_DIR="$dir/etc"
marker=$dir/state/drained-by-shutdown

run() {  # run NODE-STATE SYSTEM-STATE ARGS...
	echo "$1" > "$dir/node"
	[ -n "$1" ] || rm -f "$dir/node"
	echo "$2" > "$dir/system"
	: > "$dir/asked"
	shift 2
	said=$("$src/conf/drain-node" "$@" 2>&1)
	status=$?
}
# want WHAT STATUS ASKED|- MARKER(yes|no)
want() {
	[ "$status" = "$2" ] || { echo "$1: status $status, not $2: $said"; bad=1; }
	if [ "$3" = - ]; then
		grep -q 'pause\|resume' "$dir/asked" && { echo "$1: asked $(cat "$dir/asked")"; bad=1; }
	elif ! grep -qxF "$3" "$dir/asked"; then
		echo "$1: did not ask '$3' but: $(cat "$dir/asked")"
		bad=1
	fi
	[ -e "$marker" ] && m=yes || m=no
	[ "$m" = "$4" ] || { echo "$1: marker $m, not $4"; bad=1; }
}

run up running stop
want "a restart of the unit moves nothing" 0 - no
run up stopping stop
want "the host goes down" 0 "node pause n2 --drain --timeout 300" yes
run paused running start
want "it comes back" 0 "node resume n2 --failback --timeout 60" no
run paused stopping stop
want "paused by somebody: drained" 0 "node pause n2 --drain --timeout 300" no
run paused running start
want "and stays paused after the boot" 0 - no
run '' stopping stop
want "clusterd does not answer" 0 - no
run lost stopping stop
want "a node that is out has nothing to move" 0 - no
echo 4 > "$dir/pause-status"
printf '\357\273\277DRAIN_SECONDS=99999\r\n' > "$dir/etc/default/holdfast"
run up stopping stop
want "a drain that does not end is told, within the most that is allowed" 1 "node pause n2 --drain --timeout 1800" yes
rm -f "$dir/pause-status"
run '' running start
want "a cluster that does not come leaves the boot alone" 0 - no
echo down > "$dir/other"
run up stopping stop
want "no other node is up: it is paused, so that nothing starts here" 0 "node pause n2 --timeout 20" yes
want "and the guests shut down" 0 "vm stop c --no-wait" yes
want "to start again when a node can take them" 0 "vm start c --force --no-wait" yes
grep -q "vm stop [ab]" "$dir/asked" && { echo "it stops what does not run here: $(cat "$dir/asked")"; bad=1; }
rm -f "$dir/other"
run draining running start
want "a node that still owns a volume after the boot is resumed" 0 "node resume n2 --failback --timeout 60" no
run draining stopping stop
want "a drain that is under way is waited for" 0 "node pause n2 --drain --timeout 1800" no
: > "$dir/together"
run up stopping stop
want "both nodes go down: the guests shut down without a wait for the drain" 1 "vm stop c --no-wait" yes
rm -f "$dir/other" "$dir/together"
run '' running start
echo DRAIN_SECONDS=0 > "$dir/etc/default/holdfast"
run up stopping stop
want "DRAIN_SECONDS=0" 0 - no
echo 'DRAIN_SECONDS="1 ; x"' > "$dir/etc/default/holdfast"
run up running stop --now
want "--now, and a number that is none" 0 "node pause n2 --drain --timeout 300" yes
run up running perhaps
[ "$status" = 2 ] || { echo "a wrong word: status $status"; bad=1; }

# From functional level 9 on
rm -f "$marker" "$dir/etc/default/holdfast"
echo 9 > "$dir/state/level"
for state in up paused draining joining; do
	run $state stopping stop
	want "a node that is $state announces its shutdown" 0 "node pause n2 --drain --shutdown --timeout 300" no
done
: > "$dir/no-quorum-once"
run up stopping stop
want "a moment without quorum" 0 "node pause n2 --drain --shutdown --timeout 300" no
grep -q "shut down, for" << END && { echo "a moment without quorum ends the drain: $said"; bad=1; }
$said
END
echo 4 > "$dir/pause-status"
run up stopping stop
want "after a drain that does not end the guests shut down" 1 "node pause n2 --shutdown --timeout 150" no
rm "$dir/pause-status"
printf 'DRAIN_SECONDS=0\nGUEST_SECONDS=20\n' > "$dir/etc/default/holdfast"
run up stopping stop
want "DRAIN_SECONDS=0 still announces the shutdown" 0 "node pause n2 --shutdown --timeout 20" no
grep -q -e --drain "$dir/asked" && { echo "DRAIN_SECONDS=0 drains"; bad=1; }

# After the VMs: the volumes' lockspaces are left, and no others
cat > "$dir/bin/sanlock" << 'END'
#!/bin/sh
echo "$*" >> "$DIR/asked"
[ "$2" != status ] || printf 'daemon x.n1\np -1 helper\ns hf-1-2:2:/dev/hf-vol1-lease:0\ns other:1:/dev/sdx:0\nr hf-1-2:vm0:/dev/hf-vol1-lease:1048576:7 p 14\n'
END
chmod +x "$dir/bin/sanlock"
: > "$dir/asked"
"$src/conf/vms-cgroup" leave
left=$(grep rem_lockspace "$dir/asked")
[ "$left" = "client rem_lockspace -s hf-1-2:2:/dev/hf-vol1-lease:0" ] || { echo "lockspaces left: $left"; bad=1; }
[ $bad = 0 ]

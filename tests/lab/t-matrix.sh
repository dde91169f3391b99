#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record namespaces
# lab-long: 3 minutes for each part
# lab-parts: 0 1 2 3 4 5 6 7 8
# A live migration through the cluster is held in each of its phases. There one side is killed, stopped or cut off, or a bit of the stream
# is flipped. Afterwards one vmm runs the guest, and nothing that it was told is written is lost. The SAN's record shows that there never were two.
# MATRIX="PHASE:FAULT ..." chooses cells. Each part has nine cells, one of each phase.
# With MATRIX_MINUTES no cell begins after so many; what has run is judged.
#
#   starting   the target's vmm starts, and opens its disks   P0 P1 P4      state      the source is paused, and has sent all   P7 P8
#   connect    before TLS                                     P2            ready      the target has said READY                P9
#   config     the machines are compared                      P3            committed  the target does not run yet              P10 P11
#   first      the first pass                                 P5            told       it runs; the source has not heard yet    P12 P13 P14
#   later      between passes                                 P6
#
# t-matrix-kvm has one more cell, "quick:kill-target-csvd": the guest runs at the target, and its saved memory is still being read.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.76 PROGRAMS=/usr/libexec/holdfast follower=''
PHASES=(starting connect config first later state ready committed told)
FAULTS=(kill-target cut-source flip kill-source-clusterd stop-target kill-source cut-target kill-target-clusterd stop-source)
STOP_S=35 # longer than a vmm waits for its peer
stampcheck_need
cluster_with_volume n1 n2 n3
account() { local node; ctl n1 why vm w | head -n 20; for node in n2 n3; do on $node sh -c 'ls /run/hold; tail -n 30 /run/holdfast/vm/w/vmm.log'; done; }
trap '[ $? = 0 ] || account; [ -z "$follower" ] || kill "$follower" 2> /dev/null; rm -rf "$W"' EXIT

signal() { on "$1" sh -c "kill -$2 \$(pgrep -x $3)" 2> /dev/null; }  # signal NODE SIGNAL PROGRAM
boot() { guest_says $GUEST stamp | cut -d ' ' -f 4; }
vm_has() { ctl n1 vm list --json | jq -e ".vms[0] | $1" > /dev/null; }
vmms() { local node; for node in n2 n3; do on $node pgrep -x vmm; done | wc -l; }
none_on() { ! ctl "$1" vm here w > /dev/null; }
settled() { all_up 3 n1 && vm_has '.state == "running" and .migration == null' && [ "$(vmms)" = 1 ] && guest_writes $GUEST; }
release() { local node; for node in n2 n3; do on $node sh -c "echo ${1:-} > /run/hold/word && mv /run/hold/word /run/hold/go"; done; }

# The guest may boot anew only if the side that has it is hit.
must_survive() {  # must_survive PHASE FAULT
	case $1:$2 in
	*:flip | *-clusterd) ;;
	committed:*-target | told:*-target) return 1 ;;
	committed:* | told:* | *-target) ;;
	*) return 1 ;;
	esac
}

reach() {  # reach PHASE FAULT: the migration from $source to $target stands there
	local node point=$1 holder=$source
	case $1 in starting) holder=$target ;; ready | committed | told) point=state ;; esac
	for node in n2 n3; do on $node sh -c "rm -f /run/hold/* && echo $point > /run/hold/point"; done
	ctl n1 vm migrate w --to "$target" --live --no-wait > /dev/null || fail "vm migrate"
	wait_for 300 "it is held" on "$holder" test -e /run/hold/at
	case $1 in
	ready)
		signal "$target" STOP clusterd && release "$2-ready"
		wait_for 60 READY on "$source" test -e /run/hold/ready
		;;
	committed)
		# The source's vmm would end at the commit, before the fault reaches it.
		[[ $2 != @(kill|stop)-source ]] || { sleep 1 && signal "$source" STOP vmm; }
		signal "$target" STOP csvd && release
		wait_for 120 "the commit" vm_has ".node == \"$target\" and .migration != null"
		;;
	told)
		sleep 1 && signal "$source" STOP vmm && release  # it has said by then that it is paused
		wait_for 120 "the target runs" vm_is w "running $target"
		;;
	esac
}

go_on() {  # go_on PHASE FAULT
	[ "$1" != ready ] || signal "$target" CONT clusterd
	[ "$1" != committed ] || signal "$target" CONT csvd
	[ "$1" != told ] || [ "$2" = stop-source ] || signal "$source" CONT vmm
	release "$2"
}

# Once the target runs, the cluster kills the source's stopped vmm, and may be faster than the test.
hit() { signal "$2" "$3" vmm || [ "$1:$2" = "told:$source" ] || fail "no vmm on $2"; }  # hit PHASE NODE SIGNAL

cell() {  # cell PHASE FAULT
	local before node n others=''
	source=$(vm_place w n1) before=$(boot)
	target=$([ "$source" = n2 ] && echo n3 || echo n2)
	node=$([[ $2 == *source* ]] && echo "$source" || echo "$target")
	for n in n1 n2 n3; do [ $n = "$node" ] || others+=" $n"; done
	say "$1:$2"
	reach "$1" "$2"
	case $2 in
	kill-*-clusterd) signal "$node" KILL clusterd || fail "no clusterd on $node" ;;
	kill-*) hit "$1" "$node" KILL ;;
	stop-*) hit "$1" "$node" STOP ;;
	cut-*) cluster_cut "$node" "$others" && cluster_cut "$others" "$node" ;;
	esac
	[ "$1:$2" != ready:kill-target ] || wait_for 60 "its vmm has ended" none_on "$node"
	go_on "$1" "$2"
	case $2 in
	stop-*) sleep $STOP_S; signal "$node" CONT vmm ;;
	cut-*) wait_for 240 "$node is fenced" is_state n1 "$node" down && cluster_heal ;;
	esac
	wait_for 600 "one vmm runs it, and it writes" settled
	[ "$(boot)" = "$before" ] || ! must_survive "$1" "$2" || fail "$1:$2: the guest was booted anew"
	[ "$2" != flip ] || [ "$1" = ready ] || vm_is w "running $source" || fail "$1: a flipped bit was not noticed"
	say "ok: on the $(vm_is w "running $source" && echo source || echo target), $([ "$(boot)" = "$before" ] && echo same boot || echo booted anew)"
}

quick_cell() {
	local before target killer
	before=$(boot) target=$(vm_is w "running n2" && echo n3 || echo n2)
	say quick:kill-target-csvd
	on "$target" sh -c 'rm -f /run/hold/* && csvd=$(pgrep -x csvd) &&
		timeout 600 sh -c "until grep -qsx vmm-fill /proc/[0-9]*/task/*/comm; do sleep 0.1; done" && kill -KILL $csvd' &
	killer=$!
	ctl n1 vm migrate w --to "$target" --quick --timeout 600 || fail "vm migrate --quick"
	wait $killer || fail "no memory was read on demand"
	wait_for 600 "one vmm runs it, and it writes" settled
	on "$target" grep -q 'waiting for the file' /run/holdfast/vm/w/vmm.log || fail "all was read before csvd died"
	vm_is w "running $target" && [ "$(boot)" = "$before" ] || fail "the guest was booted anew"
	say "ok: on the target, same boot"
}

for node in n2 n3; do
	on $node sh -c "mkdir -p /run/hold /root/real && cp $PROGRAMS/vmm $PROGRAMS/vmm-tunnel /root/real && cat > $PROGRAMS/vmm" << 'END'
#!/bin/sh
case " $* $(cat /run/hold/point 2> /dev/null)" in
*" --incoming "*starting) : > /run/hold/at && until [ -e /run/hold/go ]; do sleep 0.2; done ;;
esac
exec /root/real/vmm "$@"
END
	push $node "$LAB_DIR/vmm/holder" /root/real/holder
	printf '#!/bin/sh\ncase " $* " in *" --connect "*) exec /root/real/holder "$@" ;; esac\nexec /root/real/vmm-tunnel "$@"\n' |
		on $node sh -c "cat > $PROGRAMS/vmm-tunnel"
done
ctl n1 cluster set --quarantine-losses 0 || fail "cluster set"
[ "$(owner_of vol1)" = n1 ] || ctl n1 volume move vol1 n1 || fail "volume move"
stamper_create w $GUEST --possible n2,n3 --isolation 0 --failover-limit 100
ctl n1 vm start w --timeout 600 || fail "vm start"
touch "$W/acks"
ip netns exec "$(lab netns)" python3 "$LAB_DIR/scenarios/story/follow_client.py" $GUEST "$W/acks" &
follower=$!
wait_for 600 "it writes" settled

cells=${MATRIX:-$(for part in $(parts); do for i in {0..8}; do echo "${PHASES[i]}:${FAULTS[(i + part) % 9]}"; done; done)}
for one in $cells; do
	[ -z "${MATRIX_MINUTES:-}" ] || [ $SECONDS -lt $((MATRIX_MINUTES * 60)) ] || { say "time is up before $one" && break; }
	case $one in
	starting:flip | connect:flip | committed:flip | told:flip) ;;  # no stream is there
	quick:*) quick_cell ;;
	*) cell "${one%:*}" "${one#*:}" ;;
	esac
done
ctl n1 vm stop w --force || fail "vm stop"
on n1 cat /clusterstorage/vol1/w.img > "$W/disk"
"$STAMPCHECK" "$W/disk" --acks "$W/acks" || fail "the disk's stamps"

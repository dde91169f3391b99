#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 record tiny
# lab-long: 5 minutes
# A LUN with two paths, one of which dies under load: first on the node that runs a VM, then on the owner of the volume. Neither
# the guest nor a program that writes a file hears of it but by a pause; no node is lost and nothing is started anew. A path that returns is used again.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.60 PORTAL=10.77.2.3
stampcheck_need

portal_add $PORTAL n1 n2
cluster_with_volume n1 n2
follower=''
trap '[ -z "$follower" ] || kill "$follower" 2> /dev/null; rm -rf "$W"' EXIT
here() { ctl "$1" volume list --json | jq -r ".volumes[0].local.$2"; }
path_of() { here "$1" paths.device; }
portal_of() { # portal_of NODE /dev/sdX
	on "$1" sh -c "s=\$(readlink -f /sys/block/${2#/dev/}/device); s=\${s##*/session}; cat /sys/class/iscsi_connection/connection\${s%%/*}:0/persistent_address"
}
# What the node sends to the portal is lost; nothing tells it so.
cut() { on "$1" ip neigh replace "$2" lladdr 02:00:00:00:00:99 dev eth2 nud permanent; }
mend() { on "$1" ip neigh del "$2" dev eth2; }
uses_other() { local now; now=$(path_of "$1"); [ "${now#/dev/sd}" != "$now" ] && [ "$now" != "$2" ]; }
keys() { sg_persist_on n1 -i -k "$(path_of n1)" | grep -o '0x[0-9a-f]\{9,\}' | sort | uniq -c | tr -s ' \n' ' '; }
goes_on() { local before; before=$(acks); wait_for 400 "the guest goes on" sh -c "[ \$(grep -c ' ack ' '$W/acks') -gt $((before + 20)) ]"; }
status() { ip netns exec "$(lab netns)" timeout 20 bash -c "exec 3<>/dev/tcp/$GUEST/7777; echo status >&3; read -r a <&3; echo \"\$a\""; }

own=$(owner_of vol1)
run=n1
[ "$own" = n1 ] && run=n2
ctl n1 vm create w --kernel $H/vmlinuz --initrd $H/initrd --append "console=ttyS0 quiet hf.ip=$GUEST/24 hf.size_mib=16 hf.tell_every=50" \
	--memory 128M --disk vol1/w.img,size=16M --net vmbr0,mac=52:54:00:00:00:60 || fail "vm create"
ctl n1 vm start w --to $run || fail "vm start"
ip netns exec "$(lab netns)" python3 "$LAB_DIR/scenarios/story/follow_client.py" $GUEST "$W/acks" &
follower=$!
touch "$W/acks"
wait_for 900 "the guest answers" sh -c "[ \$(grep -c ' ack ' '$W/acks') -gt 50 ]"
is "running $run" "$(vm_at w)" "it runs where the volume is not owned"
wait_for 60 "each node has a map over its paths" sh -c "for node in n1 n2; do $LAB exec \$node -- dmsetup table hf-vol1-lun | grep -q multipath || exit 1; done"
before=$(incarnations)
say "keys: $(keys)"
keys_shown() { [ "$(ctl n1 lun list --paths | grep -c 'n1 x2, n2 x2\|n2 x2, n1 x2')" = 4 ]; }
wait_for 120 "each of the four paths shows both keys twice" keys_shown

say "somebody changes the list of our LUNs for multipathd"
LIST=/etc/multipath/conf.d/holdfast-luns.conf
on n2 mkdir -p ${LIST%/*}
wait_for 120 "the volume's LUN is on n2's list" on n2 grep -q wwid $LIST
on n2 sed -i /wwid/d $LIST
wait_for 120 "it is there again" on n2 grep -q wwid $LIST
wait_for 30 "the log says so" on n2 grep "external changes" /var/log/clusterd.log # the line follows the write

say "the path that $run uses dies"
old=$(path_of $run) portal=$(portal_of $run "$(path_of $run)")
say "$old, by $portal"
cut $run "$portal"
start=$SECONDS
wait_for 240 "$run goes on by the other path" uses_other $run "$old"
goes_on
say "after $((SECONDS - start)) s"
is "$before" "$(incarnations)" "no node was lost"
is "running $run" "$(vm_at w)" "the VM is where it was"
status | tee "$W/status" | grep "io_errors=0" || fail "the guest had errors: $(cat "$W/status")"
on $run clusterctl why volume vol1 | grep "path $old failed" || fail "why: $(on $run clusterctl why volume vol1)"
on $run clusterctl events | grep "$old failed" || fail "events"
say "keys: $(keys)"

say "the path that the owner uses dies, under a program that writes a file"
old=$(path_of "$own") portal=$(portal_of "$own" "$(path_of "$own")")
on "$own" sh -c "rm -f /root/load.rc; (i=0; while [ ! -e /root/load.stop ]; do i=\$((i+1)); dd if=/dev/zero of=/clusterstorage/vol1/f\$((i%5)) bs=64k count=4 conv=fsync 2> /root/load.err || { echo bad > /root/load.rc; exit; }; done; echo good \$i > /root/load.rc) > /dev/null 2>&1 &"
sleep 5
cut "$own" "$portal"
start=$SECONDS
wait_for 240 "$own goes on by the other path" uses_other "$own" "$old"
goes_on
say "after $((SECONDS - start)) s"
on "$own" touch /root/load.stop
wait_for 240 "the program ends" on "$own" test -e /root/load.rc
on "$own" grep good /root/load.rc || fail "it met an error: $(on "$own" cat /root/load.err)"
is "$before" "$(incarnations)" "no node was lost"
is "$own" "$(owner_of vol1)" "the owner is the same"

say "the dead path is back, and a clusterd that begins anew goes on by the one in use"
now=$(path_of "$own")
degraded() { ctl n1 lun list | grep degraded; }
wait_for 120 "lun list shows the dead path" degraded
mend "$own" "$portal"
on "$own" pkill -x clusterd
sleep 3
wait_for 240 "$own is up" is_state "$run" "$own" up
goes_on
is "$before" "$(incarnations)" "no node was lost"
is "$now" "$(path_of "$own")" "the path is the same"

say "it is registered again, and carries the data when the other one dies"
admitted() { on "$own" clusterctl events | grep "$old .*key is registered"; }
wait_for 240 "$old has the key" admitted
ctl "$own" lun list --paths | grep "$old" || fail "lun list --paths does not name $old"
cut "$own" "$(portal_of "$own" "$now")"
wait_for 240 "$own goes on by the path that came back" uses_other "$own" "$now"
goes_on
is "$old $before" "$(path_of "$own") $(incarnations)" "no node was lost"

kill "$follower"
follower=''
status | tee "$W/status" | grep "io_errors=0" || fail "the guest had errors: $(cat "$W/status")"
ctl n1 vm stop w --force || fail "vm stop"
stopped() { ctl n1 vm list --json | jq -e '.vms[0].state == "stopped"' > /dev/null; }
wait_for 240 "the VM is off" stopped
lab push n1 "$STAMPCHECK" /root/stampcheck && lab push n1 "$W/acks" /root/acks || fail push
on n1 /root/stampcheck /clusterstorage/vol1/w.img --acks /root/acks || fail "stamps"

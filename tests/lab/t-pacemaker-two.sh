#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 tiny
# lab-long: 10 minutes
# Pacemaker on two nodes with a witness: validate asks for the right quorum policy; a live node that Pacemaker has fenced stays out
# until it is unfenced; after a power cut the survivor keeps its own VM and starts the other.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/witness.sh"
TOKEN_MS=${TOKEN_MS:-10000}

cluster_with_volume n1 n2
finish() {
	[ $? = 0 ] || on n1 sh -c 'crm_mon -1; clusterctl status; clusterctl events | tail -n 40; grep -e error: -e warning: /var/log/pacemaker/pacemaker.log | tail -n 30'
	rm -rf "$W"
}
trap finish EXIT
witness_disk_set
STAMPER_APPEND="console=ttyS0 quiet hf.idle=1"
stamper_create one 10.77.3.68 --managed-by pacemaker
stamper_create two 10.77.3.69 --managed-by pacemaker

slowly() { "$@" || { sleep 3 && false; }; }
pacemaker_start() { on "$1" sh -c 'mkdir -p /var/log/pacemaker; chown hacluster:haclient /var/log/pacemaker; setsid pacemakerd -f > /dev/null 2>&1 < /dev/null &'; }
online() { [ "$(on n1 crm_mon -1 --as-xml 2> /dev/null | grep -c 'online="true"')" = 2 ]; }
option() { on n1 crm_attribute --type crm_config --name "$1" --update "$2" || fail "crm_attribute $1"; }
verdict() { ctl n1 validate --json | jq -r '[.lines[] | select(.check == "pacemaker") | .state] | unique | join(" ")'; }
verdict_is() { [ "$(verdict)" = "$1" ]; }
primitive() {
	echo "<primitive id='$1' class='ocf' provider='holdfast' type='hyperv-vm'>
	<instance_attributes id='$1-i'><nvpair id='$1-n' name='name' value='$1'/></instance_attributes>
	<operations><op id='$1-m' name='monitor' interval='60s' timeout='120s'/><op id='$1-a' name='start' interval='0' timeout='300s'/>
	<op id='$1-o' name='stop' interval='0' timeout='300s'/></operations></primitive>"
}
# On a busy machine a fencer may give up on the CIB at its start; pacemakerd then starts a new one.
knows_device() { on "$1" stonith_admin --list-registered 2> /dev/null | grep -q storage; }
fencer_ready() { soon 60 slowly knows_device "$1" || { on "$1" sh -c 'kill -KILL $(pgrep -f "^/usr/lib/pacemaker/pacemaker-fenced")'; return 1; }; }
# After a failed unfencing Pacemaker waits for a change of the CIB.
nudged() { soon 60 slowly "$@" || { option hf-nudge $SECONDS && false; }; }
generation() { ctl n1 vm list --json | jq -r --arg n "$1" '.vms[] | select(.name == $n) | "\(.state) \(.node) \(.generation)"'; }

is 0 "$(ctl n1 validate --json | jq '[.lines[] | select(.check == "pacemaker")] | length')" "without Pacemaker validate has no line on it"
for node in n1 n2; do pacemaker_start $node; done
wait_for 400 "Pacemaker runs on both nodes" slowly online
wait_for 200 "validate refuses the default policy" verdict_is failed
option no-quorum-policy ignore
option stonith-action off
option stonith-timeout 300
wait_for 200 "validate accepts no-quorum-policy=ignore" verdict_is ok
on n1 cibadmin --replace -o resources --xml-text "<resources><primitive id='storage' class='stonith' type='fence_holdfast'>
	<instance_attributes id='storage-i'><nvpair id='storage-l' name='pcmk_host_list' value='n1 n2'/></instance_attributes>
	<meta_attributes id='storage-m'><nvpair id='storage-p' name='provides' value='unfencing'/></meta_attributes></primitive>
	$(primitive one) $(primitive two)</resources>" || fail "cibadmin"
on n1 cibadmin --replace -o constraints --xml-text "<constraints><rsc_location id='l1' rsc='one' node='n1' score='100'/>
	<rsc_location id='l2' rsc='two' node='n2' score='100'/></constraints>" || fail "cibadmin"
for node in n1 n2; do wait_for 300 "$node's fencer knows the device" fencer_ready $node; done
wait_for 600 "VM one runs on n1" nudged vm_is one "running n1"
wait_for 600 "VM two runs on n2" nudged vm_is two "running n2"
first=$(generation one)

say "Pacemaker fences a node that lives"
incarnation=$(node_field n2 incarnation)
on n1 stonith_admin --fence n2 --timeout 300 || fail "stonith_admin --fence"
wait_for 600 "VM two runs on n1" slowly vm_is two "running n1"
# A fenced Pacemaker stops corosync, and clusterd starts corosync again.
wait_for 300 "n2 has rejoined" slowly votes_are n2 "3 of 3"
is "down true true $incarnation" "$(node_field n2 'state + " \(.keep_out) \(.corosync) \(.incarnation)"')" "n2 is a member, and stays out"
why_has n1 node n2 KEPT_OUT || fail "why node does not say so"
on n2 touch /clusterstorage/vol1/late 2> /dev/null
on n1 test ! -e /clusterstorage/vol1/late || fail "n2 can still write to the volume"
pacemaker_ended() { ! on n2 pgrep '^pacemaker' > /dev/null; }
# Its controller has exited, so nothing stops the remaining daemons in good order.
soon 60 slowly pacemaker_ended || on n2 sh -c 'kill -KILL $(pgrep "^pacemaker")'
pacemaker_start n2
wait_for 400 "Pacemaker runs on both nodes" slowly online
wait_for 300 "n2's fencer knows the device" fencer_ready n2
wait_for 600 "Pacemaker has unfenced n2" nudged is_state n1 n2 up
wait_for 600 "VM two is back on n2" nudged vm_is two "running n2"
wait_for 300 "3 votes" slowly votes_are n1 "3 of 3"

say "a power cut"
lab power-off n2 || fail "power-off"
wait_for 900 "VM two runs on the survivor" slowly vm_is two "running n1"
on n1 crm_mon -1 | grep "WITHOUT quorum" || fail "Pacemaker has a quorum, so this test shows nothing"
is "$first" "$(generation one)" "the survivor's own VM has never stopped"

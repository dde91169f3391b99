#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 namespaces
# lab-long: 2 minutes
# A node that never comes back is taken out: votes, corosync.conf, keys.  Its machine comes back with its old
# disk and is no node; reinstalled, it joins under its old name.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

votes() { [ "$(ctl "$1" status --json | jq -r '.votes.total')" = "$2" ]; }
names() { ctl n1 node list --json | jq -r '[.nodes[].name] | join(" ")'; }
not_there() { [ "$(names)" = "n1 n2" ]; }
conf_nodes() { on "$1" grep -c 'nodeid:' /etc/corosync/corosync.conf; }
conf_has() { [ "$(conf_nodes "$1")" = "$2" ]; }
join_n3() { ctl n3 cluster join "$(cluster_address n1)" --token "$(ctl n1 cluster token)" --address "$(cluster_address n3)"; }

deploy_build n1 n2 n3
cluster_make n1 n2 n3
volume_make
lun=$(ctl n1 volume list --json | jq -r '.volumes[0].lun')
path=$(ctl n1 lun list --json | jq -r --arg id "$lun" '.luns[] | select(.id == $id) | .paths[0]')
# A count only where the LUN's list was read, and n1 is in it.
keys_of_n3() {
	local keys
	keys=$(on n1 scsi3pr keys "$path") || { echo "not read"; return; }
	case $keys in *0xc5????01*) ;; *) echo "no key of n1: $keys"; return ;; esac
	printf '%s\n' "$keys" | grep -ci '0xc5....03'
}
n3_has_key() { [ "$(keys_of_n3)" = 1 ] || [ "$(keys_of_n3)" = 2 ]; }
wait_for 120 "n3 has its key" n3_has_key

say "what is refused"
refused "n3 *up" n1 node remove n3
refused_as "ENOENT n9" n1 node remove n9

say "off for ever"
lab power-off n3 || fail "power-off"
wait_for 240 "n3 is down" is_state n1 n3 down
ctl n1 node remove n3 || fail "node remove"
wait_for 240 "n3 is not there" not_there
for node in n1 n2; do
	wait_for 120 "$node counts two votes" votes $node 2
	wait_for 120 "corosync.conf of $node names two nodes" conf_has $node 2
done
is 0 "$(keys_of_n3)" "keys of n3 on the volume"
ctl n1 status

say "its machine is back, with its old disk"
lab power-on n3 || fail "power-on"
wait_for 240 "its clusterd runs" on n3 sh -c 'clusterctl status 2>&1 | grep -q .'
told() { on n3 clusterctl status 2>&1 | grep -q 'removed from cluster lab on 20'; }
wait_for 240 "it says why it has no quorum" told
on n3 clusterctl status
on n3 clusterctl why node n3 | grep -q 'removed from cluster lab' || fail "why node n3 does not say it"
is "n1 n2" "$(names)" "it is no node"
is 0 "$(keys_of_n3)" "keys of n3 on the volume"
for node in n1 n2; do votes $node 2 || fail "$node counts other votes"; done
is up "$(node_state n1 n1)" "n1"
is up "$(node_state n1 n2)" "n2"

say "it joins anew, under its old name"
TLS=/var/lib/holdfast/tls
on n3 sh -c "mkdir -p /root/old && cp $TLS/csvd.* /root/old" || fail "the old certificates are kept"
join_n3 || fail "n3 joins under its old name"
for node in n1 n2 n3; do
	wait_for 240 "$node sees n3 up" is_state $node n3 up
	wait_for 120 "$node counts three votes" votes $node 3
done

say "certificates of its old disk"
move_to_n1() { ctl n1 volume move vol1 n1 > /dev/null 2>&1; [ "$(owner_of vol1)" = n1 ]; }
wait_for 240 "n1 owns vol1" move_to_n1
subject() { on "$1" cat "$2" | openssl x509 -noout -subject; }
lacks serialNumber "the first node's certificate has no number" subject n1 $TLS/csvd.pem
old=$(subject n3 /root/old/csvd.pem) new=$(subject n3 $TLS/csvd.pem)
[ "$old" != "$new" ] || fail "the certificate of the old disk is as the new one: $new"
on n3 sh -c "mkdir /root/new && cp $TLS/csvd.* /root/new && cp /root/old/csvd.* $TLS && kill -9 \$(pidof csvd)"
old_refused() { on n1 grep -q 'certificate of n3 is of an earlier admission' /run/holdfast/csvd.log; }
wait_for 120 "csvd of n1 refuses the certificate of the old disk" old_refused
on n3 sh -c "cp /root/new/csvd.* $TLS && kill -9 \$(pidof csvd)"
mounted() { on n3 ls /clusterstorage/vol1 > /dev/null 2>&1 && on n3 grep -q ' /clusterstorage/vol1 fuse' /proc/mounts; }
wait_for 240 "n3 is served with its own" mounted

say "a name that is there"
lab power-off n3 || fail "power-off"
wait_for 240 "n3 is down" is_state n1 n3 down
lab power-on n3 || fail "power-on"
on n3 sh -c 'touch /run/lab/no-clusterd; kill "$(cat /run/holdfast/clusterd.pid)"; service corosync stop
	rm -rf /var/lib/holdfast/* /etc/corosync/corosync.conf /etc/corosync/authkey; rm /run/lab/no-clusterd'
wait_for 120 "it is in no cluster" on n3 sh -c "$UNCONFIGURED"
text=$(join_n3 2>&1)
is 1 $? "join under a name that is there ($text)"
case $text in *"clusterctl node remove n3"*) ;; *) fail "it does not say what to do: $text" ;; esac

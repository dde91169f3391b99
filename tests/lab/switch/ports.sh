# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# The parts of t-switch about a NIC's settings. Each leaves a on n1 and b on n2, in network ten.

vlans() {
	capture n1-up1 connected "VLAN 10 across nodes"
	is 10 "$(wire icmp vlan.id)" "the tag on the wire"
	nic b sw,vlan=20
	separated "another VLAN"
	nic a sw,vlan=10,trunk=20+30
	a 'vconfig add eth1 20; ip addr add 192.168.20.1/24 dev eth1.20; ip link set eth1.20 up'
	b 'ip addr add 192.168.20.2/24 dev eth1'
	connected "a trunk" 192.168.20.2
	connected "its untagged VLAN" "$OUTSIDE"
	nic a trunk=30
	separated "a VLAN outside the trunk" 192.168.20.2
	a 'ip link del eth1.20'
	nic a ten,vlan=none,trunk=none,link=down
	nic b ten,vlan=none
	is 0 "$(a 'cat /sys/class/net/eth1/carrier')" "the guest sees the unplugged cable"
	nic a link=up
	connected "plugged in again"
	nic a vmbr0
	separated "back on a plain bridge"
	nic a ten
	private_vlans
	on n1 sh -ec 'truncate -s 1M /root/vm-9-disk-0.raw; printf "name: i\nmemory: 128\nscsi0: local:vm-9-disk-0.raw\nnet0: virtio=02:00:00:00:09:01,bridge=vmbr7,tag=20\nnet1: virtio=02:00:00:00:09:02,bridge=vmbr8\n" > /root/9.conf'
	must vm import /root/9.conf --volume vol1 --map 'vmbr7=sw,*=ten' --allow vlan=20 --force
	is '["sw",20,"ten",null]' "$(ctl n1 vm show i --json | jq -c '[.vm.nets[] | .switch, .vlan]')" "an import maps networks and keeps the VLAN"
	on n1 sh -ec 'clusterctl config export > /root/c.json; clusterctl network delete red; clusterctl config import /root/c.json; clusterctl network show red' || fail config
	must vm delete i
}

private_vlans() {
	local pair
	for pair in alone:isolated red:community blue:community; do must network create "${pair%:*}" --switch sw --vlan 10 --isolation "${pair#*:}"; done
	for pair in alone:alone:separated alone:red:separated red:blue:separated red:red:connected alone:ten:connected ten:ten:connected; do
		# shellcheck disable=SC2086 # three words
		set -- ${pair//:/ }
		nic a "$1"
		nic b "$2"
		connected "$1 reaches the outside" "$OUTSIDE"
		"$3" "$1 and $2"
	done
}

frames_send() { a "for f in $("$LAB_DIR/switch/frames.py" "$1" | xargs); do echo \$f | xxd -r -p > /f; socat -u /f INTERFACE:eth1; done"; }
frames_pass() {  # frames_pass KIND NODE COUNT
	capture "$2-up1" frames_send "$1"
	is "$3" "$(wire 'eth.dst == ff:ff:ff:ff:ff:ff && frame.len >= 200' frame.len | wc -w)" "$3 $1 frames pass on $2"
}
answers() { [[ $("$1" "echo hello | nc -w 2 $2 7") == hello ]]; }
forging_failover() {
	lab power-off n3
	wait_for 300 "a restarts" vm_is a "running n1"
	guest_up a 1
	a 'ip link set eth1 address 02:00:00:00:00:99; arping -c 2 -I eth1 192.168.0.2; ip link set eth1 address 02:00:00:00:00:01'
	connected "after a failover"
}

guards() {
	guest_tools "" socat
	frames_pass forged n1 16
	nic a guards=all,ip=192.168.0.1+fd00::/64
	frames_pass forged n1 0
	frames_pass honest n1 7
	must acl create web --rules "allow in tcp established; allow in tcp from $OUTSIDE port 7; deny in tcp"
	nic a acl=web
	answers b 192.168.0.1 && fail "the ACL lets b in"
	wait_for 30 "a's own connections" answers a 192.168.0.2
	must acl set web --rules 'allow in tcp from 192.168.0.0/30 port 5-9; deny in'
	wait_for 30 "the changed ACL lets b in" answers b 192.168.0.1
	separated "and denies the rest"
	nic a acl=none
	ctl n1 metrics | grep 'nic_blocked_frames_total{vm="a",nic="2"} [1-9][0-9]' || fail "no counter"
	a '(while [ ! -e /stop ]; do arping -c 1 -s 192.168.0.9 -U -I eth1 192.168.0.9; done) < /dev/null > /dev/null 2>&1 & ip addr add 192.168.0.9/24 dev eth1'
	capture n3-up1 must vm migrate a --to n3 --live
	prints_nothing "no forged frame passes during a migration" wire 'arp.src.proto_ipv4 == 192.168.0.9' frame.number
	a 'touch /stop'
	frames_pass forged n3 0
	must vm set a --preferred n1
	capture n1-up1 forging_failover
	prints_nothing "nor after a failover" wire 'eth.src == 02:00:00:00:00:99' frame.number
	lab power-on n3
	wait_for 300 "n3 is back" all_up 3 n1
	healthy network ten
	nic a guards=none,ip=none
}

tenants() {
	must network create t1 --vni 5001
	must network create t2 --vni 5002
	healthy network t1
	nic a t1
	nic b t2
	capture br-cluster separated "two tenants with one subnet"
	is 5001 "$(wire 'eth.src == 02:00:00:00:00:01' vxlan.vni)" "a's frames carry only its VNI"
	a 'ip route add 10.77.1.11 dev eth1'
	capture br-cluster separated "a tenant does not reach its node" 10.77.1.11
	lacks '10.77.1.11.*lladdr' "not even by ARP" a 'ip neigh'
	nic b t1
	wait_for 60 "one tenant at full MTU" reaches a 192.168.0.2 "-s 1422"
	must vm migrate b --to n3 --live
	mentions "02:00:00:00:00:02 dst 10.77.1.13" "$(on n1 /sbin/bridge fdb show dev hfx-5001)"
	connected "after a migration"
	must vm migrate b --to n1 --live
	connected "on one node"
	local_switches
	shaping
	with_other_features
	must vm migrate b --to n2 --live
}

received() { "$1" 'cat /sys/class/net/eth1/statistics/rx_bytes'; }
shaping() {
	local before
	nic a ten,mirror=source,max-mbit=1,min-mbit=1
	nic b sw,vlan=20,mirror=destination
	before=$(received b)
	connected "a mirrored and limited NIC" "$OUTSIDE"
	a "ping -c 3 -s 1000 $OUTSIDE"
	[ $(($(received b) - before)) -ge 6000 ] || fail "the mirror lacks frames"
	on n1 /sbin/tc -s class show dev eth4 classid 4846:11 | grep 'Sent [1-9]' || fail "the NIC's frames miss its class"
	is 2 "$(on n1 /sbin/tc -s qdisc | grep -A 1 'tbf.*rate 1Mbit' | grep -c 'Sent [1-9]')" "both directions pass the limit"
	nic a mirror=none,max-mbit=none,min-mbit=none
	nic b ten,vlan=none,mirror=none
	lacks 'tbf\|htb\|hfi-' "nothing is left" on n1 /sbin/tc qdisc
	connected "without limits"
}

local_switches() {
	must switch create inside --type internal --addresses n1=192.168.0.100/24
	must switch create closed --type private
	nic a inside
	connected "an internal switch reaches the node" 192.168.0.100
	nic a closed
	nic b closed
	connected "a private switch connects the VMs"
	separated "but not the node" 192.168.0.100
	must switch delete inside
}

with_other_features() {
	local command
	nic a guards=arp,ip=192.168.0.1
	a 'ip addr add 192.168.0.8/24 dev eth1'
	for command in "update a" "checkpoint create a one --with-memory" "migrate a --quick --to n2" "migrate a --live --to n1"; do
		# shellcheck disable=SC2086 # words
		must vm $command
		connected "after vm $command"
		separated "the guard holds after vm $command" "-I 192.168.0.8 192.168.0.2"
	done
	nic a guards=none,ip=none
}

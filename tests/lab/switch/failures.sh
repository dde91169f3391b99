# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# The parts of t-switch about failures and mistakes.

timed() {  # prints how long a wait took; the lab asserts no times
	local began=${EPOCHREALTIME/./}
	wait_for "$@"
	say "$2: $(((${EPOCHREALTIME/./} - began) / 1000)) ms"
}
elsewhere() { [[ $(vm_at a) == "running n"[23] ]]; }

health() {
	local node
	ovs set port n1-up1 trunks=20,30
	timed 60 "the missing VLAN is named" event_says NET_FAULT 'n1.*VLAN 10.*eth4'
	wait_for 400 "a moves live" elsewhere
	connected "a has its network again"
	fails_with "network ten" n1 vm migrate a --to n1
	mentions "failed*VLAN 10" "$(ctl n1 validate | grep ' network ')"
	for node in n2 n3; do cable $node up1 down; done
	cable n1 up1 down
	wait_for 60 "all nodes have lost the switch" shown switch sw 'all(.state == "down")'
	sleep 15 # longer than a fault takes to settle
	ovs set port n1-up1 "${TRUNK[@]}"
	for node in $NODES; do cable "$node" up1 up; done
	healthy network ten
	is 1 "$(event_count n1 NET_EVACUATED)" "no VM moves when all nodes have lost the network"
	ovs set interface n1-up1 mtu_request=1400
	timed 60 "the short MTU is named" event_says NET_FAULT 'n1.*eth4.*MTU 1500'
	ovs set interface n1-up1 mtu_request=1500
	healthy network ten
	wait_for 300 "a returns" ctl n1 vm migrate a --to n1
}

members_are() { shown switch sw "map(select(.node == \"n1\").uplinks[].state) == $1"; }
team_failover() {
	local port
	for port in up1 up2; do
		tool ping -D -i 0.05 -w 8 192.168.0.1 > "$W/ping" &
		sleep 2
		cable n1 $port down
		wait $! || fail ping
		say "longest gap: $(awk -F '[][]' '/bytes from/ { if (t && $2 - t > gap) gap = $2 - t; t = $2 } END { print gap }' "$W/ping") s"
		connected "without $port"
		shown switch sw 'any(.uplinks[].state == "down")' || fail "the member's state"
		cable n1 $port up
		wait_for 60 "$port is back" shown switch sw 'all(.[].uplinks[]; .state == "active" or .state == "standby")'
	done
}

teams() {
	local node
	must switch set sw --uplinks eth4+eth5
	wait_for 60 "active-backup" members_are '["active", "standby"]'
	team_failover
	for node in $NODES; do
		ovs del-port "$node-up1" -- del-port "$node-up2" -- add-bond ovs "$node" "$node-up1" "$node-up2" "${TRUNK[@]}" \
			lacp=active bond_mode=balance-tcp other_config:lacp-time=fast
	done
	must switch set sw --teaming lacp --force
	wait_for 60 LACP members_are '["active", "active"]'
	connected "over LACP"
	team_failover
	event_says NET_DEGRADED 'n1.*eth4' || fail "no warning about the member"
	for node in $NODES; do ovs del-port "$node" -- add-port ovs "$node-up1" "${TRUNK[@]}" -- add-port ovs "$node-up2" "${TRUNK[@]}"; done
	must switch set sw --teaming none --uplinks eth4 --force
	healthy network ten
}

mistakes() {
	local before facts command count=0
	before=$(ctl n1 config export; ctl n1 vm list --json | jq -c '[.vms[] | .node, .generation]'; ctl n1 node list --json | jq -c '[.nodes[].incarnation]')
	mentions "n3: ip link set dev eth5 master hfs-sw" "$(ctl n1 switch set sw --uplinks eth5 --plan)"
	ovs set port n2-up2 trunks=20 -- set interface n3-up2 mtu_request=1400 -- set port n3-up1 trunks=10,20
	cable n1 up2 down
	on n1 sh -c 'yes "deny in" | head -n 10000 > /root/many'
	while IFS='|' read -r -u 5 facts command; do
		# shellcheck disable=SC2086 # words
		fails_with "$facts" n1 $command
		say "ok: $((++count)): $command"
		case $facts in rolled*) healthy network ten && connected "the VMs are connected" ;; esac
	done 5<< 'END'
10.77.1.1|switch set sw --uplinks eth1
10.77.2.12|switch set sw --uplinks eth4,n2=eth2
10.77.0.1|switch set sw --uplinks eth4+eth0
vmbr0|switch set sw --uplinks eth3
loop|switch set sw --uplinks vmbr0
loop|switch create x --uplinks hfs-sw
belongs to sw|switch create x --uplinks eth4
eth9|switch set sw --uplinks eth9
n9|switch set sw --uplinks eth4,n9=eth5
not a bridge|switch create x --bridge eth1
network ten|switch set sw --mtu 1400
MTU|network set ten --mtu 1300
MTU|network set ten --mtu 9000
1 to 4094|network set ten --vlan 0
1 to 4094|vm nic set a 2 sw,vlan=4095
VM a|network delete ten
network|switch delete sw
12287|acl create x --rules-file /root/many
rule|acl create x --rules deny"}
name|network create x"y --vni 7
10.9.9.9|host-network create x --addresses n1=10.9.9.9 --roles volume
rolled back*n1*no link|switch set sw --uplinks eth5
rolled back*n2*VLAN 10|switch set sw --uplinks eth4,n2=eth5
rolled back*n3*MTU 1500|switch set sw --uplinks eth4,n3=eth5
rolled back*n2*no uplink|switch set sw --uplinks n1=eth4
rolled back*VLAN 99|network set ten --vlan 99
rolled back*n3*VLAN 30|network set ten --vlan 30
rolled back*n2*node n|switch create x --type internal --addresses n2=10.77.1.9/28
rolled back*n1*SAN|switch create x --type internal --addresses n1=10.77.2.1/30
END
	is "$before" "$(ctl n1 config export; ctl n1 vm list --json | jq -c '[.vms[] | .node, .generation]'; ctl n1 node list --json | jq -c '[.nodes[].incarnation]')" \
		"no mistake has changed the configuration, a VM or a node"
	cable n1 up2 up
	ovs set port n2-up2 "${TRUNK[@]}" -- set interface n3-up2 mtu_request=1500 -- set port n3-up1 "${TRUNK[@]}"
	must network set ten --vlan 20
	connected "a valid change"
	separated "has moved both NICs" "$OUTSIDE"
	must network set ten --vlan 10
}

drift() {
	local harm repaired
	while IFS='|' read -r -u 5 harm repaired; do
		on n1 timeout 60 bash -c "$harm; t=\${EPOCHREALTIME/./}; until $repaired > /dev/null 2>&1; do sleep 0.1; done
			echo \$(((\${EPOCHREALTIME/./} - t) / 1000)) ms" || fail "not repaired: $harm"
		connected "$harm"
	done 5<< 'END'
ip link set hf0.0 nomaster|[ -e /sys/class/net/hf0.0/master ]
ip link set hf0.1 nomaster|grep 3 /sys/class/net/hf0.1/brport/state
ip link set eth4 nomaster down|grep 3 /sys/class/net/eth4/brport/state
bridge vlan del dev eth4 vid 10|[[ $(bridge vlan show dev eth4) == *10* ]]
ip link del hfs-sw|grep 3 /sys/class/net/hf0.1/brport/state
nft flush ruleset|nft list chain bridge holdfast to_node
END
	for harm in hf0.0 hf0.1 hfs-sw nftables; do wait_for 30 "the repair is reported" event_says NET_REPAIRED "n1.*$harm"; done
	managers
}

manager_restarts() {  # manager_restarts NAME COMMAND
	local i
	for i in 1 2 3; do
		on n1 sh -c "$2" || fail "$1"
		connected "restart $i of $1"
	done
	wait_for 120 "the uplink of $1 is refused" on n1 sh -c "clusterctl switch create x --uplinks eth5 --plan 2>&1 | grep 'managed by $1'"
}

managers() {
	local restart='[ ! -e /run/pid ] || { kill $(cat /run/pid); sleep 2; }; $daemon < /dev/null >> /var/log/manager 2>&1 & echo $! > /run/pid; sleep 8'
	must switch create vmbr0 --bridge vmbr0 --force
	nic a vmbr0,vlan=40
	nic b vmbr0,vlan=40
	connected "a VLAN on the host's bridge"
	a 'rm -f /stop; (while [ ! -e /stop ]; do head -c 20000 /bin/busybox; sleep 0.2; done | tee /sent | nc 192.168.0.2 7 > /back) < /dev/null > /dev/null 2>&1 & :'
	packages_add "ifupdown bridge-utils network-manager systemd" n1
	on n1 sh -c 'printf "auto vmbr0 eth5\niface vmbr0 inet manual\n bridge_ports eth3\n bridge_maxwait 0\niface eth5 inet manual\n" > /etc/network/interfaces'
	manager_restarts ifupdown 'mkdir -p /run/network; /usr/sbin/ifdown --force vmbr0 eth5; /usr/sbin/ifup -a'
	on n1 sh -ec 'rm -r /run/network; systemd-sysusers; /lib/systemd/systemd-udevd --daemon > /dev/null 2>&1; udevadm trigger -s net -c add; mkdir -p /etc/systemd/network /run/dbus /run/systemd
		dbus-uuidgen > /etc/machine-id; dbus-daemon --system; cd /etc/systemd/network
		printf "[Match]\nName=eth3\n[Network]\nBridge=vmbr0\n" > 10.network; printf "[NetDev]\nName=vmbr0\nKind=bridge\n" > 10.netdev
		printf "[Match]\nName=eth5 vmbr0 hf*\n" > 20.network' < /dev/null > "$W/log" 2>&1 || fail "$(cat "$W/log")"
	manager_restarts systemd-networkd "daemon=/lib/systemd/systemd-networkd; $restart"
	on n1 sh -ec 'kill -9 $(cat /run/pid); rm -r /run/pid /run/systemd/netif; cd /etc/NetworkManager; umask 77; : > /etc/network/interfaces
		printf "[main]\ndns=none\n[keyfile]\nunmanaged-devices=eth0,eth1,eth2,eth4\n" > NetworkManager.conf; cd system-connections
		for c in bridge:vmbr0 ethernet:eth5; do printf "[connection]\nid=${c#*:}\ntype=${c%:*}\ninterface-name=${c#*:}\n[ipv4]\nmethod=disabled\n[ipv6]\nmethod=disabled\n" > ${c#*:}; done
		printf "[bridge]\nstp=false\n" >> vmbr0; printf "[connection]\nid=eth3\ntype=ethernet\ninterface-name=eth3\nmaster=vmbr0\nslave-type=bridge\n" > eth3' || fail configuration
	manager_restarts NetworkManager "daemon='NetworkManager -n'; $restart; for c in vmbr0 eth3 eth5; do nmcli connection up \$c || exit; done"
	on n1 sh -c 'kill -9 $(cat /run/pid); rm -r /run/pid /run/NetworkManager'
	wait_for 200 "the TCP connection has lost nothing" guest_has 'touch /stop; cmp /sent /back && echo same' same
	nic a ten,vlan=none
	nic b ten,vlan=none
}

# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# For lab tests, after lib.sh: a BMC for each virtual node. ipmi_sim (package openipmi) listens in the lab's network
# namespace at 10.77.0.(100+I), which the nodes reach by their management network, and calls the lab's power verbs.

bmc_need() {
	command -v ipmi_sim > /dev/null || skip "no ipmi_sim on this machine (package openipmi)"
	on n1 test -x /usr/sbin/fence_ipmilan || skip "no fence_ipmilan in the nodes' root tree (package fence-agents)"
}
bmc_address() { echo "${BMC_ADDRESS:-10.77.0.$((100 + ${1#n}))}"; }

bmc_start() {  # bmc_start NODE FOLDER: user fencer, password s3cret; ends with the lab, or by bmc_stop
	local node=$1 dir=$2/bmc-$1 ip run
	run_dir run
	ip=$(bmc_address "$node")
	mkdir -p "$dir/state"
	# QEMU is known by its -name; the shell's own line has it, too, but does not begin with it
	cat > "$dir/power" << END
#!/bin/sh
export LAB_NAME=${LAB_NAME:-holdfast} LAB_CACHE=${LAB_CACHE:-}
[ -n "\$LAB_CACHE" ] || unset LAB_CACHE
case "\$*" in
*"get power") { [ -e $run/$node/enter ] || pgrep -f '^[^ ]*qemu[^ ]* -name holdfast-lab/${LAB_NAME:-holdfast}/$node ' > /dev/null; } && echo power:1 || echo power:0 ;;
*"set power 0") $LAB power-off $node >> $dir/log 2>&1 ;;
*"set power 1") $LAB power-on $node --no-wait >> $dir/log 2>&1 ;;
esac
exit 0
END
	chmod +x "$dir/power"
	cat > "$dir/lan.conf" << END
name "$node"
set_working_mc 0x20
startlan 1
  addr $ip 623
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcd0${node#n}
endlan
chassis_control "$dir/power"
user 2 true "fencer" "s3cret" admin 10 md5
END
	cat > "$dir/commands" << END
mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
END
	ip -n "$(lab netns)" addr replace "$ip/24" dev br-mgmt || fail "an address for the BMC of $node"
	ip netns exec "$(lab netns)" ipmi_sim -n -c "$dir/lan.conf" -f "$dir/commands" -s "$dir/state" >> "$dir/log" 2>&1 &
	echo $! > "$dir/pid"
}
bmc_stop() { kill -KILL "$(cat "$2/bmc-$1/pid")"; }  # bmc_stop NODE FOLDER

# The agent's own limits are for real processors.
bmc_device() {  # bmc_device NODE FOLDER: the cluster knows it as fence device bmc-NODE
	printf 'password=s3cret\n' > "$2/secret"
	push n1 "$2/secret" /run/secret || fail push
	ctl n1 fence device add "bmc-$1" --agent fence_ipmilan --node "$1" --parameter ip="$(bmc_address "$1")" \
		--parameter lanplus=1 --parameter cipher=3 --parameter username=fencer --parameter login_timeout=60 \
		--parameter shell_timeout=60 --parameter power_timeout=60 --off-time 120s --secret-file /run/secret ||
		fail "fence device add"
	on n1 rm /run/secret
}
bmc_known() {  # each device has answered node $1, and has said that its node has power
	ctl "$1" status --json | jq -e --arg n "$1" '.fence_devices | length > 0 and all((.able | index($n)) and all(.nodes[]; .seen_on))' > /dev/null
}

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 namespaces
# lab-long: 3 minutes
# An address and a second resource by Debian's own agents: added, moved, killed, drained, cut off, and after a power cut. Looked at from
# outside: the address answers, and at no time from two nodes.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
IP=10.77.3.80
SLOW="--every 2s --start-time 300s --stop-time 300s --monitor-time 300s" # an emulated processor needs a minute for an agent

deploy_build n1 n2 n3
cluster_make n1 n2 n3
volume_make
W=$(mktemp -d)
ns() { ip netns exec "$(lab netns)" "$@"; }
trap 'touch "$W/end"; wait; rm -rf "$W"' EXIT

at() { ctl "${2:-n1}" resource list --json | jq -r --arg n "$1" '.resources[] | select(.name == $n) | "\(.state) \(.node)"'; }
runs() { at "$1" "${2:-n1}" | sed -n 's/^running //p'; }
is_at() { [ "$(runs "$1" "${3:-n1}")" = "$2" ]; }
answers() { ns "${LAB_CACHE:-$BUILD_DIR/lab}/root/bin/busybox" ping -c 1 -W 3 $IP > /dev/null; }

fails_with "parameter ip" n1 resource add ip --agent ocf:heartbeat:IPaddr2
fails_with "parameter*pi" n1 resource add ip --agent ocf:heartbeat:IPaddr2 --param ip=$IP --param pi=3
fails_with 'there is no such agent' n1 resource add ip --agent ocf:heartbeat:Nothing
fails_with 'there is no such VM' n1 resource add ip --agent ocf:heartbeat:IPaddr2 --param ip=$IP --with vm:none
say "ok: what does not fit is refused"

# shellcheck disable=SC2086 # several words
ctl n1 resource add ip --agent ocf:heartbeat:IPaddr2 --param ip=$IP --param nic=vmbr0 --param cidr_netmask=24 $SLOW ||
	fail "resource add: $(ctl n1 why resource ip)"
# shellcheck disable=SC2086
ctl n1 resource add dummy --agent ocf:heartbeat:Dummy --with volume:vol1 --after ip $SLOW || fail "resource add dummy"
[ -n "$(runs ip)" ] || fail "ip does not run: $(ctl n1 why resource ip)"
wait_for 300 "the second one is where its volume is" is_at dummy "$(owner_of vol1)"
wait_for 300 "the address answers" answers

# From now on somebody looks all the time. The nodes are asked in turn, and the address may move meanwhile: two have
# had it at once only if the first still has it after the second.
holds() { on "$1" ip -o addr show 2> /dev/null < /dev/null | grep -q " $IP/"; }
(
	while [ ! -e "$W/end" ] && sleep 0.1; do
		n=0 first=''
		for node in n1 n2 n3; do
			holds $node || continue
			[ -n "$first" ] && ! holds "$first" || n=$((n + 1))
			first=$node
		done
		echo "$n" >> "$W/seen"
	done
) &

from=$(runs ip) to=n2
[ "$from" != n2 ] || to=n3
ctl n1 resource move ip $to || fail "resource move: $(ctl n1 why resource ip)"
is $to "$(runs ip)" "moved"
wait_for 300 "and answers" answers

on $to ip addr del $IP/24 dev vmbr0 || fail "ip addr del"
wait_for 300 "taken away behind the cluster's back, it is there again" answers
wait_for 300 "on the same node" is_at ip $to # its agent may still be at it

on $to sh -c 'kill -9 $(pgrep -f "[r]esource-guard.*resource/ip ")' || fail "kill the guard"
again() { ctl n1 events --json | jq -e '[.events[] | select(.object == "resource" and .name == "ip" and (.text | test("guard")))] | length > 0' > /dev/null && [ -n "$(runs ip)" ]; }
wait_for 300 "without its guard it is stopped and started again" again
wait_for 300 "and answers" answers

at=$(runs ip)
ctl n1 node pause "$at" --drain --plan | tee "$W/plan"
grep -q 'resource *ip' "$W/plan" || fail "the plan does not say what becomes of the address"
ctl n1 node pause "$at" --drain || fail "drain"
left() { local now; now=$(runs ip); [ -n "$now" ] && [ "$now" != "$at" ]; }
wait_for 300 "a drain moves it" left # the node is empty as soon as it has stopped there
ctl n1 node resume "$at" || fail "resume"
[ "$(runs ip)" != n1 ] || ctl n1 resource move ip n3 || fail "resource move"

at=$(runs ip)
lab power-off "$at" || fail "power-off"
began=$SECONDS
elsewhere() { local now; now=$(runs ip); [ -n "$now" ] && [ "$now" != "$at" ] && answers; }
wait_for 300 "after a power cut of $at it answers from another node" elsewhere
say "     $((SECONDS - began)) s after the cut"
ctl n1 why resource ip | head -n 6
lab power-on "$at" || fail "power-on"
wait_for 300 "$at is up" is_state n1 "$at" up

# Its cluster network is gone, and it lives: its guard must have stopped it before another node has it
at=$(runs ip)
[ "$at" != n1 ] || { ctl n1 resource move ip n2 || fail "resource move"; at=n2; }
lab link "$at" cluster down || fail "link"
wait_for 300 "cut off, it moves" elsewhere
# Where the agent is slower than the lease permits, the node has reset itself: then it has no address either
lacks " $IP/" "$at has given it up" on "$at" ip -o addr show
lab link "$at" cluster up || fail "link"

touch "$W/end"
wait
grep -qx '1' "$W/seen" || fail "nobody has looked"
! grep -qx '[23]' "$W/seen" || fail "the address was on two nodes at once"
say "ok: looked $(wc -l < "$W/seen") times, never on two nodes"

at=$(runs ip) other=${IP%.*}.91
has() { on "$at" sh -c "ip -o addr show | grep -q ' $1/'"; }
ctl n1 resource set ip --param ip=$other --plan | tee "$W/plan"
grep -q 'the resource is restarted with' "$W/plan" || fail "the plan does not say that it starts again"
has $IP || fail "a plan has changed the address"
ctl n1 resource set ip --param ip=$other || fail "resource set: $(ctl n1 why resource ip)"
! has $IP || fail "$at still has the old address"
at=$(runs ip) # a restart places the resource anew
{ has $other && ! has $IP; } || fail "the new address is not there alone: $(on "$at" ip -o addr show)"
ctl n1 resource set ip --possible "$at" --plan | grep 'the resource keeps running' || fail "a plan of where it may run"
wait_for 300 "the one that comes after it runs again" is_at dummy "$(owner_of vol1)"
say "ok: it has another address"

refused dummy n1 resource remove ip
ctl n1 resource remove dummy || fail "remove dummy"
ctl n1 resource remove ip || fail "remove ip"
for node in n1 n2 n3; do lacks " $other/" "the address has left $node" on $node ip -o addr show; done

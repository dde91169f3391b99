#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=1
# lab-short: 5 minutes
# A VM's network without a cluster: a switch that is too small is refused; guest and host agree on offloads, MTU and queues;
# packets pass unsegmented both ways and arrive whole; the kernel receives, but not for a VM that is paused; a VM that comes back
# from a file tells its neighbours.
. "$(dirname "$0")/lib.sh"
# shellcheck source=one-vmm.sh
. "$LAB_DIR/one-vmm.sh"
APPEND="hf.ram_mib=1 hf.interval_ms=1000" NIC='"mtu":9000,"offload":true,"queues":2'
push n1 "$LAB_DIR/vmm/flow" $D/flow || fail push

answers() { on n1 ping -q -c 1 -W 5 $GUEST > /dev/null; }
# Frames above the MTU at the tap. Their share of all frames would depend on the speed, by which TCP sizes its bursts.
large_frames_watch() { # src|dst
	on n1 sh -c "tcpdump -n -s 96 -c 100 -i t0 -q $1 host $GUEST and greater 9100 > $D/large-$1 2>&1 < /dev/null &"
	wait_for 60 "tcpdump listens" on n1 grep -q listening "$D/large-$1"
}
large_frames_seen() { on n1 grep -q '^100 packets captured' "$D/large-$1"; }

lease_set() { # lease_set OFFSET BYTE: the word at that offset is BYTE * 2^32
	on n1 sh -c "printf '\\$2' | dd of=$D/lease bs=1 seek=$(($1 + 4)) conv=notrunc status=none"
}
writes() { on n1 sh -c "awk '/^syscw/ { print \$2 }' /proc/\$(cat $D/run/vmm.pid)/io"; }
transmitter_is() {
	local before found=kernel
	before=$(writes)
	on n1 ping -q -A -c 100 -w 60 $GUEST > /dev/null || return
	[ $(($(writes) - before)) -lt 100 ] || found=vmm
	[ $found = "$1" ]
}

on n1 sh -c "printf HFLEASE1 > $D/lease; truncate -s 4096 $D/lease"
lease_set 8 1
config "\"cpus\":2,\"memory_mib\":192,$K,\"disks\":[{\"file\":\"$D/disk.img\"}],\"lease\":\"$D/lease\""
out=$(on n1 sh -c "timeout 60 $D/vmm --foreground --config $D/config.json < /dev/null 2>&1")
case $out in *"mtu: 9000, but bridge hfnet0 carries only 1500"*) say "ok: refused: a jumbo guest on a small switch" ;; *) fail "a jumbo guest on a small switch: $out" ;; esac

on n1 sh -c "ip link set vt0 mtu 9000; ip link set vt1 mtu 9000; ip link set hfnet0 mtu 9000"
spawn
wait_for 240 "the guest answers" answers
wait_for 60 "the guest has the MTU" serial_has 'eth0 mtu 9000'
# features are bits from 0: CSUM GUEST_CSUM - MTU - MAC - GUEST_TSO4 GUEST_TSO6 GUEST_ECN - HOST_TSO4 HOST_TSO6 HOST_ECN - MRG_RXBUF STATUS CTRL_VQ --- ANNOUNCE MQ
serial_has 'features 11010101110111011100011' || fail "offloads were not agreed on: $(on n1 grep -a 'eth0 mtu' $D/run/serial.log)"
is 9000 "$(on n1 cat /sys/class/net/t0/mtu)" "so has the tap"
on n1 ping -q -c 1 -W 20 -M 'do' -s 8972 $GUEST > /dev/null || fail "a packet of 9000 bytes does not pass"
say "ok: a packet of 9000 bytes passes"
large_frames_watch src
large_frames_watch dst
is same "$(on n1 $D/flow $GUEST same 64)" "64 MiB arrive whole both ways"
wait_for 30 "unsegmented packets from the guest" large_frames_seen src
wait_for 30 "unsegmented packets to the guest" large_frames_seen dst
serial_has 'eth0 mtu 9000 queues 2' || fail "the guest has not two queues"
on n1 sh -c "grep -q '^vhost-' /proc/[0-9]*/comm /proc/\$(cat $D/run/vmm.pid)/task/*/comm" || fail "the kernel does not receive: $(on n1 cat $D/run/vmm.log)"
say "ok: two queues, which the kernel fills"

wait_for 60 "the kernel transmits" transmitter_is kernel
lease_set 8 0
wait_for 60 "the VM freezes" on n1 grep -q frozen $D/run/vmm.log
lease_set 8 1
wait_for 60 "and thaws" transmitter_is kernel
lease_set 32 1
wait_for 60 "the vmm transmits when the lease needs a second clock" transmitter_is vmm
lease_set 32 0

ctl pause > /dev/null || fail pause
taken() { on n1 cat /sys/class/net/t0/statistics/tx_packets; }
before=$(taken)
refute "a paused VM answers" on n1 ping -q -c 9 -i 0.2 -W 1 $GUEST
more=$(($(taken) - before))
[ "$more" -le 2 ] || fail "$more packets are taken for a paused VM" # the vmm holds one of each queue
say "ok: nobody takes packets for a paused VM"
ctl resume > /dev/null || fail resume
wait_for 60 "it answers again" answers
is same "$(on n1 $D/flow $GUEST same 8)" "8 MiB arrive whole"

on n1 sh -c "$D/vmmctl $D/run/control.sock save path=$D/saved" > /dev/null && ctl quit > /dev/null || fail save
wait_for 60 "the saved VM's process ends" ended
spawn --restore $D/saved
wait_for 240 "it is loaded" sh -c "'$LAB' exec n1 -- $D/vmmctl $D/run/control.sock status | grep -q '\"state\": \"ready\"'"
on n1 sh -c "tcpdump -l -tt -n -i vt0 arp or rarp > $D/heard 2> $D/listens & until grep -q listening $D/listens; do sleep 0.1; done"
resumed=$(on n1 sh -c "date +%s.%N; $D/vmmctl $D/run/control.sock resume generation=6 > /dev/null && date +%s.%N") || fail "resume"
wait_for 60 "the vmm announces it (RARP)" on n1 grep -q 'Reverse Request who-is 52:54:00:4d:49:79' $D/heard
wait_for 60 "it announces itself (ARP)" on n1 grep -Eq "ARP, (Request who-has $GUEST tell|Announcement) $GUEST|ARP, Reply $GUEST is-at" $D/heard
on n1 sh -c "awk -v b=$(head -n 1 <<< "$resumed") -v e=$(tail -n 1 <<< "$resumed") 'BEGIN { printf \"ms after the request: answer %d\", (e - b) * 1000 }
	{ printf \", %s %d\", /Reverse/ ? \"RARP\" : \"ARP\", (\$1 - b) * 1000 } END { print \"\" }' $D/heard"
wait_for 60 "it answers from here" answers
is same "$(on n1 $D/flow $GUEST same 8)" "8 MiB arrive whole"
ctl shutdown > /dev/null || fail "shutdown"
wait_for 240 "the VM ends" ended

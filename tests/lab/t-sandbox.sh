#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab-long: 4 minutes
# lab: nodes=3 luns=1 cluster tiny
# A VM with a disk on a volume whose vmm has no file, no process, no network and no key: what is left of the world to it; that it is moved
# live there and back, and by save and restore, all the same; that csvd started anew is found again. Then a node's clock says 1970.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

cluster_with_volume n1 n2 n3
ctl n1 vm create a --kernel $H/vmlinuz --initrd $H/initrd --memory 128M --disk vol1/a.img,size=16M \
	--append "console=ttyS0 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=20" --timeout 600 || fail "vm create"
ctl n1 vm start a --to n1 --timeout 600 || fail "vm start"
serial_has() { on "$1" grep -aq "$2" /run/holdfast/vm/a/serial.log; }
wait_for 300 "the guest writes its disk" serial_has n1 '^ack '

confined() { # confined NODE: as the vmm there is
	on "$1" sh -c 'p=$(cat /run/holdfast/vm/a/vmm.pid)
		grep -q "^CapBnd:.0000000000000000" /proc/$p/status || echo capabilities
		for t in /proc/$p/task/*; do grep -q "^Seccomp:.2" $t/status || echo "no filter: $(cat $t/comm)"; done
		[ "$(sed -n "s/^NSpid:.*\t//p" /proc/$p/status)" = 1 ] || echo "PID namespace"
		for n in mnt net ipc uts pid; do [ "$(readlink /proc/$p/ns/$n)" != "$(readlink /proc/1/ns/$n)" ] || echo "namespace $n"; done
		[ "$(nsenter -n -t $p ip -o link | wc -l)" = 1 ] || echo "network"
		[ "$(ls /proc/$p/root)" = run ] || echo "root: $(ls /proc/$p/root)"
		grep -q "TCP\|UDP" /proc/$p/net/sockstat && [ "$(awk "/^TCP:/ { print \$3 }" /proc/$p/net/sockstat)" != 0 ] && echo "a TCP socket"
		[ "$(cat /proc/$p/oom_score_adj)" -ge 100 ] || echo "OOM score"
		[ "$(stat -c %u:%a /run/holdfast/vm/a)" = 0:700 ] || echo "run folder"
		find /run/holdfast/vm/a -not -user 0 -o -perm /022 -not -type s
		dmesg | grep "type=1326" | grep "comm=\"vmm" | tail -n 3'
}
prints_nothing "a vmm is confined" confined n1
moved() { # moved TO OPTION...: and it goes on
	ctl n1 vm migrate a --to "$@" --timeout 900 || fail "vm migrate a --to $*"
	vm_is a "running $1" || fail "it is $(vm_at a)"
	wait_for 300 "the guest goes on at $1" serial_has "$1" '^ack '
	prints_nothing "it is confined there" confined "$1"
	wait_for 240 "no tunnel is left" no_tunnel
}
no_tunnel() { [ "$(on n1 sh -c 'pgrep -x vmm-tunnel; echo none')$(on n2 sh -c 'pgrep -x vmm-tunnel; echo none')" = nonenone ]; }
moved n2 --live
tunnel_limit() { on "$1" sh -c 'cat "/sys/fs/cgroup$(cut -d: -f3 "/proc/$(pgrep -nx vmm-tunnel)/cgroup")/memory.max"' | grep -x $((512 << 20)); }
ctl n1 cluster set --migration-mbps 1 || fail "cluster set"
moved n1 --live &
for node in n1 n2; do wait_for 120 "the tunnel on $node has a memory limit" tunnel_limit $node; done
wait $! && ctl n1 cluster set --migration-mbps 0 || fail "the slow migration"
moved n2 --quick
prints_nothing "no saved VM is left" on n2 ls /clusterstorage/vol1/.holdfast/save
old=$(on n2 pgrep -x csvd)
on n2 kill -9 "$old"
another() { [ -n "$(on n2 pgrep -x csvd)" ] && [ "$(on n2 pgrep -x csvd)" != "$old" ]; }
wait_for 300 "csvd is another" another
moved n1 --live

disk=$(on n1 scsi3pr --json list | jq -r '.luns[0].paths[0]')
mentions "PTPL_A): 1" "$(sg_persist_on n1 --in --report-capabilities "$disk")"
say "ok: the LUN keeps its registrations over a power loss"

say "a node whose clock says 1970"
moved n3 --live
on n3 date -s @90000 > /dev/null || fail "date"
on n3 sh -c 'kill -9 $(pidof csvd)'
attached() { on n3 sh -c 'grep -q " /clusterstorage/vol1 fuse" /proc/mounts && ls /clusterstorage/vol1/a.img' > /dev/null 2>&1; }
wait_for 240 "csvd of n3 attaches again in 1970" attached
owner_make n3
wait_for 240 "n3 owns vol1" volume_active vol1 n3
on n1 ls /clusterstorage/vol1/a.img > /dev/null || fail "n1 is not served by a node in 1970"
moved n1 --live
is 1970 "$(on n3 date +%Y)" "n3 is in 1970 still"
on n3 date -s "@$(date +%s)" > /dev/null
attached || fail "the clock is right again, and vol1 is gone from n3"

# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# After tests/lab/lib.sh: a vmm on n1 that runs counter_kernel.py's guest, with a disk and a NIC.
D=/root/counter

counter_start() { # counter_start VMM_ARGUMENT...: the node's installed vmm
	"$LAB_DIR/../compat/counter_kernel.py" | on n1 sh -c "mkdir -p $D; cat > $D/kernel" || fail "the kernel"
	on n1 sh -c "modprobe kvm_amd; modprobe tun; chmod 711 /root $D; rm -rf $D/run; mkdir -m 700 $D/run
		truncate -s 1M $D/disk.img; ip link set vmbr0 up; cat > $D/config.json" << CONFIG
{"name":"counter","uuid":"5a3c2b10-0000-4000-8000-000000000079","generation":5,"uid":64079,"cpus":2,"memory_mib":64,
 "kernel":"$D/kernel","disks":[{"file":"$D/disk.img"}],"run_dir":"$D/run",
 "nets":[{"tap":"t9","bridge":"vmbr0","mac":"52:54:00:4d:49:79"}]}
CONFIG
	on n1 sh -c "cd / && setsid /usr/libexec/holdfast/vmm --config $D/config.json $* < /dev/null > $D/start.log 2>&1 &"
	wait_for 120 "the vmm listens" on n1 test -S $D/run/control.sock
}
counter_ctl() { on n1 python3 $D/vmmctl $D/run/control.sock "$@"; }
counter_counts() { on n1 grep -qF ... $D/run/serial.log; }
counter_quit() {
	counter_ctl quit > /dev/null || fail "quit"
	wait_for 120 "the vmm ends" on n1 test ! -e /sys/class/net/t9
}

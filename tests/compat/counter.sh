# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# After tests/lab/lib.sh: a vmm on n1 that runs counter_kernel.py's guest, with a disk and a NIC.
D=/root/counter

COUNTER_TSC_KHZ=2445378 # of every saved VM: the guest has no paravirtual clock, and the emulated CPU cannot scale

counter_hardware() { # members of the vmm's configuration for the type $MACHINE; without it, as the first releases were recorded
	local bios='"firmware":"/usr/share/seabios/bios-256k.bin"' devices='"balloon":true,"agent":true,"panic":true,"watchdog":true'
	case ${MACHINE:-} in
	'') echo "\"kernel\":\"$D/kernel\"" ;;
	direct-[123]) echo "\"kernel\":\"$D/kernel\",\"machine\":\"$MACHINE\",$devices" ;;
	direct-*) echo "\"kernel\":\"$D/kernel\",\"machine\":\"$MACHINE\",$devices,\"slots\":true" ;;
	pc-[123]) echo "$bios,\"machine\":\"$MACHINE\",$devices" ;;
	*) echo "$bios,\"machine\":\"$MACHINE\",$devices,\"slots\":true,\"cd_drives\":1,\"disk_bus\":\"sata\"" ;;
	esac
}

counter_start() { # counter_start VMM_ARGUMENT...: the node's installed vmm
	"$LAB_DIR/../compat/counter_kernel.py" | on n1 sh -c "mkdir -p $D; cat > $D/kernel" || fail "the kernel"
	"$LAB_DIR/../compat/counter_kernel.py" bios | on n1 sh -c "cat > $D/disk.img" || fail "the boot sector"
	on n1 sh -c "modprobe kvm_amd; modprobe tun; chmod 711 /root $D; rm -rf $D/run; mkdir -m 700 $D/run
		truncate -s 1M $D/disk.img; ip link set vmbr0 up; cat > $D/config.json" << CONFIG
{"name":"counter","uuid":"5a3c2b10-0000-4000-8000-000000000079","generation":5,"uid":64079,"cpus":2,"memory_mib":64,
 $(counter_hardware),"disks":[{"file":"$D/disk.img"}],"run_dir":"$D/run",
 "nets":[{"tap":"t9","bridge":"vmbr0","mac":"52:54:00:4d:49:79"}]}
CONFIG
	# a vmm with hotplug slots connects to csvd
	[[ $(counter_hardware) != *slots* ]] ||
		on n1 sh -c "cd /; setsid /usr/libexec/holdfast/csvd < /dev/null > $D/csvd.log 2>&1 & echo \$! > $D/csvd.pid"
	on n1 sh -c "cd / && setsid /usr/libexec/holdfast/vmm --config $D/config.json $* < /dev/null > $D/start.log 2>&1 &"
	wait_for 120 "the vmm listens" on n1 test -S $D/run/control.sock
}
counter_ctl() { on n1 python3 $D/vmmctl $D/run/control.sock "$@"; }
counter_counts() { on n1 grep -qF ... $D/run/serial.log; }
counter_booted() { on n1 grep -qF ........ $D/run/serial.log; } # SeaBIOS prints three dots itself
counter_quit() {
	counter_ctl quit > /dev/null || fail "quit"
	wait_for 120 "the vmm ends" on n1 test ! -e /sys/class/net/t9
	on n1 sh -c "[ ! -e $D/csvd.pid ] || { kill \$(cat $D/csvd.pid) && rm $D/csvd.pid; }" || fail "csvd"
}

counter_ready() {
	counter_ctl status | jq -e '.state == "ready"' > /dev/null && return
	on n1 pgrep -f '^/usr/libexec/holdfast/vmm' > /dev/null || fail "the vmm exited: $(on n1 sh -c "cat $D/start.log $D/run/*.log")"
	return 1
}

counter_restores() { # counter_restores FILE: the saved VM continues without booting again
	on n1 grep -q 'AMD EPYC Processor' /proc/cpuinfo || skip "the VMs were saved on the lab's emulated CPU (LAB_ACCEL=tcg)"
	say "${1#*/compat/}"
	xz -dc "$1" | on n1 sh -c "mkdir -p $D; cat > $D/saved" && push n1 "$LAB_DIR/vmm/vmmctl" $D/vmmctl || fail "push"
	counter_start --restore $D/saved
	wait_for 120 "the VM is restored" counter_ready
	counter_ctl resume generation=6 || fail "resume"
	wait_for 120 "the guest continues" counter_counts
	is 0 "$(on n1 grep -c B $D/run/serial.log)" "boots after the restore"
	counter_quit
}

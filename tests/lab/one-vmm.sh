# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# One vmm with a Linux guest on n1, without a cluster. Its files are in $D there. The test sets $APPEND, the kernel's options.
D=/root/vmmtest GUEST=10.99.0.2
STAMPER=$BUILD_DIR/tests/lab/guest/stamper
STAMPCHECK=$BUILD_DIR/tests/lab/checker/stampcheck
for p in "$BUILD_DIR/vmm/vmm" "$STAMPER" "$STAMPCHECK"; do [ -x "$p" ] || skip "$p is not built"; done
W=$(mktemp -d)
clean_up() {
	[ $? = 0 ] || on n1 tail -n 40 $D/run/vmm.log $D/run/serial.log $D/start.log
	on n1 sh -c "kill -9 \$(cat $D/run/vmm.pid); ip link del hfnet0; ip link del vt0" 2> /dev/null
	rm -rf "$W"
}
trap clean_up EXIT

"$LAB_DIR/guest/mkguest" --root "${LAB_CACHE:-$BUILD_DIR/lab}/root" --stamper "$STAMPER" --out "$W" || fail mkguest
on n1 sh -c "rm -rf $D; mkdir -p -m 700 $D/run; chmod 711 $D /root
	modprobe kvm_amd 2>/dev/null; modprobe kvm_intel 2>/dev/null; modprobe tun 2>/dev/null; test -c /dev/kvm" ||
	skip "n1 has no /dev/kvm"
push n1 "$BUILD_DIR/vmm/vmm" $D/vmm && push n1 "$LAB_DIR/vmm/vmmctl" $D/vmmctl && guest_push n1 $D || fail push
# A bridge of its own, with one host at it.
on n1 sh -c "chmod 755 $D/vmm $D/vmmctl; dd if=/dev/zero of=$D/disk.img bs=1M count=16 status=none &&
	ip link add hfnet0 type bridge && ip link add vt0 type veth peer name vt1 && ip link set vt1 master hfnet0 &&
	ip addr add 10.99.0.1/24 dev vt0 && ip link set vt0 up && ip link set vt1 up && ip link set hfnet0 up" || fail "no bridge"

# shellcheck disable=SC2034 # members of a configuration, for the tests
C='"cpus":1,"memory_mib":128' K="\"kernel\":\"$D/vmlinuz\",\"initrd\":\"$D/initrd\""
config() { # config JSON-MEMBERS [COMMAND]: and a command after that. $NIC has more members for the NIC.
	on n1 sh -c "cat > $D/config.json${2:+ && $2}" << CONFIG
{"name":"t","uuid":"5a3c2b10-0000-4000-8000-000000000078","generation":5,"uid":64078,"run_dir":"$D/run",
 "append":"console=ttyS0 panic=-1 hf.ip=$GUEST/24 $APPEND",
 "nets":[{"tap":"t0","bridge":"hfnet0","mac":"52:54:00:4d:49:79"${NIC:+,$NIC}}],$1}
CONFIG
}
spawn() { on n1 sh -c "rm -f $D/run/*; cd / && setsid $D/vmm --config $D/config.json $* < /dev/null > $D/start.log 2>&1 &"; }  # spawn [OPTION...]
start() { # start JSON-MEMBERS
	config "$1" && spawn
	wait_for 240 "the vmm answers" on n1 test -S $D/run/control.sock
}
ctl() { on n1 $D/vmmctl $D/run/control.sock "$@"; }
serial_has() { on n1 grep -aq "$1" $D/run/serial.log; }
ended() { on n1 sh -c "! kill -0 \$(cat $D/run/vmm.pid) 2>/dev/null"; }
stamps_whole() { # stamps_whole FILE: on n1
	lab pull n1 "$1" "$W/disk.img" && "$STAMPCHECK" "$W/disk.img" > "$W/check" || fail "stampcheck: $(cat "$W/check")"
	say "ok: the chain of stamps on the disk is whole"
}

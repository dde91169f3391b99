#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 4 minutes
# lab-parts: bios=2 uefi secure
# The survey guest boots on pc-6 and on QEMU's q35 with KVM, with the same devices. Each difference between what it sees there must be in q35/differences.md.
# The surveys stay in $BUILD_DIR/q35-surveys, for q35/compare.py.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/uefi-vmm.sh"
export LAB_ACCEL=tcg # the node's processor is then the same on every machine
SURVEYS=$BUILD_DIR/q35-surveys GUEST=$BUILD_DIR/tests/operations/survey.bzImage
trap '"$LAB" down; rm -rf "$W"' EXIT
command -v acpiexec > /dev/null || skip "no acpiexec here: package acpica-tools"

disks_make() {
	make -s -C "$BUILD_DIR" tests/operations/survey.bzImage && "$LAB_DIR/guest/mkdisk" "$GUEST" "" "" "$W/bios" || fail "the BIOS disk"
	# Debian publishes this key, and a variable store that trusts it, for tests.
	openssl rsa -in /usr/share/ovmf/PkKek-1-snakeoil.key -passin pass:snakeoil -out "$W/snakeoil" 2> /dev/null &&
		env -C "$W" "$LAB_DIR/guest/mkefi" "${LAB_CACHE:-$BUILD_DIR/lab}" "$GUEST" "" snakeoil /usr/share/ovmf/PkKek-1-snakeoil.pem || fail "the UEFI disk"
}

node_prepare() {
	"$LAB" down
	lab up --nodes 1 --luns 1 || fail "the lab does not come up"
	uefi_install "$BUILD_DIR"
	push n1 "$BUILD_DIR/vmm/vmm-display" $D/vmm-display || fail push
	packages_add swtpm n1
	push n1 "$W/bios" $D/bios && push n1 "$W/boot" $D/efi && push n1 $OVMF/OVMF_VARS_4M.snakeoil.fd $D/keys || fail push
	on n1 sh -c "mkdir -p /run/holdfast && ip link add q35net type bridge" || fail "no bridge"
}

ended() { on n1 sh -c "grep -aqs 'survey: written\|Exception Type\|No bootable' $D/run/serial.log || test -e $D/run/ended"; }

survey() {  # survey CASE MACHINE: q35, or a machine type of the vmm
	"$LAB_DIR/q35/machines.py" "$1" "$2" $D | on n1 sh -c "rm -rf $D/run; mkdir -m 700 $D/run; cd $D/run; cat > start &&
		setsid -f sh -c 'sh -e start; touch ended' < /dev/null > log 2>&1" || fail "starting $2"
	wait_for 300 "the guest's survey of $2, case $1" ended
	on n1 sed -n '1,/^survey: end/p' $D/run/sata > "$SURVEYS/$1.$2"
	on n1 grep -aq 'survey: written' $D/run/serial.log || fail "$2 has ended early: $(on n1 tail $D/run/log $D/run/serial.log)"
	on n1 sh -c "kill \$(cat $D/run/vmm.pid)"
	wait_for 60 "$2 ends" on n1 test -e $D/run/ended
}

compare() { "$LAB_DIR/q35/compare.py" --qemu "$QEMU" "$1" "$SURVEYS/$1.q35" "${2:-$SURVEYS/$1.pc-6}"; }  # compare CASE [SURVEY]
notices() {  # notices WHAT SURVEY LINE: the comparison of the BIOS case fails, and prints such a line
	compare bios "$2" > "$W/report"
	is 1 $? "the status for $1"
	grep -q "$3" "$W/report" || fail "$1: no '$3' in: $(cat "$W/report")"
}

can_fail() {
	survey bios pc-5
	notices pc-5 "$SURVEYS/bios.pc-5" '^new: cpuid 0x80000002 eax'
	sed '/^@ msr 0000000000000179 /s/ 0a/ 0b/' "$SURVEYS/bios.pc-6" > "$W/planted"
	notices "one changed bit" "$W/planted" '^new: msr 0x179 '
	notices "a machine without the listed differences" "$SURVEYS/bios.q35" '^gone: '
}

mkdir -p "$SURVEYS"
disks_make
node_prepare
QEMU=$(on n1 qemu-system-x86_64 --version | sed -n '1s/.* version \([0-9]*\).*/\1/p')
failed=''
for case in $(parts); do
	survey "$case" q35
	survey "$case" pc-6
	compare "$case" || failed+=" $case"
	[ "$case" != bios ] || [ -n "$failed" ] || can_fail
done
[ -z "$failed" ] || fail "pc-6 and q35 differ otherwise than tests/lab/q35/differences.md says, in:$failed"

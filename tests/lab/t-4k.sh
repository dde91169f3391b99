#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 6 minutes
# Two volumes, one on a LUN with blocks of 512 bytes and one on a LUN with blocks of 4096: the guest of a disk there is told so, writes in such
# blocks, moves live and goes on, also under another owner of the volume, and when csvd ends again and again where it goes.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
stampcheck_need
guests_need
lab up --nodes 2 --luns 2 --luns-4k 1 || fail "the lab does not come up"
deploy_build n1 n2
guests_push n1 n2
cluster_make n1 n2
for bytes in 512 4096; do
	lun=$(ctl n1 lun list --json | jq -r --argjson b $bytes '.luns[] | select(.block == $b) | .id')
	[ -n "$lun" ] || fail "no LUN with blocks of $bytes bytes: $(ctl n1 lun list)"
	ctl n1 volume add vol$bytes --lun "$lun" || fail "volume add"
	ctl n1 vm create vm$bytes --kernel $H/vmlinuz --initrd $H/initrd --memory 128M --disk vol$bytes/vm$bytes.img,size=16M \
		--append "console=ttyS0 quiet hf.log=1 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=10" || fail "vm create"
	ctl n1 vm start vm$bytes --to n1 --timeout 600 || fail "vm start"
done
generation() { ctl n1 vm show "$1" --json | jq -r '.vm.generation'; }
good() {  # good VM: what lies on its volume
	on n1 sync
	on n1 cat "/clusterstorage/vol${1#vm}/$1.img" > "$W/$1.img" && "$STAMPCHECK" "$W/$1.img" > "$W/check" || fail "$1: $(cat "$W/check")"
	say "ok: $1: $(tail -n 1 "$W/check")"
}
# Once the VM comes no csvd on n2 lives for longer than a second, until the VM waits for one.
csvd_away() {
	on n2 sh -c "cat > /root/away; setsid sh /root/away > /dev/null 2>&1 < /dev/null &" << END
until grep -q 'from node' /run/holdfast/vm/$1/vmm.log; do sleep 0.2; done
until grep -q 'VM is waiting' /run/holdfast/vm/$1/vmm.log; do kill -9 \$(pidof csvd); sleep 1; done
END
}
for bytes in 512 4096; do
	vm=vm$bytes
	wait_for 300 "$vm is told blocks of $bytes bytes" serial_said n1 $vm "vda. [0-9]* $bytes-byte logical blocks"
	wait_for 300 "it writes" serial_said n1 $vm "^ack [0-9]* $(generation $vm) "
	[ $bytes = 512 ] || csvd_away $vm
	ctl n1 vm migrate $vm --to n2 --live --timeout 600 || fail "vm migrate"
	[ $bytes = 512 ] || why_has n1 vm $vm VM_WAITS n=n2 w='.*csvd.*' || fail "why vm $vm: $(ctl n1 why vm $vm)"
	wait_for 240 "$vm runs on n2" vm_is $vm "running n2"
	wait_for 300 "it writes there" serial_said n2 $vm "^ack [0-9]* $(generation $vm) "
	refute "$vm has booted anew" serial_said n2 $vm "guest: init"
	owner=$(owner_of vol$bytes)
	ctl n1 volume move vol$bytes "n$((3 - ${owner#n}))" || fail "volume move"
	on n2 sh -c ": > /run/holdfast/vm/$vm/serial.log"
	wait_for 300 "it writes under another owner" serial_said n2 $vm '^ack '
	ctl n1 vm stop $vm --timeout 600 || fail "vm stop"
	good $vm
done
fails_with "sectors of 512 bytes" n1 vm move-disk vm512 vm512.img vol4096/vm512.img
ctl n1 vm disk convert vm512 vm512.img vol4096/vm512.vhdx && ctl n1 vm start vm512 --to n1 --timeout 600 || fail "vm disk convert"
wait_for 300 "a converted disk keeps its sectors" serial_said n1 vm512 "^ack [0-9]* $(generation vm512) "
serial_said n1 vm512 "vda. [0-9]* 512-byte logical blocks" || fail "the sector size has changed"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 6 minutes
# An operator changes a VM that is there, while it is stopped: its machine, its disks, as after an installation, and its name. Then there is another one like it.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

cluster_with_volume n1 n2 n3
serial_has() { on n2 grep -aq "$1" /run/holdfast/vm/edited/serial.log; }

say "its machine"
ctl n1 vm create edited --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk vol1/edited.img,size=16M \
	--append "console=ttyS0 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=10" || fail "vm create"
ctl n1 vm start edited --to n2 --timeout 600 || fail "vm start"
ctl n1 vm set edited --memory 192M || fail "vm set of a running VM"
is "128 192" "$(ctl n1 vm show edited --json | jq -r '"\(.vm.memory_mib) \(.vm.pending.memory_mib)"')" "the change is pending"
ctl n1 vm set edited --revert || fail "vm set --revert"
ctl n1 --timeout 600 vm stop edited --force || fail "vm stop"
ctl n1 vm set edited --memory 192M --cpus 2 --plan | grep "memory_mib 128 -> 192, cpus 1 -> 2" || fail "the plan"
is 128 "$(ctl n3 vm show edited --json | jq .vm.memory_mib)" "a plan changes nothing"
digest=$(ctl n1 config export | jq -r .digest)
ctl n1 vm set edited --memory 192M --net vmbr0 --priority high --if-unchanged "$digest" || fail "vm set"
refused_as "ESTALE STALE:" n1 vm set edited --cpus 2 --if-unchanged "$digest"
fails_with "bridge nowhere0" n1 vm set edited --net nowhere0
mac=$(ctl n3 vm show edited --json | jq -r '.vm.nets[0].mac')
ctl n3 vm start edited --to n2 --timeout 600 || fail "vm start"
wait_for 300 "its guest has 192 MiB" serial_has 'K/196[0-9]*K available'
[ -n "$mac" ] || fail "it has no MAC"
ctl n1 --timeout 600 vm stop edited --force || fail "vm stop"

say "its disks: an installer's, as the first, and an empty one"
disks() { ctl n3 vm show "$1" --json | jq -c '[.vm.disks[].path]'; }
ctl n1 vm disk add edited vol1/more.img,size=16M --timeout 600 || fail "vm disk add"
is '["edited.img","more.img"]' "$(disks edited)" "its disks"
"$LAB_DIR/guest/mkdisk" "$W/vmlinuz" "$W/initrd" "console=ttyS0 hf.idle=1" "$W/setup.iso" || fail mkdisk
push n1 "$W/setup.iso" /clusterstorage/vol1/setup.iso || fail push
fails_with "VM edited" n1 vm create fresh --disk vol1/setup.iso,readonly --disk vol1/more.img
ctl n1 vm create fresh --memory 256M --disk vol1/setup.iso,readonly --disk vol1/fresh.img,size=16M --timeout 600 || fail "vm create"
ctl n1 vm start fresh --to n2 --timeout 600 || fail "vm start"
wait_for 300 "its BIOS boots the installer" on n2 grep -aq GRUB /run/holdfast/vm/fresh/serial.log
ctl n1 --timeout 600 vm stop fresh --force || fail "vm stop"
ctl n1 vm disk remove fresh setup.iso --plan | grep "setup.iso is detached; the image file is kept" || fail "the plan"
ctl n1 vm disk remove fresh setup.iso --timeout 600 || fail "vm disk remove"
is '["fresh.img"]' "$(disks fresh)" "its disks"
ctl n1 vm disk add edited vol1/setup.iso,readonly || fail "the ISO is free for another VM"
ctl n1 vm disk remove edited vol1/more.img --timeout 600 || fail "vm disk remove"
lacks more.img "a disk that the cluster made is gone" on n3 ls /clusterstorage/vol1
on n3 test -e /clusterstorage/vol1/setup.iso || fail "a file that was there before is gone"

say "another name, and another VM like it"
sum() { on "$1" sha256sum "/clusterstorage/vol1/$2" | cut -d " " -f 1; }
ctl n1 vm disk remove edited setup.iso --timeout 600 || fail "vm disk remove"
ctl n1 vm rename edited shop --timeout 600 || fail "vm rename"
ctl n1 vm clone shop copy --timeout 600 || fail "vm clone"
is '["copy.img"]' "$(disks copy)" "its disks"
is "$(sum n2 edited.img)" "$(sum n3 copy.img)" "what is on the copy"
is 16777216 "$(on n1 stat -c %s /clusterstorage/vol1/copy.img)" "its size"
macs() { ctl n1 vm list --json | jq -r '[.vms[].nets[].mac] | unique | length'; }
is 2 "$(macs)" "each has a MAC of its own"
for vm in shop copy; do ctl n2 vm start $vm --timeout 600 || fail "$vm does not start"; done
for vm in shop copy; do ctl n1 --timeout 600 vm stop $vm --force || fail "vm stop"; done

say "a template; and a VM that goes to another hypervisor, and comes back"
ctl n1 vm set shop --template on || fail "vm set"
refused_as "EINVAL WRONG_STATE:*template" n1 vm start shop
ctl n1 vm export shop /root/away || fail "vm export"
ctl n1 vm import /root/away/shop.ovf --volume vol1 --name back || fail "vm import"
is '[192,1]' "$(ctl n1 vm show back --json | jq -c '[.vm.memory_mib, .vm.cpus]')" "its machine"
is "$(sum n2 edited.img)" "$(sum n3 back.img)" "what is on its disk"
ctl n1 vm delete back || fail "vm delete"
on n1 rm -r /root/away /clusterstorage/vol1/back.img

say "a clone that cannot be made"
on n1 sh -c ': > /clusterstorage/vol1/half.img'
on n1 sh -c 'cd /clusterstorage/vol1 && fallocate -l $(($(df -m --output=avail . | tail -n 1) - 8))M filler' || fail "filling the volume"
refute "a clone to a full volume" ctl n1 vm clone shop half --timeout 600
refused_as "ENOENT NOT_FOUND:" n1 vm show half
on n1 rm /clusterstorage/vol1/filler || fail rm

say "a clone beside a file of its name"
ctl n1 vm clone shop half --timeout 600 || fail "vm clone"
is '["half-2.img"]' "$(disks half)" "its disks"
is 0 "$(on n1 stat -c %s /clusterstorage/vol1/half.img)" "that file's size"

for vm in shop copy half fresh; do ctl n1 vm delete $vm || fail "vm delete"; done
is "half.img setup.iso" "$(on n1 ls /clusterstorage/vol1 | xargs)" "what is left on the volume"

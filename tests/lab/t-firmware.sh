#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 cluster
# lab-long: 9 minutes
# A VM that boots its own disk, as an installer leaves it: SeaBIOS, GRUB, Debian's kernel. It moves live, and obeys the power button
# afterwards. Then the same disk comes as the OVA of another hypervisor.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

[ -e /usr/lib/grub/i386-pc/boot.img ] || skip "no GRUB for a BIOS here: package grub-pc-bin"
cluster_with_volume n1 n2
"$LAB_DIR/guest/mkdisk" "$W/vmlinuz" "$W/initrd" "console=ttyS0 hf.idle=1" "$W/web.img" || fail mkdisk
push n1 "$W/web.img" /clusterstorage/vol1/web.img || fail push

say "what cannot boot"
refused "boot" n1 vm create none
refused "kernel" n1 vm create web --disk vol1/web.img --append quiet

say "SeaBIOS, GRUB, Linux"
ctl n1 vm create web --memory 256M --disk vol1/web.img --possible n1,n2 || fail "vm create"
ctl n1 vm start web --to n1 --timeout 600 || fail "vm start"
serial_has() { on "$1" grep -aq "$2" /run/holdfast/vm/web/serial.log; }
wait_for 120 "SeaBIOS found the disk" serial_has n1 "Booting from Hard Disk"
wait_for 240 "GRUB read its menu" serial_has n1 "GRUB"
wait_for 600 "the system on the disk is up" serial_has n1 "guest: ready"

say "it moves live, and the power button still ends it"
ctl n1 vm migrate web --to n2 --live --timeout 600 || fail "vm migrate"
vm_is web "running n2" || fail "it is $(vm_at web)"
ctl n1 vm stop web --timeout 300 || fail "vm stop"
wait_for 60 "the guest shut itself down" on n2 grep -aq "guest-shutdown" /run/holdfast/vm/web/vmm.log

say "a VM of another hypervisor, from one OVA"
qemu-img convert -O vmdk -o subformat=streamOptimized "$W/web.img" "$W/shop-disk1.vmdk" || fail "qemu-img"
cat > "$W/shop.ovf" << 'END'
<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
 xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData">
 <References><File ovf:href="shop-disk1.vmdk" ovf:id="file1"/></References>
 <DiskSection><Disk ovf:capacity="1" ovf:diskId="d1" ovf:fileRef="file1"/></DiskSection>
 <VirtualSystem ovf:id="shop"><Name>shop</Name><VirtualHardwareSection>
  <Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>2</rasd:VirtualQuantity></Item>
  <Item><rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits><rasd:ResourceType>4</rasd:ResourceType><rasd:VirtualQuantity>256</rasd:VirtualQuantity></Item>
  <Item><rasd:HostResource>ovf:/disk/d1</rasd:HostResource><rasd:ResourceType>17</rasd:ResourceType></Item>
  <Item><rasd:ResourceType>10</rasd:ResourceType></Item>
 </VirtualHardwareSection></VirtualSystem></Envelope>
END
tar --format=ustar -C "$W" -cf "$W/shop.ova" shop.ovf shop-disk1.vmdk && push n1 "$W/shop.ova" /root/shop.ova || fail push
ctl n1 vm import /root/shop.ova --volume vol1 --plan > "$W/plan" || fail "vm import --plan: $(cat "$W/plan")"
grep -q "^VM shop: 256M memory, 2 vCPUs" "$W/plan" && grep -q "left out: 1 of 1 NICs" "$W/plan" || fail "the plan: $(cat "$W/plan")"
on n1 test ! -e /clusterstorage/vol1/shop.img || fail "a plan copied the disk"
printf '#cloud-config\nssh_authorized_keys: ["ssh-ed25519 AAAA me"]\n' | on n1 sh -c 'cat > /root/user-data' || fail push
ctl n1 vm import /root/shop.ova --volume vol1 --disk-bus virtio --net vmbr0,model=virtio --cloud-init /root/user-data --timeout 600 || fail "vm import"
on n1 cmp /clusterstorage/vol1/shop.img /clusterstorage/vol1/web.img || fail "the disk is not what it was"
refused already n1 vm import /root/shop.ova --volume vol1
on n1 qemu-img create -q -f qcow2 -b /etc/hostname -F raw /root/evil.qcow2 || fail "qemu-img create"
refused "/etc/hostname" n1 vm import /root/evil.qcow2 --volume vol1
on n1 test ! -e /clusterstorage/vol1/evil.img || fail "something of a refused import is left"
ctl n1 vm start shop --to n2 --timeout 600 || fail "vm start"
serial_shop() { on n2 grep -aq 'guest: ready' /run/holdfast/vm/shop/serial.log; }
wait_for 600 "it is up, with two processors" serial_shop
on n2 grep -aq 'smp: Brought up 1 node, 2 CPUs' /run/holdfast/vm/shop/serial.log || fail "it has not two processors"
on n2 grep -aq "vdb. 2048 512-byte" /run/holdfast/vm/shop/serial.log || fail "it does not see the disk of cloud-init"
say "ok"

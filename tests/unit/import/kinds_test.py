#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each kind of setting, in each source format that can state it: kept, or listed with its value.

The tests read the plan, and the request that the plan has clusterd check.
"""
import base64
import os
import shutil
import struct

from harness import MIB, ImportCase, content, image, main, write
from sources import (BIOS, config, hyperv_xml, libvirt, proxmox, vbox, vbox_ovf, vmcx, vmware_ovf,
                     vmx)

A, B = content(1), content(2)
UUID = "00112233-4455-6677-8899-aabbccddeeff"
SWAPPED = "33221100-5544-7766-8899-aabbccddeeff"
HYPERV = vmcx, hyperv_xml
ALL = vmx, vmware_ovf, vbox, vbox_ovf, proxmox, libvirt, *HYPERV
VLAN = "Connection/Feature_952C5004-4465-451C-8CB8-FA9AB382B773/Setting_1/Data"


def hyperv(*rest, **parts):
    return [(maker, parts, *rest) for maker in HYPERV]


class Kinds(ImportCase):
    def setUp(self):
        super().setUp()
        write("a.raw", A)
        write("b.raw", B)
        self.answer("status", level=9)
        self.answer("network-list", objects=[{"name": "sw", "kind": "switch"}])

    def plan(self, maker, parts=(), *options):
        if maker in HYPERV and not os.path.exists("new"):
            image("new/a.vhdx", A, "vhdx", "block_size=1M")
            shutil.copy("new/a.vhdx", "new/b.vhdx")
            shutil.copytree("new", "old", copy_function=os.link)
        source = maker(**dict(parts))
        self.assertEqual(self.attempt(source, "--map", "Office=sw", "--plan", *options), 0,
                         self.said)
        return self.requests["vm-check"]

    def each(self, rows, *options):
        """Yields the request of each row, and the row's other columns."""
        for maker, parts, *rest in rows:
            self.row = f"{maker.__name__} {parts}"
            yield self.plan(maker, parts, *options), *rest

    def has(self, found, **expected):
        self.assertEqual({key: found.get(key) for key in expected}, expected,
                         f"{self.row}\n{self.said}")

    def lists(self, pattern):
        self.assertRegex(self.said, f"(?m)^left out: .*{pattern}", self.row)

    def test_plain_vm_lacks_nothing(self):
        for r, in self.each((maker, {}) for maker in ALL):
            self.assertNotIn("left out", self.said, self.row)
            self.has(r["nets"][0], switch="sw", link=None)
            self.has(r["disks"][1], shared=None, bus=None)
            self.has(r["policy"], disk_bus="sata", memory_min_mib=None)
            self.has(r["nets"][0], model=None if r["os"] == "windows" else "e1000e")
            self.assertIn("initramfs" if r["os"] == "linux" else "storahci\\StartOverride",
                          self.said)

    def test_truncated_raw_disk(self):
        for source in (lambda: proxmox(disk="size=4M"),
                       lambda: vmware_ovf(capacity=f'ovf:capacity="{4 * MIB}"')):
            self.refuses("truncated.* 2097152 bytes.* description states 4194304", source())
            self.imports(source(), "--force", disks=[A, B])
        table = struct.pack("<B3xB3xII", 0x80, 0x83, 2048, 8192).ljust(64, b"\0") + b"\x55\xaa"
        write("b.raw", bytes(446) + table + B[512:])
        for source in "b.raw", vmx(), vbox(), libvirt(), proxmox(), vmware_ovf():
            self.refuses("truncated.* partition table states 5242880", source)

    def test_shared_disk(self):
        rows = [(vmx, {"disk": "sharing = multi-writer"}),
                (vmx, {"vm": "scsi1.sharedBus = Physical"}),
                (vmx, {"vm": "nvme1.sharedBus = virtual", "bus": "nvme"}),
                (vmware_ovf, {"disk": config("backing.sharing", "sharingMultiWriter")}),
                (vmware_ovf, {"vm": config("scsi0:1.sharing", "multi-writer", "ExtraConfig")}),
                (vmware_ovf, {"capacity": 'ovf:shareable="true"'}),
                (vbox, {"disk": 'type="Shareable"'}), (libvirt, {"disk": "<shareable/>"}),
                *hyperv(disk={"persistent_reservations_supported": True})]
        for r, in self.each(rows, "--thin", "--name", "a"):
            self.has(r["disks"][1], shared=True, thin=None, path="a-2.img")
            self.assertIn("--disk v/a-2.img,shared", self.said)
        for _ in self.each([(proxmox, {"disk": "shared=1"}),
                            (vmx, {"vm": "scsi0.sharedBus = virtual"})]):
            self.lists("sharing.*private copy")
        self.answer("status", level=8)
        for r, in self.each(rows[:1]):
            self.has(r["disks"][1], shared=None)
            self.lists("sharing of disk 2.*private copy")

    def test_second_member_of_a_guest_cluster(self):
        source = vmx(disk="sharing = multi-writer")
        self.imports(source, disks=[A, B])
        os.remove("b.raw")
        self.assertEqual(self.ctl("vm", "import", source, "--volume", "v", "--name", "second",
                                  "--disk", "v/new.img,size=1M", "--disk", "v/vm-2.img,shared"), 0,
                         self.said)
        disks = self.requests["vm-create"]["disks"]
        self.assertEqual([(d["path"], d.get("shared")) for d in disks],
                         [("second.img", None), ("vm-2.img", True), ("new.img", None)])
        self.assertEqual(sorted(os.listdir(self.volume)), ["second.img", "vm-2.img", "vm.img"])

    def test_non_persistent_disk(self):
        for _ in self.each([
                (vmx, {"disk": "mode = independent-nonpersistent"}),
                (vmware_ovf, {"disk": config("backing.diskMode", "independent_nonpersistent")}),
                (vbox, {"disk": 'type="Immutable"'}), (proxmox, {"disk": "snapshot=1"}),
                (libvirt, {"disk": "<transient/>"})]):
            self.lists("non-persistent")

    def test_disk_limits(self):
        for r, in self.each([
                (vmx, {"vm": "sched.scsi1:0.throughputCap = 500"}), (proxmox, {"disk": "iops=500"}),
                (libvirt, {"disk": "<iotune><total_iops_sec>500</total_iops_sec></iotune>"}),
                *hyperv(disk={"iops_limit": 500})]):
            self.has(r["disks"][1], iops=500)

    def test_bus_with_a_driver_is_kept(self):
        controller = '<controller type="scsi" index="0" model="virtio-scsi"/>'
        for r, bus in self.each([
                (vmx, {"bus": "nvme"}, "nvme"), (vmx, {"bus": "sata"}, "sata"),
                (vmware_ovf, {"bus": (20, "vmware.nvme.controller")}, "nvme"),
                (vmware_ovf, {"bus": (20, "vmware.sata.ahci")}, "sata"),
                (vmware_ovf, {"bus": (20, "VirtioSCSI")}, "scsi"),
                (vbox, {"bus": "NVMe"}, "nvme"), (vbox, {"bus": "VirtioSCSI"}, "scsi"),
                (vbox, {"bus": "AHCI", "os": "Windows11_64"}, "sata"),
                (proxmox, {"vm": "scsihw: virtio-scsi-single"}, "scsi"),
                (proxmox, {"bus": "virtio", "os": "win11"}, "virtio"),
                (libvirt, {"devices": controller}, "scsi"),
                (libvirt, {"bus": "virtio"}, "virtio")]):
            self.has(r["policy"], disk_bus=bus)
            self.assertNotRegex(self.said, "initramfs|StartOverride|drivers", self.row)
        r = self.plan(proxmox, {"bus": "virtio", "vm": "virtio1: x,media=cdrom\nide0: two:b.raw\n"
                                                       "boot: order=virtio0"})
        self.assertEqual((r["policy"]["disk_bus"], r["disks"][1]["bus"]), ("virtio", "sata"))

    def test_nic_model(self):
        for r, model in self.each([
                (proxmox, {"model": "virtio"}, None), (libvirt, {"model": "virtio"}, None),
                (vbox, {"nic": 'type="virtio"'}, None), (vbox_ovf, {"nic": 'type="virtio"'}, None),
                (proxmox, {"model": "virtio", "os": "win10"}, "virtio"),
                (vmware_ovf, {"model": "virtio", "os": "windows9Guest"}, "virtio"),
                (proxmox, {"model": "e1000-82545em"}, "e1000e")]):
            self.has(r["nets"][0], model=model, mac="00:50:56:01:02:03")

    def test_operator_chooses_the_devices(self):
        r = self.plan(vmx, {}, "--disk-bus", "scsi", "--net", "br0,model=virtio")
        self.assertEqual((r["policy"]["disk_bus"], r["nets"][0]["model"], r["disks"][1].get("bus")),
                         ("scsi", "virtio", None))
        self.assertIn("needs virtio_scsi in its initramfs", self.said)

    def test_single_disk(self):
        for driver, bus, model in ("vmdk", "sata", "e1000e"), ("qcow2", None, None):
            image(f"c.{driver}", A, driver)
            r = self.imports(f"c.{driver}", "--net", "br0")
            self.assertEqual((r.get("policy", {}).get("disk_bus"), r["nets"][0].get("model")),
                             (bus, model))

    def test_temporary_uuid_is_offered(self):
        self.plan(vmcx, {"vm": {f"{BIOS}/bios_guid": f"{{{UUID.upper()}}}"}})
        self.assertRegex(self.said, f"temporary UUID.*--bios-uuid ''.*--bios-uuid {UUID}")

    def test_guest_os(self):
        rows = [(vmx, {"os": "freebsd13-64"}, "bsd"), (vmx, {"os": "other3xlinux-64"}, "linux"),
                (vmx, {"os": "darwin19-64"}, "other"), (vmx, {"os": "winNetStandard"}, "windows"),
                (vmware_ovf, {"os": "freebsd64Guest"}, "bsd"), (vbox, {"os": "OpenBSD_64"}, "bsd"),
                (vbox, {"os": "Solaris11_64"}, "other"), (proxmox, {"os": "other"}, "other"),
                (proxmox, {"os": "w2k8"}, "windows"),
                (libvirt, {"os": "http://freebsd.org/freebsd/14.0"}, "bsd")]
        for r, word in self.each(rows):
            self.has(r, os=word if word == "windows" else "linux")
        self.ctl("vm", "set", "--usage")
        known = self.said
        self.answer("status", level=10)
        for r, word in self.each(rows):
            self.has(r, os=word if f"|{word}|" in known or word == "windows" else "linux")

    def test_identity(self):
        text = base64.b64encode(b"S, 1").decode()
        table = "00 11 22 33 44 55 66 77-88 99 aa bb cc dd ee ff"
        little = '<BIOS><SmbiosUuidLittleEndian enabled="true"/></BIOS>'
        sysinfo = '<sysinfo type="smbios"><system><entry name="serial">S</entry></system></sysinfo>'
        for r, uuid, serial in self.each([
                (vmx, {"vm": f"uuid.bios = {table}"}, SWAPPED, f"VMware-{table}"),
                (vmware_ovf, {"vm": config("uuid", UUID)}, SWAPPED, f"VMware-{table}"),
                (vbox, {"machine": f'uuid="{{{UUID}}}"', "vm": little}, UUID, None),
                (vbox_ovf, {"machine": f'uuid="{{{UUID}}}"'}, SWAPPED, None),
                (proxmox, {"vm": f"smbios1: base64=1,serial={text},uuid={UUID}"}, UUID, "S, 1"),
                (libvirt, {"vm": f"<uuid>{UUID}</uuid>{sysinfo}"}, UUID, "S"),
                *hyperv(UUID, "S", vm={f"{BIOS}/bios_guid": UUID,
                                       f"{BIOS}/bios_serial_number": "S"})]):
            self.has(r, bios_uuid=uuid, serial_number=serial)

    def test_topology(self):
        topology = '<cpu><topology sockets="2" cores="1" threads="2"/></cpu>'
        for r, expected in self.each([
                (vmx, {"vm": "cpuid.coresPerSocket = 2"}, {"sockets": 2}),
                (vmware_ovf, {"vm": config("cpuid.coresPerSocket", 1, "ExtraConfig")},
                 {"sockets": 4}),
                (proxmox, {"vm": "sockets: 2\nvcpus: 3"},
                 {"sockets": 2, "cpus": 3, "cpus_limit": 8}),
                (libvirt, {"vm": topology}, {"sockets": 2, "threads": 2}),
                *hyperv({"threads": 2}, vm={"settings/processors/hwthreads": 2})]):
            self.has(r, **expected)

    def test_disconnected_nic(self):
        rows = [(vmx, {"nic": "startConnected = false"}),
                (vmware_ovf, {"nic": "<rasd:AutomaticAllocation>false</rasd:AutomaticAllocation>"}),
                (vbox, {"nic": 'cable="false"'}), (vbox_ovf, {"nic": 'cable="false"'}),
                (proxmox, {"nic": "link_down=1"}), (libvirt, {"nic": '<link state="down"/>'}),
                *hyperv(nic={"IsConnected": False})]
        for r, in self.each(rows):
            self.has(r["nets"][0], link="down")
        self.assertNotIn("link", self.plan(*rows[0], "--net", "br0,link=up")["nets"][0])
        self.answer("status", level=8)
        for _ in self.each(rows[:1]):
            self.lists("link=down of NIC 1")

    def test_vlans(self):
        tags = '<vlan trunk="yes"><tag id="20" nativeMode="untagged"/><tag id="30"/></vlan>'
        for r, vlan, trunk in self.each([
                (vmware_ovf, {"nic": "<DefaultPortVID>20</DefaultPortVID>"}, 20, None),
                (proxmox, {"nic": "tag=20,trunks=30;40-42"}, 20, "30+40-42"),
                (proxmox, {"nic": "trunks=30"}, None, "30"), (libvirt, {"nic": tags}, 20, "30"),
                (libvirt, {"nic": '<vlan><tag id="20"/></vlan>'}, 20, None),
                *hyperv(20, None, nic={VLAN: struct.pack("<IHH80x", 1, 20, 0)})],
                "--allow", "vlan=20-42"):
            self.has(r["nets"][0], vlan=vlan, trunk=trunk)
        for _, line in self.each([
                *hyperv("trunk of NIC 1, with native VLAN 7",
                        nic={VLAN: struct.pack("<IHH", 2, 0, 7)}),
                *hyperv("VLAN settings of NIC 1", nic={VLAN: b"\1"})]):
            self.lists(line)

    def test_network_names(self):
        second = "ethernet1.present = TRUE\nethernet1."
        for maker, parts, name in (
                (vmx, {"vm": second + "dvs.portgroupId = dvportgroup-7"}, "dvportgroup-7"),
                (vmx, {"vm": second + "vnet = VMnet2"}, "vmnet2"),
                (vmx, {"vm": second + "connectionType = nat"}, "nat"),
                (libvirt, {"devices": '<interface><source network="Office" portgroup="DMZ"/>'
                                      '</interface>'}, "DMZ"),
                (libvirt, {"devices": '<interface><source dev="eth0"/></interface>'}, "eth0")):
            r = self.plan(maker, parts, "--map", f"{name}=br1")
            self.assertEqual([n["switch"] for n in r["nets"]], ["br1"], self.said)
            self.assertRegex(self.said, "left out: NIC 1, .*network Office")

    def test_cpu_allocation(self):
        def sched(**values):
            return {"vm": "\n".join(f"sched.cpu.{key} = {value}" for key, value in values.items())}

        def rasd(units, weight, reservation, limit):
            return {"cpu": {"AllocationUnits": units, "Weight": weight,
                            "Reservation": reservation, "Limit": limit}}

        def processors(**values):
            return {f"settings/processors/{key}": value for key, value in values.items()}

        self.answer("status", level=11)
        for r, (weight, reservation, limit) in self.each([  # each has 4 vCPUs
                (vmx, sched(shares=8000, min=1250, max=5000), (200, 50, 200)),
                (vmx, sched(shares="low", min=0, max="unlimited"), (50, None, None)),
                (vmx, sched(shares="high", max=-1), (200, None, None)),
                (vmx, sched(shares="normal", min=99999, max=99999), (None, 400, None)),
                (vmx, sched(shares=1, max=1), (1, None, 5)),
                (vmware_ovf, rasd("hertz * 10^6", 8000, 1250, 5000), (200, 50, 200)),
                (vmware_ovf, rasd("hertz * 10^6", 4000, 0, -1), (None, None, None)),
                (vmware_ovf, rasd("percent / 1000", 300, 10000, 50000), (300, 40, 200)),
                *hyperv((300, 40, 200), vm=processors(weight=300, reservation=10000, limit=50000)),
                *hyperv((None,) * 3, vm=processors(weight=100, reservation=0, limit=100000))]):
            self.has(r.get("policy", {}), cpu_weight=weight, cpu_reservation=reservation,
                     cpu_limit=limit)
            self.assertNotIn("left out", self.said)
        self.has(self.plan(vmx, sched(max=5000), "--cpu-limit", "70%")["policy"], cpu_limit=70)
        self.assertIn("2500 MHz", self.said)
        self.answer("status", level=10)
        self.plan(vmx, sched(max=5000))
        self.assertRegex(self.said, "left out: CPU limit 200%: .*functional level")

    def test_dynamic_memory(self):
        bank = {f"settings/memory/bank/{key}": value for key, value in
                (("dynamic_memory_enabled", True), ("reservation", 512), ("limit", 8192))}
        for r, most in self.each([
                (proxmox, {"vm": "balloon: 512"}, None),
                (libvirt, {"vm": '<currentMemory unit="MiB">512</currentMemory>'}, None),
                *hyperv(8192, vm=bank)], "--os", "linux"):
            self.has(r["policy"], memory_min_mib=512, memory_max_mib=most)
            self.assertNotIn("left out", self.said)
        for r, in self.each(hyperv(vm=bank)):
            self.has(r["policy"], memory_max_mib=None)
            self.lists("512 to 8192 MiB: Windows needs the balloon driver")
        for _ in self.each(hyperv(vm={**bank, "settings/memory/bank/limit": MIB}), "--os", "linux"):
            self.lists("512 to 1048576 MiB")

    def test_one_file_name_on_two_storages(self):
        write("one/disk.raw", A)
        write("two/disk.raw", B)
        for maker, first, second in (
                (proxmox, "100/disk.raw", "100/disk.raw"),
                (vmx, "/vmfs/volumes/one/vm/disk.raw", "[two] vm/disk.raw"),
                (vbox, "C:\\one\\disk.raw", "D:\\two\\disk.raw"),
                (libvirt, "/old/one/disk.raw", "/old/two/disk.raw")):
            with open(maker()) as file:
                text = file.read().replace("a.raw", first).replace("b.raw", second)
            self.imports(write(file.name, text), disks=[A, B])
        image("new/E/disk.vhdx", A, "vhdx", "block_size=1M")
        image("new/D/disk.vhdx", B, "vhdx", "block_size=1M")
        self.imports(vmcx(vm={"_1_/controller0/drive0/pathname": "E:\\VMs\\disk.vhdx"},
                          disk={"pathname": "D:\\VMs\\disk.vhdx"}), disks=[A, B])

    def test_clock_and_nesting(self):
        nested = '<CPU><NestedHWVirt enabled="true"/></CPU>'
        for r, expected in self.each([
                (vmx, {"vm": "rtc.diffFromUTC = 0"}, {"clock": "utc"}),
                (vbox, {"vm": '<RTC localOrUTC="UTC"/>'}, {"clock": "utc"}),
                (vbox_ovf, {"vm": nested}, {"clock": "local", "nested": True}),
                (proxmox, {"vm": "localtime: 1"}, {"clock": "local"}),
                (libvirt, {"vm": '<clock offset="variable" basis="localtime"/>'},
                 {"clock": "local"}),
                *hyperv({"nested": True},
                        vm={"settings/processors/nested_virtualization/enabled": True})]):
            self.has(r, **expected)

    def test_network_boot(self):
        order = '<Order position="1" device="Network"/><Order position="2" device="HardDisk"/>'
        for r, expected in self.each([
                (vmx, {"vm": "bios.bootOrder = ethernet0,hdd"}, "net1"),
                (vmx, {"vm": "bios.bootOrder = hdd,ethernet0"}, None),
                (vmware_ovf, {"system": '<BootOrderSection instanceId="6" type="net"/>'}, "net1"),
                (vbox, {"vm": f"<Boot>{order}</Boot>"}, "net1"),
                (proxmox, {"vm": "boot: order=net0;scsi0"}, "net1"),
                (proxmox, {"vm": "boot: order=scsi0;net0"}, None),
                (proxmox, {"vm": "boot: dnc"}, "net1"),
                (libvirt, {"vm": '<os><boot dev="network"/><boot dev="hd"/></os>'}, "net1"),
                (libvirt, {"nic": '<boot order="1"/>'}, "net1"),
                *hyperv("net1", vm={f"{BIOS}/boot/device0": "Network"})]):
            self.has(r, boot_order=expected)

    def test_notes_become_the_description(self):
        for r, in self.each([
                (vmx, {"vm": "annotation = a|0Ab"}),
                (libvirt, {"vm": "<description>a\nb</description>"}),
                (vmware_ovf, {"system": "<AnnotationSection><Annotation>a\nb</Annotation>"
                                        "</AnnotationSection>"}),
                *hyperv(vm={"properties/notes": "a\nb"})]):
            self.has(r["policy"], description="a\nb")
        self.plan(vmx, {"vm": "annotation = a|1B[2J"})
        self.assertNotIn("\x1b", self.said)

    def test_the_rest_is_listed_with_its_value(self):
        for _, line in self.each([
                (vmx, {"vm": "sched.mem.min = 777"}, "777"),
                (vmware_ovf, {"vm": config("cpuHotAddEnabled", "true")}, "hot-add"),
                (vbox, {"vm": '<CPU executionCap="77"/>'}, "77"),
                (proxmox, {"vm": "future: 777"}, "future = 777"),
                (proxmox, {"disk": "serial=S777"}, "S777"),
                (libvirt, {"vm": '<cpu><topology threads="4"/></cpu>'}, "Threads per core 4"),
                *hyperv("777", vm={"settings/memory/bank/priority": 777})]):
            self.lists(line)
        self.plan(vmx, {"vm": "vcpu.hotadd = TRUE"}, "--cpus-limit", "8")
        self.assertNotIn("left out", self.said)
        self.plan(proxmox, {"vm": "cipassword: secret"})
        self.assertNotIn("secret", self.said)


main()

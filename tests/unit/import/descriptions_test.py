#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""The VM that `vm import` requests for each kind of description."""
import os

from harness import MIB, ImportCase, content, image, item, main, overlay, ovf, write

A, B = content(1), content(2)
MAC = "00:50:56:aa:bb:0c"

LIBVIRT = f"""<domain type='kvm'><name>Küche 1</name><memory unit='g'>3</memory>
<vcpu current='4'>32</vcpu><features><hyperv/></features>
<os firmware='efi'><type arch='x86_64'>hvm</type><loader secure='yes'/></os><devices>
<disk device='disk'><driver type='raw'/><source file='/old/b.raw'/><target dev='sda'/></disk>
<disk device='disk'><driver type='vmdk'/><source file='/old/a.vmdk'/>
 <target dev='sdb' bus='sata'/><boot order='1'/></disk>
<interface><mac address='{MAC}'/></interface><tpm/><hostdev type='pci'/><graphics/>
</devices></domain>"""

VMX = f""".encoding = "windows-1252"
displayName = "Küche |221|22"
guestOS = "windows9-64"
MemSize = "3072"
numvcpus = "4"
firmware = "efi"
uefi.secureBoot.enabled = "TRUE"
vtpm.present = "TRUE"
pciPassthru0.present = "TRUE"
scsi0:10.present = "TRUE"
scsi0:10.fileName = "D:\\VMs\\B.RAW"
scsi0:2.present = "true"
scsi0:2.fileName = "a.vmdk"
scsi0:3.present = "FALSE"
scsi0:3.fileName = "gone.vmdk"
ide1:0.present = "TRUE"
ide1:0.deviceType = "cdrom-image"
ethernet0.present = "TRUE"
ethernet0.addressType = "vpx"
ethernet0.generatedAddress = "{MAC}"
"""

PROXMOX = f"""# a comment: with a colon
name: Küche-1
ostype: win11
memory: 3072
cores: 2
sockets: 2
bios: ovmf
boot: order=ide2;scsi1;net0
efidisk0: local-lvm:vm-100-disk-0,pre-enrolled-keys=1
tpmstate0: local-lvm:vm-100-disk-3,version=v2.0
hostpci0: 0000:01:00
ide2: none,media=cdrom
scsi0: local-lvm:b,size=2M
scsi1: local:100/a.vmdk,size=2M
net0: e1000={MAC.upper()},bridge=vmbr0,tag=20

[before-update]
memory: 512
"""

VBOX = f"""<VirtualBox><Machine name="Küche 1" OSType="Windows10_64"><MediaRegistry><HardDisks>
<HardDisk uuid="{{1}}" location="a.vmdk" format="VMDK"/><HardDisk uuid="{{2}}" location="b.raw"/>
</HardDisks></MediaRegistry><Hardware><CPU count="4"/><Memory RAMSize="3072"/>
<Firmware type="EFI64"/><TrustedPlatformModule type="v2_0"/>
<Network><Adapter slot="0" enabled="true" MACAddress="{MAC.replace(':', '')}"/><Adapter slot="1"/>
</Network></Hardware><StorageControllers><StorageController type="AHCI">
<AttachedDevice type="HardDisk" port="1"><Image uuid="{{2}}"/></AttachedDevice>
<AttachedDevice type="HardDisk" port="0"><Image uuid="{{1}}"/></AttachedDevice>
</StorageController></StorageControllers></Machine></VirtualBox>"""

OVF = ovf(
    ['ovf:href="./b.raw"', 'ovf:href="a.vmdk"'], name="Ku\u0308che 1",
    envelope='<DeploymentOptionSection><Configuration ovf:id="s"/>'
             '<Configuration ovf:id="m" ovf:default="true"/></DeploymentOptionSection>',
    system='<OperatingSystemSection ovf:id="103"/>',
    items=item(3, 'ovf:configuration="s m"', InstanceID=1, VirtualQuantity=4)
    + item(3, InstanceID=1, VirtualQuantity=1)
    + item(3, 'ovf:bound="max"', InstanceID=1, VirtualQuantity=32)
    + item(4, AllocationUnits="GigaBytes", VirtualQuantity=" 3\n")
    + item(6, InstanceID=5, Address=0)
    + item(17, Parent=5, AddressOnParent=1, HostResource="ovf:/disk/d0")
    + item(17, Parent=5, AddressOnParent=0, HostResource="ovf:/disk/d1")
    + item(10, Address=MAC) + item(24) + item(1, ResourceSubType="vmware.vtpm")
    + '<vmw:Config vmw:key="firmware" vmw:value="efi"/>')

DESCRIPTIONS = {"vm.xml": LIBVIRT, "vm.vmx": VMX, "100.conf": PROXMOX, "vm.vbox": VBOX,
                "vm.ovf": OVF}


class Descriptions(ImportCase):
    def setUp(self):
        super().setUp()
        image("a.vmdk", A, "vmdk")
        write("b.raw", B)

    def check(self, source):
        notes = {"description": "a comment: with a colon"} if os.path.exists("100.conf") else {}
        r = self.imports(source, "--net", "br0", disks=[A, B])
        self.assertEqual([r["name"], r["memory_mib"], r["cpus"], r["firmware"], r["display"]],
                         ["Kuche-1", 3072, 4, "uefi", True])
        self.assertEqual(r["nets"], [{"switch": "br0", "mac": MAC}])
        self.assertEqual((r["os"], r["policy"]), ("windows", {"disk_bus": "sata", **notes}))
        self.assertIn("left out: the TPM", self.said)

    def test_windows_below_level_9(self):
        self.answer("status", level=8)
        r = self.imports(write("vm.vmx", VMX))
        self.assertEqual(r["policy"], {"enlightenments": "hyperv", "disk_bus": "scsi"})
        self.assertIn("virtio drivers", self.said)

    def test_identity_and_topology(self):
        uuid = "33224d56-5544-7766-8899-aabbccddeeff"
        write("vm.vmx", VMX.replace("scsi0", "nvme0") + 'cpuid.coresPerSocket = "2"\n'
              'uuid.bios = "56 4d 22 33 44 55 66 77-88 99 aa bb cc dd ee ff"\n')
        r = self.imports("vm.vmx")
        self.assertEqual((r["bios_uuid"], r["sockets"], r["policy"]["disk_bus"]), (uuid, 2, "nvme"))
        self.answer("status", level=9, vms=[{"name": "first", "bios_uuid": uuid}])
        self.assertFalse({"bios_uuid", "sockets"} & set(self.imports("vm.vmx", "--cpus", "3")))
        self.assertRegex(self.said, "(?s)left out: Sockets 2.*BIOS UUID 3322.*: another VM")

    def test_same_vm_from_every_maker(self):
        for name, text in DESCRIPTIONS.items():
            with self.subTest(name):
                self.check(write(name, text))
                write(name, text.replace("\n", "\r\n"), "utf-16")
                self.check(".")
                os.remove(name)
        self.check(write("vm.vmx", VMX, "windows-1252"))

    def test_left_out(self):
        for name in "vm.xml", "vm.vmx", "100.conf":
            r = self.imports(write(name, DESCRIPTIONS[name]))
            self.assertEqual((r["secure_boot"], r["tpm"]), (True, True))
            for line in "(?i)passed-through PCI", f"NIC 1, MAC address {MAC}":
                self.assertRegex(self.said, line)
        self.imports("100.conf", "--net", "br0")
        self.assertIn("left out: VLAN 20", self.said)

    def test_command_line_wins(self):
        r = self.imports(write("vm.vmx", VMX), "--firmware", "bios", "--no-display", "--memory",
                         "1.5G", "--disk-bus", "virtio", "--net", "br0,mac=00-15-5D-01-02-03")
        self.assertEqual([r["firmware"], r["display"], r["memory_mib"], r["policy"]["disk_bus"],
                          r["nets"][0]["mac"]],
                         ["bios", False, 1536, "virtio", "00:15:5d:01:02:03"])

    def test_cluster_limits_what_is_carried_over(self):
        self.answer("status", level=2, vms=[{"name": "first", "nets": [{"mac": MAC}]}])
        r = self.imports(write("vm.vmx", VMX), "--net", "br0")
        self.assertEqual((r["nets"][0]["mac"], r.get("policy")), ("", None))
        self.assertRegex(self.said, "(?s)Disk bus scsi: .*too low.*which VM first has")

    def test_other_architectures(self):
        for name, old, new in (("vm.xml", "x86_64", "s390x"), ("vm.vmx", "windows9", "arm-ubuntu"),
                               ("100.conf", "cores: 2", "arch: aarch64"),
                               ("vm.vbox", "Windows10_64", "Ubuntu_arm64")):
            self.refuses("x86", write(name, DESCRIPTIONS[name].replace(old, new)))

    def test_edited_by_hand(self):
        self.check(write("100.conf", PROXMOX.replace("bios: ovmf", "BIOS:  OVMF  # UEFI")))
        self.refuses("firmware 'ovnf'", write("100.conf", PROXMOX.replace("ovmf", "ovnf")))
        self.assertEqual(self.imports(write("db.vmx", VMX.replace("Küche", "База")))["name"], "db")

    def test_ovf_units(self):
        disk = item(17, HostResource="ovf:/disk/d0")
        for units, quantity in (("byte", 1 << 30), ("byte*2^10", MIB), ("MB", 1024), ("GiB", 1),
                                ("byte * 1024 * 1024", 1024), ("KiloBytes", MIB)):
            text = ovf(items=disk + item(4, AllocationUnits=units, VirtualQuantity=quantity))
            self.assertEqual(self.imports(write("vm.ovf", text))["memory_mib"], 1024, units)
        text = ovf(items=disk + item(4, AllocationUnits="pages", VirtualQuantity=9))
        self.refuses("units of 'pages'", write("vm.ovf", text))

    def test_ovf_empty_and_delta_disks(self):
        items = "".join(item(17, HostResource=f"ovf:/disk/{d}") for d in ("d0", "new", "d1"))
        text = ovf(['ovf:href="a.vmdk"', 'ovf:href="b.raw"'], items,
                   disks='<Disk ovf:diskId="new" ovf:capacity="${mb}"'
                         ' ovf:capacityAllocationUnits="byte * 2^20"/>',
                   system='<ProductSection><Property ovf:key="mb" ovf:value="5"/></ProductSection>')
        r = self.imports(write("vm.ovf", text), disks=[A, B])
        self.assertEqual([d["size"] for d in r["disks"]], [0, 5 * MIB, 0])
        text = text.replace('ovf:fileRef="f1"', 'ovf:fileRef="f1" ovf:parentRef="d0"')
        self.refuses("parentRef", write("vm.ovf", text))

    def test_ovf_collections(self):
        text = ovf().replace("<VirtualSystem ", "<VirtualSystemCollection><VirtualSystem ")
        text = text.replace("</Envelope>", "</VirtualSystemCollection></Envelope>")
        self.imports(write("vm.ovf", text), disks=[A])
        text = text.replace("</Envelope>", '<VirtualSystem ovf:id="db"/></Envelope>')
        self.refuses("--name: app, db", write("vm.ovf", text))
        self.imports("vm.ovf", "--name", "app", disks=[A])
        write("second.ovf", text)
        self.refuses("several descriptions", ".")

    def test_libvirt_formats_and_backing_store(self):
        base = os.path.abspath("../base.qcow2")
        expected = overlay("top.img", base, "qcow2", image(base, A, "qcow2"))
        text = ("<domain><devices><disk><driver type='%s'/><source file='%s'/>%s</disk></devices>"
                "</domain>")
        top = os.path.abspath("top.img")
        store = f"<backingStore><source file='{base}'/></backingStore>"
        self.imports(write("vm.xml", text % ("qcow2", top, store)), "--allow", base,
                     disks=[expected])
        self.refuses("needs another file", write("vm.xml", text % ("qcow2", top, "")))
        with open(top, "rb") as raw:
            self.imports(write("vm.xml", text % ("raw", top, "")), disks=[raw.read()])

    def test_backup_keeps_its_virtio_disks(self):
        expected = overlay("2.qcow2", "1.qcow2", "qcow2", image("1.qcow2", A, "qcow2"))
        items = ("<System><VirtualSystemType>vmx-10</VirtualSystemType></System>"
                 + item(3, ElementName="processors", VirtualQuantity=1)
                 + item(6, InstanceID=3, ResourceSubType="lsilogic")
                 + item(17, Parent=3, HostResource="ovf:/disk/d0"))
        r = self.imports(write("vm.ovf", ovf(['ovf:href="2.qcow2"'], items)), disks=[expected])
        self.assertNotIn("policy", r)


main()

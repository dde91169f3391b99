# SPDX-License-Identifier: GPL-2.0-or-later
"""One small VM in each source format, with two disks (a.raw, b.raw) and one NIC on "Office".

A function returns the argument of `vm import`. Its parameters are fragments in the format's own
syntax: for the VM, for the second disk and for the NIC.
"""
import base64
import struct

from harness import item, ovf, write

MAC = "00:50:56:01:02:03"
BIOS = "_ac6b8dc1-3257-4a70-b1b2-a9c9215659ad_"


def vmx(vm="", disk="", nic="", os="rhel8-64", bus="scsi"):
    lines = ["memSize = 2048", "numvcpus = 4", f"guestOS = {os}", "scsi0.virtualDev = pvscsi",
             f"{bus}0:0.present = TRUE", f"{bus}0:0.fileName = a.raw",
             f"{bus}1:0.present = TRUE", f"{bus}1:0.fileName = b.raw",
             "ethernet0.present = TRUE", f"ethernet0.address = {MAC}",
             "ethernet0.networkName = Office", "ethernet0.virtualDev = vmxnet3", vm,
             disk and f"{bus}1:0.{disk}", nic and f"ethernet0.{nic}"]
    return write("vm.vmx", "\n".join(lines))


def config(key, value, element="Config"):
    return f'<vmw:{element} vmw:key="{key}" vmw:value="{value}"/>'


def vmware_ovf(vm="", disk="", nic="", os="rhel8_64Guest", bus=(6, "VirtualSCSI"), system="",
               model="VmxNet3", capacity="", cpu=()):
    def ending(text, more):
        return text.replace("</Item>", more + "</Item>")

    items = (item(3, InstanceID=1, VirtualQuantity=4, **dict(cpu))
             + item(4, InstanceID=2, VirtualQuantity=2048)
             + item(bus[0], InstanceID=3, Address=0, ResourceSubType=bus[1])
             + item(17, InstanceID=4, Parent=3, AddressOnParent=0, HostResource="ovf:/disk/d0")
             + ending(item(17, InstanceID=5, Parent=3, AddressOnParent=1,
                           HostResource="ovf:/disk/d1"), disk)
             + ending(item(10, InstanceID=6, Address=MAC, Connection="Office",
                           ResourceSubType=model), nic) + vm)
    text = ovf(['ovf:href="a.raw"', 'ovf:href="b.raw"'], items,
               system=f'<OperatingSystemSection vmw:osType="{os}"/>{system}')
    return write("vm.ovf", text.replace('ovf:fileRef="f1"', f'ovf:fileRef="f1" {capacity}'))


def vbox_machine(vm="", disk="", nic="", os="RedHat_64", bus="LsiLogic", machine=""):
    return f"""<Machine name="vm" OSType="{os}" {machine}><MediaRegistry><HardDisks>
<HardDisk uuid="1" location="a.raw"/><HardDisk uuid="2" location="b.raw" {disk}/></HardDisks>
</MediaRegistry><Hardware><Memory RAMSize="2048"/>{vm}<Network>
<Adapter slot="0" enabled="true" MACAddress="{MAC.replace(':', '')}" {nic}>
<DisabledModes><InternalNetwork name="other"/></DisabledModes><InternalNetwork name="Office"/>
</Adapter></Network><StorageControllers><StorageController type="{bus}">
<AttachedDevice type="HardDisk" port="0"><Image uuid="1"/></AttachedDevice>
<AttachedDevice type="HardDisk" port="1"><Image uuid="2"/></AttachedDevice>
</StorageController></StorageControllers></Hardware></Machine>"""


def vbox(**parts):
    return write("vm.vbox", f"<VirtualBox>{vbox_machine(**parts)}</VirtualBox>")


def vbox_ovf(**parts):
    return vmware_ovf(os="", bus=(6, "lsilogic"), model="E1000", system=vbox_machine(**parts))


def proxmox(vm="", disk="", nic="", os="l26", bus="scsi", model="e1000"):
    return write("100.conf", f"memory: 2048\ncores: 4\nostype: {os}\n{bus}0: one:a.raw\n"
                             f"{bus}1: two:b.raw,{disk}\nnet0: {model}={MAC},bridge=Office,{nic}\n"
                             f"{vm}\n")


def libvirt(vm="", disk="", nic="", os="http://redhat.com/rhel/8.0", bus="scsi", devices="",
            model="e1000"):
    return write("vm.xml", f"""<domain><name>vm</name><memory unit="MiB">2048</memory>{vm}
<vcpu>4</vcpu><metadata><libosinfo><os id="{os}"/></libosinfo></metadata><devices>
<disk><source file="a.raw"/><target dev="sda" bus="{bus}"/></disk>
<disk><source file="b.raw"/><target dev="sdb" bus="{bus}"/>{disk}</disk>
<interface><mac address="{MAC}"/><source network="Office"/><model type="{model}"/>{nic}</interface>
{devices}</devices></domain>""")


def hyperv_tree(vm=(), disk=(), nic=()):
    """The parameters are dictionaries whose keys are paths."""
    values = {"properties/subtype": 0, "settings/memory/bank/size": 2048,
              "settings/processors/count": 4,
              "_1_/controller0/drive0/pathname": "D:\\VMs\\a.vhdx",
              "_1_/controller0/drive1/pathname": "D:\\VMs\\b.vhdx",
              "_2_/MacAddress": MAC.replace(":", "-"), "_2_/IsConnected": True,
              "_2_/Connection/AltSwitchName": "Office", **dict(vm),
              **{f"_1_/controller0/drive1/{key}": value for key, value in dict(disk).items()},
              **{f"_2_/{key}": value for key, value in dict(nic).items()}}
    tree = {}
    for path, value in values.items():
        *parents, name = path.split("/")
        node = tree
        for parent in parents:
            node = node.setdefault(parent, {})
        node[name] = value
    return {"configuration": tree}


def vmcx_entries_add(table, tree, parent=0):
    for name, value in tree.items():
        at, kind = len(table), {dict: 9, int: 3, bool: 8, str: 6, bytes: 7}[type(value)]
        if kind in (6, 7):
            data = value.encode("utf-16-le") if kind == 6 else value
            data = struct.pack("<I", len(data)) + data
        else:
            data = struct.pack("<Q", 0 if kind == 9 else value)
        body = name.encode() + b"\0" + data
        table += struct.pack("<HIHI8xB", kind, 21 + len(body), parent > 0, parent, len(name) + 1)
        table += body
        if kind == 9:
            vmcx_entries_add(table, value, at)


def vmcx_bytes(tree):
    """Built from the format's description, not by Hyper-V."""
    table = bytearray(struct.pack("<HHH4x", 2, 1, 1))
    vmcx_entries_add(table, tree)
    pages = (struct.pack("<I4xHI12xQ", 0x01282014, 1, 0x400, 0x3000), b"",
             struct.pack("<IIB4xQIB", 0x01110001, 1, 2, 0x4000, 0x1000, 1), b"", table)
    return b"".join(page.ljust(0x1000, b"\0") for page in pages)


def hyperv_elements(tree):
    text = ""
    for name, value in tree.items():
        if isinstance(value, dict):
            text += f"<{name}>\n{hyperv_elements(value)}</{name}>\n"
            continue
        kind = {int: "integer", bool: "bool", str: "string", bytes: "bytes"}[type(value)]
        shown = base64.encodebytes(value).decode() if kind == "bytes" else value
        text += f'<{name} type="{kind}">{shown}</{name}>\n'
    return text


def vmcx(**parts):
    write("new/Virtual Machines/A.vmcx", vmcx_bytes(hyperv_tree(**parts)))
    return "new"


def hyperv_xml(**parts):
    write("old/Virtual Machines/A.XML", '<?xml version="1.0" encoding="UTF-16"?>\n'
          + hyperv_elements(hyperv_tree(**parts)), "utf-16")
    return "old"

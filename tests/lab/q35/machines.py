#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""machines.py CASE MACHINE DIRECTORY: prints the commands that run the survey guest on a node.

MACHINE is q35 or a machine type of the vmm. Both get the same hardware, at the same PCI addresses.
The commands run in an empty directory, and leave serial.log and vmm.pid there.
"""
import json
import os
import shlex
import sys
from typing import NamedTuple

OVMF, SEABIOS = "/usr/share/OVMF/OVMF_", "/usr/share/seabios/"
UUID, GENERATION_ID = "00112233-4455-6677-8899-aabbccddeeff", "0f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0"
MACS = "52:54:00:00:00:01", "52:54:00:00:00:02"
BUSES = "sata", "nvme", "virtio", "scsi"
MEMORY_MIB = 4096  # some of it above 4 GiB; the guest touches little
ENLIGHTENMENTS = ("relaxed vapic time vpindex runtime synic stimer stimer-direct frequencies "
                  "tlbflush ipi xmm-input")


class Case(NamedTuple):
    uefi: bool = False  # with a TPM and Hyper-V's enlightenments
    secure: bool = False  # Secure Boot, with system management mode
    cpus: int = 1
    possible_cpus: int = 1
    nodes: int = 1  # and sockets
    threads: int = 1
    addable_mib: int = 0  # without it, a balloon


CASES = {
    # Three cores a socket leave gaps in the APIC ids; the seventh vCPU is in the second socket.
    "bios": Case(cpus=7, possible_cpus=12, nodes=2, threads=2, addable_mib=1024),
    "uefi": Case(uefi=True),
    "secure": Case(uefi=True, secure=True),
}


def vmm(case, machine, top):
    config = {
        "name": "t", "generation": 1, "uid": 64078, "machine": machine, "run_dir": f"{top}/run",
        "memory_mib": MEMORY_MIB, "lent_mib": MEMORY_MIB - 256, "addable_mib": case.addable_mib,
        "cpus": case.possible_cpus, "absent_cpus": case.possible_cpus - case.cpus,
        "numa": case.nodes, "threads": case.threads, "enlightenments": case.uefi,
        "bios_uuid": UUID, "generation_id": GENERATION_ID, "manufacturer": "Maker",
        "product": "Product", "serial_number": "Serial", "asset_tag": "Tag",
        "slots": True, "cd_drives": 1, "boot_order": [{"disk": 0}], "display": True,
        "agent": True, "panic": True, "watchdog": True, "balloon": not case.addable_mib,
        "disks": [{"file": f"{top}/run/{bus}", "bus": bus, "serial": bus} for bus in BUSES],
        "nets": [{"tap": f"q35t{i}", "bridge": "q35net", "mac": mac, "e1000e": i == 0,
                  "offload": True}
                 for i, mac in enumerate(MACS)],
    }
    if case.uefi:
        config |= {"firmware": OVMF + "CODE_4M.fd", "vars": OVMF + "VARS_4M.fd", "tpm": True}
        config["disks"].append({"file": f"{top}/run/nvram", "nvram": True})
    else:
        config |= {"firmware": SEABIOS + "bios-256k.bin",
                   "video_rom": SEABIOS + "vgabios-stdvga.bin"}
    if case.secure:
        config |= {"secure_boot": f"{top}/keys", "smm_firmware": OVMF + "CODE_4M.secboot.fd"}
    return ["truncate -s 8M nvram", f"echo {shlex.quote(json.dumps(config))} > config",
            f"{top}/vmm --config config --foreground"]


def qemu_processors(case):
    model = "host,topoext=on,pmu=off,host-phys-bits-limit=46,svm=off"
    if case.uefi:
        model += ",kvm=off" + "".join(f",hv-{name}" for name in ENLIGHTENMENTS.split())
    yield (f"-cpu {model} -smp {case.cpus},maxcpus={case.possible_cpus},sockets={case.nodes},"
           f"threads={case.threads}")
    addable = f",slots=64,maxmem={MEMORY_MIB + case.addable_mib}M" if case.addable_mib else ""
    yield f"-m {MEMORY_MIB}M{addable}"
    for node in range(case.nodes):
        yield f"-object memory-backend-ram,id=m{node},size={MEMORY_MIB // case.nodes}M,reserve=off"
        yield (f"-numa node,memdev=m{node} -numa cpu,node-id={node},socket-id={node}"
               if case.nodes > 1 else "-M memory-backend=m0")


def qemu_firmware(case):
    if not case.uefi:
        yield f"-bios {SEABIOS}bios-256k.bin"
        return
    code = "CODE_4M.secboot.fd" if case.secure else "CODE_4M.fd"
    yield f"-drive if=pflash,format=raw,readonly=on,file={OVMF}{code}"
    yield "-drive if=pflash,format=raw,file=nvram"
    yield "-chardev socket,id=tpm,path=tpm -tpmdev emulator,id=tpm,chardev=tpm"
    yield "-device tpm-crb,tpmdev=tpm"
    if case.secure:
        yield "-global driver=cfi.pflash01,property=secure,value=on"


def qemu_devices(case):
    modern = "disable-legacy=on"
    root = [f"virtio-serial-pci,id=console,{modern}", f"virtio-rng-pci,{modern}",
            f"virtio-serial-pci,id=agent,{modern}",
            *([] if case.addable_mib else [f"virtio-balloon-pci,free-page-reporting=on,{modern}"]),
            "pvpanic-pci", "i6300esb", "VGA", "qemu-xhci"]
    yield from (f"{device},addr={slot:x}" for slot, device in enumerate(root, 1))
    yield from (f"pci-bridge,id=b{i},chassis_nr={i + 1},shpc=off,addr={24 + i:x},io-reserve=4K,"
                "mem-reserve=16M,pref32-reserve=2M" for i in range(3))
    yield from ["virtconsole,bus=console.0", "virtserialport,bus=agent.0", "usb-tablet",
                f"vmgenid,guid={GENERATION_ID}", "ich9-ahci,id=cd,addr=1b", "ide-cd,bus=cd.0",
                "ich9-ahci,id=sata,bus=b0,addr=0", "ide-hd,bus=sata.0,drive=sata,bootindex=0",
                "nvme,bus=b0,addr=1,drive=nvme,serial=nvme",
                f"virtio-blk-pci,bus=b0,addr=2,drive=virtio,num-queues=1,{modern}",
                f"virtio-scsi-pci,bus=b0,addr=3,num_queues=1,{modern}", "scsi-hd,drive=scsi",
                f"e1000e,addr=9,mac={MACS[0]},netdev=n0,romfile=",
                f"virtio-net-pci,addr=a,mac={MACS[1]},netdev=n1,romfile=,{modern}"]


def qemu(case, top):
    options = [
        "qemu-system-x86_64 -accel kvm -nodefaults -display none -serial file:serial.log",
        f"-M q35,sata=off,smbus=off,vmport=off,smm={'on' if case.secure else 'off'}",
        "-global ICH9-LPC.disable_s3=1 -global ICH9-LPC.disable_s4=1",  # as libvirt's tools do
        f"-pidfile vmm.pid -uuid {UUID}",
        *(f"-smbios type={n},manufacturer=Maker,product=Product,serial=Serial" for n in (1, 2)),
        "-smbios type=3,manufacturer=Maker,serial=Serial,asset=Tag",
        *qemu_processors(case), *qemu_firmware(case),
        *(f"-drive if=none,format=raw,id={bus},file={bus},discard=unmap" for bus in BUSES),
        *(f"-netdev tap,id=n{i},script=no,downscript=no" for i in range(len(MACS))),
        *(f"-device {device}" for device in qemu_devices(case)),
    ]
    before = [f"cp {f'{top}/keys' if case.secure else OVMF + 'VARS_4M.fd'} nvram",
              "swtpm socket --tpm2 --tpmstate dir=$PWD --ctrl type=unixio,path=$PWD/tpm "
              "--terminate --daemon"]
    return [*(before if case.uefi else []), " ".join(options)]


def main(name, machine, top):
    case = CASES[name]
    print(f"cp {os.path.join(top, 'efi' if case.uefi else 'bios')} {BUSES[0]}")
    print("truncate -s 1M", *BUSES[1:])
    print(*(qemu(case, top) if machine == "q35" else vmm(case, machine, top)), sep="\n")


if __name__ == "__main__":
    main(*sys.argv[1:])

# SPDX-License-Identifier: GPL-2.0-or-later
"""The same guest under our vmm and under QEMU, on one node."""
import contextlib
import json
import os
import struct
import tempfile

from benchlab import SOURCE, StoryError
from story.tools import run, wait
from versus.profiler import Profile

BUILD = os.environ.get("BUILD_DIR") or os.path.join(SOURCE, "build")
LAB = os.path.join(SOURCE, "tests/lab")
ROOT = os.path.join(os.environ.get("LAB_CACHE") or os.path.join(BUILD, "lab"), "root")
BRIDGE = "hfbench0"
HOST = "10.98.0.1"
PEERS = ("vmm", "qemu")
BIOS, UEFI, VARS = "/usr/share/seabios/bios-256k.bin", "/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd"
VIDEO_BIOS = "/usr/share/seabios/vgabios-stdvga.bin"


def read(path):
    with open(path, "rb") as f:
        return f.read()


class Guest:
    """One machine.  Each process that runs it has a folder and a tap of its own: process() describes the next one.

    boot: "direct", "bios" or "uefi"; these two boot the first disk.
    clocks: our vmm's lease depends on so many. With 2, as on a virtual node, it transmits by itself.
    inbox: the NIC is an e1000e, the second disk SATA and the third NVMe.
    """

    def __init__(self, bench, which, cpus=1, memory=256, boot="direct", disks=(), net=True, clocks=0, inbox=False):
        number = bench.guests = bench.guests + 1
        self.bench, self.which, self.cpus, self.memory, self.boot, self.net = bench, which, cpus, memory, boot, net
        self.address, self.mac = f"10.98.0.{number + 1}", f"52:54:00:98:00:{number:02x}"
        self.append = "console=ttyS0 quiet " + (f"hf.ip={self.address}/24 hf.ram_mib=1 hf.interval_ms=1000" if net else "hf.idle=1")
        self.disks = ([] if boot in ("bios", "uefi") else [f"{bench.dir}/disk{number}"]) + list(disks)
        self.dir = self.tap = None
        self.as_created = False  # the machine and the devices that `vm create` gives; with firmware, also a display
        self.generation, self.clocks, self.inbox = 0, clocks, inbox
        bench.sh(f"truncate -s 16M {bench.dir}/disk{number}")

    def process(self):
        """The command that starts it in self.dir."""
        number = self.bench.processes = self.bench.processes + 1
        self.dir, self.tap = f"{self.bench.dir}/{self.which}{number}", f"hfb{number}"
        self.generation += 1
        self.bench.sh(f"mkdir -p -m 700 {self.dir}/run" +
                      (f" && cp {self.bench.dir}/vars {self.dir}/vars && truncate -s 1M {self.dir}/nvram" if self.boot == "uefi" else ""))
        return self.vmm() if self.which == "vmm" else self.qemu()

    def vmm(self):
        d = self.bench.dir
        boot = {"bios": {"firmware": f"{d}/bios"}, "uefi": {"firmware": f"{d}/uefi", "vars": f"{d}/vars"}}.get(
            self.boot, {"kernel": f"{d}/vmlinuz", "initrd": f"{d}/initrd", "append": self.append})
        config = {"name": "bench", "uuid": "00000000-0000-4000-8000-0000000000be", "generation": self.generation,
                  "memory_mib": self.memory, "cpus": self.cpus, "uid": 64098, **boot,
                  "disks": [{"file": disk} for disk in self.disks] + [{"file": f"{self.dir}/nvram", "nvram": True}] * (self.boot == "uefi"),
                  "nets": [{"tap": self.tap, "bridge": BRIDGE, "mac": self.mac, "offload": True, "queues": min(self.cpus, 4)}] * self.net,
                  "run_dir": f"{self.dir}/run"}
        if self.as_created:
            config.update(machine="direct-6" if "kernel" in boot else "pc-6", slots=True, cd_drives=2, generation_id=config["uuid"],
                          agent=True, panic=True, watchdog=True)
            if "firmware" in boot:
                config.update(display=True, boot_order=[{"disk": 0}], **{"video_rom": f"{d}/video"} if self.boot == "bios" else {})
        if self.clocks:
            config["lease"] = f"{self.dir}/lease"
            self.bench.lab.put(self.bench.node, config["lease"], struct.pack("8s4Q4056x", b"HFLEASE1", 1 << 40, 0, 0, self.clocks - 1 << 40))
        if self.inbox:
            config["disks"][1]["bus"], config["disks"][2]["bus"], config["nets"][0]["e1000e"] = "sata", "nvme", True
        self.bench.lab.put(self.bench.node, f"{self.dir}/config.json", json.dumps(config).encode())
        return f"{d}/vmm --foreground --config {self.dir}/config.json"

    def qemu(self):
        d, queues = self.bench.dir, min(self.cpus, 4)
        boot = {"bios": f"-bios {d}/bios",
                "uefi": f"-drive if=pflash,format=raw,readonly=on,file={d}/uefi -drive if=pflash,format=raw,file=vars"}.get(
            self.boot, f"-kernel {d}/vmlinuz -initrd {d}/initrd -append '{self.append}'")
        words = ["qemu-system-x86_64 -M q35 -accel kvm -cpu host -nodefaults -no-user-config -display none",
                 f"-smp {self.cpus} -m {self.memory} {boot} -serial file:run/serial.log -qmp unix:run/qmp,server=on,wait=off"]
        # With this serial number the test guest does not probe the vmm's generation port, which faults under QEMU on emulated SVM.
        for i, disk in enumerate(self.disks):
            device = ("ide-hd", "nvme")[i - 1] if self.inbox and i else "virtio-blk-pci"
            words.append(f"-drive if=none,id=d{i},file={disk},format={disk.rsplit('.')[-1] if disk.endswith(('.vhdx', '.qcow2')) else 'raw'},cache=none,aio=native"
                         f" -device {device},drive=d{i},serial=gen-1{',bootindex=0' * (self.as_created and self.boot != 'direct' and not i)}")
        if self.as_created:  # the same devices, but without our bridges for hot-plug
            devices = ["virtio-serial-pci", "virtconsole", "virtio-rng-pci", "virtio-serial-pci", "virtserialport", "pvpanic-pci", "i6300esb",
                       "vmgenid", "ide-cd,bus=ide.0", "ide-cd,bus=ide.1"]
            if self.boot != "direct":
                devices += ["VGA", "qemu-xhci", "usb-tablet"]
                words.append("-vnc unix:run/vnc")
            words += [f"-device {device}" for device in devices]
        if self.inbox:
            words.append(f"-netdev tap,id=n,ifname={self.tap},script={d}/tap-up,downscript=no -device e1000e,netdev=n,mac={self.mac},romfile=")
        elif self.net:
            words.append(f"-netdev tap,id=n,ifname={self.tap},script={d}/tap-up,downscript=no,vhost=on,queues={queues} -device"
                         f" virtio-net-pci,netdev=n,mac={self.mac},romfile=,mq={'on' if queues > 1 else 'off'},vectors={2 * queues + 2}")
        return " ".join(words)

    def launch(self, options=""):
        """The shell's line that starts a new process."""
        command = self.process()
        return f"cd {self.dir} && (setsid {command} {options} < /dev/null > out 2>&1 & echo $! > pid)"

    def start(self):
        self.bench.sh(self.launch())
        wait(f"the guest under {self.which}", 600, lambda: self.bench.ok(f"bash -c 'exec 3<> /dev/tcp/{self.address}/7778'"))

    def ask(self, line):
        """One line from the guest's port for work (tests/lab/guest/README.md)."""
        return self.bench.sh(f"bash -c 'exec 3<> /dev/tcp/{self.address}/7778; echo \"{line}\" >&3; read -r said <&3; echo $said'")

    def stop(self):
        if self.dir:
            self.bench.sh(f"kill $(cat {self.dir}/pid); while kill -0 $(cat {self.dir}/pid); do sleep 0.1; done 2> /dev/null", check=False)
        self.dir = None


class Bench:
    """A folder and a bridge with one host on the node, as long as the measurements last."""

    def __init__(self, lab, node, runs, profiled=False):
        self.lab, self.node, self.runs, self.profiled, self.profile = lab, node, runs, profiled, None
        self.dir, self.guests, self.processes, self.running = "/var/lib/holdfast-bench", 0, 0, []
        self.work = None  # a folder on this machine, with the guest's vmlinuz and initrd

    def sh(self, line, seconds=120, check=True):
        return self.lab.shell(self.node, line, seconds=seconds, check=check).out.strip()

    def ok(self, line):
        return self.lab.shell(self.node, line, check=False).code == 0

    def put(self, path, name=None):
        there = f"{self.dir}/{name or os.path.basename(path)}"
        self.lab.put(self.node, there, read(path))
        self.sh(f"chmod 755 {there}")
        return there

    def __enter__(self):
        stamper, vmm = os.path.join(BUILD, "tests/lab/guest/stamper"), os.path.join(BUILD, "vmm/vmm")
        for program in (stamper, vmm):
            if not os.path.exists(program):
                raise StoryError(f"{program} is not there: run make in {BUILD}")
        self.__exit__()
        self.sh(f"mkdir -p -m 711 {self.dir} && cp /lab-boot/vmlinuz-guest {self.dir}/vmlinuz")
        self.work = tempfile.TemporaryDirectory()
        run([os.path.join(LAB, "guest/mkguest"), "--root", ROOT, "--stamper", stamper, "--out", self.work.name])
        for path in (os.path.join(self.work.name, "initrd"), vmm, os.path.join(LAB, "vmm/flow")):
            self.put(path)
        self.sh(f"printf '#!/bin/sh\\nip link set $1 master {BRIDGE} up\\n' > {self.dir}/tap-up && chmod 755 {self.dir}/tap-up &&"
                f" ip link add {BRIDGE} type bridge && ip link set {BRIDGE} up &&"
                " ip link add hfbench1 type veth peer name hfbench2 && ip link set hfbench2 master hfbench0 up &&"
                f" ip addr add {HOST}/24 dev hfbench1 && ip link set hfbench1 up")
        self.profile = Profile(self) if self.profiled else None
        return self

    def __exit__(self, *_):
        for guest in self.running:
            guest.stop()
        self.running = []
        if self.work:
            self.work.cleanup()
        self.sh(f"ip link del hfbench1; ip link del {BRIDGE}; rm -rf {self.dir}", check=False)

    def guest(self, which, **machine):
        """Not started yet."""
        self.running.append(Guest(self, which, **machine))
        return self.running[-1]

    def started(self, **machine):
        """{peer: its guest, which answers}; a value of `machine` may be a function of the peer's name."""
        guests = {which: self.guest(which, **{k: v(which) if callable(v) else v for k, v in machine.items()}) for which in PEERS}
        for guest in guests.values():
            guest.start()
        return guests

    def rows(self, measure, *kinds):
        """measure(peer) returns one value for each of kinds, (what, unit, more is better, goal).  The peers take turns, runs + 1 times;
        the first turn does not count."""
        rows = [{"what": what, "unit": unit, "more": more, "goal": goal, "vmm": [], "qemu": []} for what, unit, more, goal in kinds]
        for i in range(self.runs + 1):
            for which in PEERS if i % 2 else reversed(PEERS):
                with self.profile.of(f"{which}: {kinds[0][0]}") if self.profile and i == self.runs else contextlib.nullcontext():
                    values = measure(which)
                for row, value in zip(rows, values):
                    row[which] += [float(value)] * (i > 0)
        return rows

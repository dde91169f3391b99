# SPDX-License-Identifier: GPL-2.0-or-later
"""Tiny stampers that boot through firmware. The stamps are on the first disk."""

import os
import struct
import tempfile
import time
from pathlib import Path

from .story import DISK_MIB, SWITCH, VMS, VOLUME
from .tools import SOURCE, claim, run

TINY = "drill/drill-guest"
TOOLS = os.path.join(SOURCE, "tests/lab/guest")
VMS.update(bios="10.77.3.111", uefi="10.77.3.112", pxe="10.77.3.113", tpm="10.77.3.114")

# These run in the lab's network namespace, and end with it.
BOOT_SERVER = """
: > leases
cat > udhcpd.conf << END
interface br-vm
lease_file $PWD/leases
pidfile $PWD/pid
start 10.77.3.200
end 10.77.3.210
option subnet 255.255.255.0
boot_file http://10.77.3.1/script
END
"$0" udhcpd udhcpd.conf > /dev/null 2>&1
"$0" httpd -p 10.77.3.1:80 > /dev/null 2>&1
"""

# TPM 2.0, parts 2 and 3
NV_DEFINE, NV_WRITE, NV_READ, PCR_READ = 0x12A, 0x137, 0x14E, 0x17E
OWNER, INDEX, SHA256, OWNER_READS_AND_WRITES = 0x40000001, 0x01000001, 0xB, 0x20002
EMPTY_PASSWORD = struct.pack(">IIHBH", 9, 0x40000009, 0, 0, 0)


class Bios:
    name = "bios"
    machine = ("--memory", "64M")
    min_timer_us = 200_000  # at 18 ticks a second, a starved node does little else

    def __init__(self, story):
        self.story = story
        self.kernel = Path(story.build, TINY)
        self.options = f"hf.ip={VMS[self.name]}/24 hf.interval_ms={story.stamp_ms} hf.deaf=1"

    def outside(self, script, *arguments, **how):
        enter = ["ip", "netns", "exec", self.story.lab.netns()]
        return run([*enter, "bash", "-ec", script, *arguments], **how).out

    def ask(self, line, answers=1):
        client = f'exec 3<> /dev/tcp/$0/7777; echo "$1" >&3; exec head -n {answers} <&3'
        return self.outside(client, VMS[self.name], line).strip()

    def boot_prepare(self, node):
        """The setting is the node's, so a BIOS must not be prepared while OVMF boots there."""
        setting = "/sys/module/kvm/parameters/min_timer_period_us"
        self.story.lab.shell(node, f"echo {self.min_timer_us} > {setting}")

    def disk_make(self, work):
        run([f"{TOOLS}/mkdisk", str(self.kernel), "", self.options, f"{work}/boot"])

    def medium_make(self, work):
        """Returns the options with which a VM boots from the medium."""
        self.disk_make(work)
        name, owner = f"{self.name}-boot", self.story.cluster.volume(VOLUME)["owner"]
        self.story.lab.put(owner, self.story.image(name), (work / "boot").read_bytes())
        return ["--disk", f"{VOLUME}/{name}.img", "--boot-order", "disk2"]

    def create(self, node):
        """Starts the VM, too. Returns the directory of its files."""
        work = Path(tempfile.mkdtemp(dir=self.story.lab.instance.dir))
        options = ["--os", "linux", "--cpus", "1", "--net", SWITCH, *self.machine]
        options += ["--disk", f"{VOLUME}/{self.name}.img,size={DISK_MIB}M", *self.medium_make(work)]
        self.story.cluster.ctl(node, "vm", "create", self.name, *options)
        self.boot_prepare(node)
        self.story.cluster.ctl(node, "vm", "start", self.name, "--to", node)
        return work

    def boot_id(self, other_than=None):
        """Waits until the guest works, and identifies its boot."""
        return self.story.follower(self.name).wait_ack(time.time(), boot_not=other_than).boot


class Pxe(Bios):
    name = "pxe"

    def medium_make(self, work):
        (work / "kernel").write_bytes(self.kernel.read_bytes())
        (work / "script").write_text(f"#!ipxe\nchain kernel {self.options}\n", encoding="ascii")
        self.outside(BOOT_SERVER, f"{self.story.lab.instance.cache}/root/bin/busybox", cwd=work)
        return ["--netboot", "on"]


class Uefi(Bios):
    name = "uefi"
    machine = ("--memory", "128M", "--firmware", "uefi")
    min_timer_us = 10_000_000  # docs/testing.md#lab; too slow for iPXE

    def disk_make(self, work):
        cache = self.story.lab.instance.cache
        run([f"{TOOLS}/mkefi", cache, str(self.kernel), self.options], cwd=work)


class Tpm(Uefi):
    """Has Secure Boot, and keeps the measurements of its first boot in its TPM."""

    name = "tpm"
    machine = ("--memory", "128M", "--tpm", "on", "--secure-boot", "on")

    def command(self, code, handles, parameters):
        """Returns the response without its header."""
        body = struct.pack(f">{len(handles)}I", *handles)
        body += (EMPTY_PASSWORD if handles else b"") + parameters
        header = struct.pack(">HII", 0x8002 if handles else 0x8001, 10 + len(body), code)
        response = bytes.fromhex(self.ask(f"tpm {(header + body).hex()}"))
        claim(response[6:10] == bytes(4), f"TPM command {code:#x} has failed: {response.hex()}")
        return response[10:]

    def measurements(self):
        """Half of PCR 0, the firmware, and of PCR 7, the keys. BitLocker seals to them."""
        selections = (struct.pack(">IHBB2x", 1, SHA256, 3, 1 << pcr) for pcr in (0, 7))
        digests = [self.command(PCR_READ, (), selection)[20:] for selection in selections]
        claim(all(len(d) == 32 and any(d) for d in digests), f"nothing was measured: {digests}")
        return b"".join(digest[:16] for digest in digests)

    def create(self, node):
        work, cluster = super().create(node), self.story.cluster
        self.story.lab.put(node, "/root/certificate", (work / "certificate").read_bytes())
        cluster.ctl(node, "vm", "keys", "trust", self.name, "/root/certificate")
        cluster.ctl(node, "vm", "reset", self.name)
        super().boot_id()
        public = struct.pack(">IHIHH", INDEX, SHA256, OWNER_READS_AND_WRITES, 0, 32)
        self.command(NV_DEFINE, (OWNER,), struct.pack(">HH", 0, len(public)) + public)
        self.command(NV_WRITE, (OWNER, INDEX), struct.pack(">H32sH", 32, self.measurements(), 0))
        claim(cluster.ctl(node, "vm", "firmware", "show", self.name)["smm"], "VM tpm has no SMM")
        return work

    def boot_id(self, other_than=None):
        boot = super().boot_id(other_than)
        first = self.command(NV_READ, (OWNER, INDEX), struct.pack(">HH", 32, 0))[6:38]
        now = self.measurements()
        claim(now == first, f"the TPM's measurements were {first.hex()}, and are {now.hex()}")
        claim(self.ask("secure") == "secure 1", "VM tpm has booted without Secure Boot")
        return boot

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Real vmms and tunnels: lent memory, a damaged frame, escalation, and a hopeless pre-copy.
Needs what moves.py needs.

With the directory of a release (tests/compat/build-release): migration from and to its programs.
"""
import os
import pathlib
import re
import socket
import struct
import subprocess
import sys
import time

sys.dont_write_bytecode = True
import moves  # noqa: E402
from lender import Relay  # noqa: E402
from moves import need, wait  # noqa: E402

NEW = moves.BUILD
VGA_BYTES = 1 << 17
DATA, READY, ERROR = 1, 3, 5  # the records of a transfer


def programs(vmm, tunnel):
    moves.VMM, moves.vmmctl.TUNNEL = f"{vmm}/vmm/vmm", f"{tunnel}/vmm/tunnel/vmm-tunnel"


def scribble(vm):
    """Random bytes at the end of each mapping of guest memory, the display's included."""
    maps = pathlib.Path(f"/proc/{vm.proc.pid}/maps").read_text()
    spans = re.findall(r"(\w+)-(\w+) rw-s .*memfd:(?:guest-memory|display)", maps)
    ends = [int(end, 16) for start, end in spans if int(end, 16) - int(start, 16) >= VGA_BYTES]
    with open(f"/proc/{vm.proc.pid}/mem", "wb", buffering=0) as memory:
        for end in ends:
            os.pwrite(memory.fileno(), os.urandom(VGA_BYTES), end - VGA_BYTES)
    return len(ends)


class Lending(moves.Test):
    def commit(self, a, b, **options):
        """Migrates with a comparison of all memory, and gives the source's figures."""
        self.migrate(a, verify=True, **options)
        event = a.control.event("migration-switched", "migration-failed")
        need(event["event"] == "migration-switched", f"switched: {event}")
        b.control.event("migration-ready")
        wait("READY", lambda: a.control.call("status")["migration"]["phase"] == "ready")
        status = a.control.call("status")
        b.control.call("resume", generation=status["generation"] + 1)
        a.control.call("migrate-finish", outcome="committed")
        before = len(b.said)
        wait("the guest continues", lambda: len(b.said) > before + 200)
        need(a.ended() == 0, f"the source has ended: {a.proc.returncode}")
        return status["migration"]

    def modes(self, a):
        for options, allowed, lent in (({"streams": 3, "bandwidth_bps": 10**7}, {}, True),
                                       ({"clear": True, "compress": True}, {"clear": True}, True),
                                       ({"clear": True}, {}, False)):
            b = self.incoming("mode", tunnel=allowed)
            figures = self.commit(a, b, **options)
            need(figures["lent_pages"] == figures["data_pages"] * lent, f"{options}: lent: {lent}")
            a = b
        return a

    def damaged(self, a):
        b = self.incoming("damaged")
        self.fails(a, "", "a damaged frame", port=Relay(self.port, 2, damage=100000).port)
        need(b.ended() == 1 and "wrong authentication tag" in b.text(), "the destination says why")

    def escalation(self, a):
        """No pass meets a target of 0, however fast or slow this machine is."""
        hopeless = {"downtime_ms": 0, "rounds": 99, "throttle": False, "bandwidth_bps": 10**7}
        self.incoming("plain")
        self.migrate(a, **hopeless)
        event = a.control.event("migration-failed")
        need(event["exhausted"] and event["state"] == "running", event["error"])
        b = self.incoming("escalated")
        figures = self.commit(a, b, escalate_ms=600000, **hopeless)
        need(figures["throttle_pct"] > 0, f"throttled, then paused longer: {figures}")

    def precopy(self, a):
        """The stream, or None while the previous transfer is ending."""
        try:
            return self.stream(a, "transfer", generation=a.control.call("status")["generation"],
                               memory_only=True, downtime_ms=1000)[0]
        except moves.Refused as refusal:
            if refusal.code != "EBUSY":
                raise

    def first_pass(self, a, stall_s):
        """Relays a planned failover's first pass, after a stall in its memory. Gives the record
        that ends the pass."""
        b = self.started("site", options=["--incoming"])
        wait("the destination waits", lambda: b.state() == "incoming")
        there, _ = self.stream(b, "receive", peer="n1", disks=False)
        here = wait("the source begins", lambda: self.precopy(a))
        with here, there, here.makefile("rb") as records:
            accepted = False  # the first READY asks about the hardware
            while True:
                kind, _, length, _, _ = struct.unpack("<BBIQQ", records.read(22))
                payload = records.read(length)
                if kind == DATA:
                    if accepted:
                        time.sleep(stall_s)
                        stall_s = 0
                    there.sendall(payload)
                elif kind == READY and not accepted:
                    reply, accepted = there.recv(4096), True
                    here.sendall(struct.pack("<H", len(reply)) + reply)
                else:
                    break
        self.dismiss(b)
        return kind, payload

    def hopeless(self, a):
        """A starved guest writes too little for the refusal, so that may take several attempts."""
        need(self.first_pass(a, 0)[0] == READY, "a fast link finishes the first pass")
        text = wait("a slow link is refused in the first pass",
                    lambda: (end := self.first_pass(a, 10))[0] == ERROR and end[1])
        need(b"even throttled" in text, text)
        a.goes_on("after the refusal")

    def layout(self):
        subprocess.run(["cc", "-c", f"{moves.TOP}/bench/versus/ticker.S", "-o", f"{self.top}/bios"],
                       check=True)
        subprocess.run(["objcopy", "-O", "binary", "-j", ".text", f"{self.top}/bios"], check=True)
        machine = {"kernel": None, "append": None, "firmware": f"{self.top}/bios", "display": True,
                   "machine": "pc-4", "slots": True, "addable_mib": 128}
        a = self.started("layout", **machine)
        wait("the guest has set up its timer", lambda: a.said and a.state() == "running")
        a.control.call("hotplug", cpus=2, added_mib=128)
        need(scribble(a) >= 5, "data in RAM, in added memory and in both parts of the display")
        figures = self.commit(a, self.incoming("layout", added_mib=128, **machine), streams=2)
        need(0 < figures["lent_pages"] <= figures["data_pages"] - 64, "the display is not lent")

    def paged(self):
        """A copy of the memfd would miss the pages that are in the paging file."""
        a = self.started("paged", balloon=True, paged_mib=16, paging_dir=self.top)
        wait("the guest runs", lambda: a.state() == "running")
        ours, theirs = socket.socketpair()
        with ours:
            self.refused("ENOMEM", "the transfer of a paged VM", lambda: a.control.call(
                "transfer", fd=theirs.detach(), generation=a.control.call("status")["generation"]))

    def release(self, old):
        programs(old, old)
        a = self.started("old")
        a.goes_on("in the release's vmm")
        # The source's tunnel; the destination's tunnel and vmm; level 10; whether memory is lent.
        for source, tunnel, vmm, pages, lent in (
                (old, NEW, NEW, False, False), (NEW, old, old, False, False),
                (NEW, NEW, NEW, True, False), (NEW, NEW, NEW, True, True),
                (NEW, NEW, old, True, False)):
            programs(vmm, tunnel)
            b = self.incoming("mixed", tunnel={"pages": pages})
            programs(vmm, source)
            figures = self.commit(a, b, pages=pages, streams=2, compress=True, escalate_ms=1000)
            need(bool(figures.get("lent_pages")) == lent, f"to {vmm}: lent: {lent}")
            a = b
        programs(NEW, NEW)
        b, refusal = self.successor(a, "updated", generation=9)
        need(not refusal, "updated in place")
        b.goes_on("with memory that cannot be sealed")
        need(self.commit(b, self.incoming("last"))["lent_pages"] == 0, "which is not lent")
        moves.check_output("between releases", *(vm.said for vm in self.vms))

    def ciphers(self, old):
        """With a release that lends memory. Only two tunnels that both offer OCB use it."""
        programs(old, old)
        a = self.started("old")
        a.goes_on("in the release's vmm")
        for source, target, cipher in ((old, NEW, ""), (NEW, NEW, " with AES-128-OCB"),
                                       (NEW, old, " with AES-128-GCM")):
            programs(target, target)
            b = self.incoming("mixed", tunnel={"ocb": target == NEW})
            programs(source, source)
            figures = self.commit(a, b, ocb=source == NEW, streams=2, log=a.log)
            need(figures["lent_pages"] > 0, f"from {source} to {target}: lent")
            wait(f"encrypted{cipher}", lambda a=a, said=f", encrypted{cipher}\n": said in a.text())
            a = b
        moves.check_output("between releases", *(vm.said for vm in self.vms))

    def run(self):
        a = self.first()
        if sys.argv[1:]:
            self.dismiss(self.vms.pop())
            lends = os.path.exists(f"{sys.argv[1]}/vmm/migration/loan.c")
            (self.ciphers if lends else self.release)(f"{sys.argv[1]}/build")
            return
        a = self.modes(a)
        self.damaged(a)
        self.hopeless(a)
        self.escalation(a)
        moves.check_output("over all migrations", *(vm.said for vm in self.vms))
        self.paged()
        with moves.Volume(f"{self.top}/slots") as volume:  # a VM with slots needs a csvd
            volume.serve()
            self.layout()


sys.exit(moves.main(Lending))

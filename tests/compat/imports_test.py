#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Imports that a release has begun continue from its records, and finished ones stay finished.

With RECORD_TO=DIR, in a release's build directory, `imports_test.py Record` writes imports.tar.xz:
a mounted source with three VMs, and the volume as the release's `import run` left it.
"""
import json
import os
import re
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "unit/import"))

from harness import MIB, ImportCase, main, run, write  # noqa: E402
from snapshots import DELTAS, GRAIN, Source  # noqa: E402

BASE = bytes(8192) + b"base" * (MIB // 2 - 2048)
CUT = "prlimit", "--core=0", f"--fsize={MIB}"  # kills the copy halfway through a raw disk
DONE = {"name": "done", "uuid": "5a3c2b10-0000-4000-8000-000000000001",
        "disks": [{"volume": "v", "path": "done.img"}]}
# What the guests wrote after each snapshot. A warm pass copies all but the last of these.
SNAPSHOTS = {"done": [{3: 1}],
             "ready": [{3: 1}, {4: 2, 400: 3}],
             "cut": [{5: 4, 500: 5}, {6: 6}]}


def disk_of(vm):
    data = bytearray(BASE)
    for grains in SNAPSHOTS[vm]:
        for number, value in grains.items():
            data[number * GRAIN:(number + 1) * GRAIN] = bytes([value]) * GRAIN
    return bytes(data)


class Imports(ImportCase):
    def cluster(self, *vms):
        self.answer("status", level=10, quorate=True, vms=vms,
                    volumes=[{"name": "v", "state": "active"}])

    def vm_import(self, vm, *options, **more):
        thin = ["--thin"] if vm == "ready" else []
        return self.ctl("vm", "import", f"{vm}/crm.vmx", f"--name={vm}", "--volume=v", *thin,
                        *options, **more)


@unittest.skipUnless("RECORD_TO" in os.environ, "only for tests/compat/record")
class Record(Imports):
    def snapshot(self, vm, source=None):
        os.makedirs(vm, exist_ok=True)
        os.chdir(vm)
        source = source or Source("seSparse", BASE)
        source.snapshot(SNAPSHOTS[vm][source.count])
        os.chdir("..")
        return source

    def test_record(self):
        for name in "importing", "imported":
            (self.volume / ".holdfast" / name).mkdir(parents=True)
        self.cluster()
        sources = {vm: self.snapshot(vm) for vm in SNAPSHOTS}
        for vm in SNAPSHOTS:
            self.assertEqual(self.vm_import(vm, "--warm"), 0, self.said)
        for vm in "ready", "cut":
            self.snapshot(vm, sources[vm])
        self.assertEqual(self.vm_import("ready", "--warm"), 0, self.said)
        self.assertEqual(self.vm_import("cut", "--warm", wrapper=CUT), 1, self.said)
        self.cluster(DONE)
        self.assertEqual(self.vm_import("done"), 0, self.said)
        write(self.top / "top", str(self.top))
        # A record identifies a source's file by its size and its time in nanoseconds.
        run("tar", "--format=pax", "-cJf", f"{os.environ['RECORD_TO']}/imports.tar.xz",
            "-C", self.top, "top", "source", "storage")


class Level10(Imports):
    release = "bc8deb61"

    def setUp(self):
        """The records name the source by its path, which is another in each run."""
        super().setUp()
        run("tar", "-xof", HERE / self.release / "imports.tar.xz", "-C", self.top)
        for record in self.volume.glob(".holdfast/import*/*.json"):
            write(record, record.read_text().replace((self.top / "top").read_text(), str(self.top)))
        self.cluster(DONE)

    def finish(self, vm, path):
        self.assertEqual(self.vm_import(vm), 0, self.said)
        run("qemu-img", "compare", self.volume / path, write("../expected.raw", disk_of(vm)))

    def warm_bytes(self, vm):
        self.assertEqual(self.vm_import(vm, "--warm", "--json"), 0, self.said)
        return int(re.search(r'"bytes": *(\d+)', self.said)[1])

    def test_states_are_listed(self):
        self.assertEqual(self.ctl("import", "list", ".", "--json"), 0, self.said)
        self.assertEqual({vm["name"]: vm["state"] for vm in json.loads(self.said)["vms"]},
                         {"done": "imported", "ready": "ready", "cut": "interrupted"})

    def test_imported_vm_is_skipped(self):
        self.assertEqual(self.ctl("import", "run", ".", "done", "--volume=v"), 0, self.said)
        self.assertEqual(self.said, "VM done skipped: already imported\n")

    def test_warm_copy_is_kept(self):
        self.assertEqual(self.warm_bytes("ready"), 0)
        self.finish("ready", "ready.vhdx")

    def test_interrupted_pass_continues(self):
        self.assertEqual(self.warm_bytes("cut"), len(SNAPSHOTS["cut"][0]) * GRAIN)
        self.finish("cut", "cut.img")

    def test_interrupted_pass_is_undone(self):
        """The source is reverted to its base, so the record's log says what to copy again."""
        os.chdir("cut")
        Source.vmdk_write("top.vmdk", "seSparse", DELTAS["seSparse"]({}),
                          'parentCID=12345678\nparentFileNameHint="seSparse0.vmdk"')
        write("crm.vmx", "memSize = 256\nscsi0:0.present = TRUE\nscsi0:0.fileName = top.vmdk\n")
        os.chdir("..")
        self.assertEqual(self.vm_import("cut"), 0, self.said)
        self.assertTrue((self.volume / "cut.img").read_bytes() == BASE)


if __name__ == "__main__":
    main()

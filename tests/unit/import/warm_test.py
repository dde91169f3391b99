#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`vm import --warm`. WARM_SEEDS=N plays N random histories."""
import fcntl
import json
import os
import random
import re
import struct
import subprocess
from pathlib import Path

from harness import BUILD, HFIMG, MIB, ImportCase, content, main, run, write
from snapshots import DELTAS, EXTENSIONS, GRAIN, Source

CUT = "prlimit", "--core=0", f"--fsize={MIB}"  # kills the helper halfway through a raw disk


class Warm(ImportCase):
    argv = ("crm.vmx",)

    def command(self, *options, **more):
        return self.ctl("vm", "import", *self.argv, "--name=crm", "--volume=v", *options, **more)

    def warm(self):
        """Returns the bytes read."""
        self.assertEqual(self.command("--warm", "--json"), 0, self.said)
        self.assertNotIn("vm-create", self.requests)
        return int(re.search(r'"bytes": *(\d+)', self.said)[1])

    def fails(self, pattern, *options, **more):
        self.assertEqual(self.command(*options, **more), 1, self.said)
        self.assertRegex(self.said, pattern)

    def finish(self, data):
        self.assertEqual(self.command(), 0, self.said)
        disk, = (path for path in self.volume.iterdir() if path.name != ".holdfast")
        self.assertEqual(self.requests["vm-create"]["disks"][0]["path"], disk.name)
        self.assertGreaterEqual(disk.stat().st_blocks * 512, disk.stat().st_size)
        run("qemu-img", "compare", disk, write("../expected.raw", data))
        disk.unlink()

    def prepared(self, kind="seSparse"):
        source = Source(kind)
        source.snapshot({2: 0, 3: 0, 100: 7, 511: 8})
        self.assertEqual(self.warm(), 2 * MIB)
        return source

    def test_only_changes_are_read(self):
        for kind in "seSparse", "vmfsSparse", "qcow2":
            source = self.prepared(kind)
            source.snapshot({100: 9, 101: 9})
            source.snapshot({100: 0, 300: 1})
            self.assertEqual(self.warm(), 5 * GRAIN, kind)
            self.finish(source.data)
            self.argv = "crm.vmx", "--thin"

    def test_hyperv_directory(self):
        source, self.argv = Source("vhdx"), (".",)
        for grains, most in ({3: 0, 9: 1}, 2 * MIB), ({400: 2}, MIB):
            source.snapshot(grains)
            os.unlink("crm.vmx")
            self.assertLessEqual(self.warm(), most)
        self.finish(source.data)

    def test_running_source(self):
        source = self.prepared("qcow2")
        with subprocess.Popen(["qemu-io", source.top], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as guest:
            guest.stdout.read(1)
            self.assertEqual(self.warm(), 0)
            self.fails("in use by a running VM")
        write("crm.vmx.lck", "")
        self.fails("still runs")
        self.fails("still runs", "--force")
        self.env["ASAN_OPTIONS"] = "detect_leaks=0"  # which cannot work under strace
        self.fails("cannot list",
                   wrapper=("strace", "-o/dev/null", "-einject=getdents64:error=EIO"))

    def test_changed_source(self):
        source = self.prepared()
        data = source.data[:MIB] + b"x" + source.data[MIB + 1:]
        write("seSparse0-flat.vmdk", data)
        self.fails("deleted or reverted")
        self.assertEqual(self.warm(), 2 * MIB)
        self.assertIn("copied again", self.said)
        self.finish(data)

    def test_interrupted_pass_of_a_reverted_snapshot(self):
        source = self.prepared()
        source.snapshot({5: 5})
        self.fails("killed", "--warm", wrapper=CUT)
        del source.chain[1:]
        source.snapshot({6: 6})
        self.finish(source.data)

    def test_source_runs_again_after_a_last_pass(self):
        source = self.prepared()
        self.answer("vm-create", ok=False, code="EEXIST", error="refused")
        self.fails("refused")
        (self.mock / "vm-create.json").unlink()
        source.chain.pop()
        source.count -= 1
        source.snapshot({2: 1, 200: 2})
        self.assertEqual(self.warm(), 4 * GRAIN)
        self.finish(source.data)

    def test_several_disks(self):
        sources = [Source(kind, content(kind)) for kind in ("vmdk", "vpc", "qed")]
        for grains, most in ({3: 0, 9: 1}, 6 * MIB), ({400: 2}, 2 * MIB):
            for source in sources:
                source.snapshot(grains)
            write("crm.vmx", "".join(f"scsi0:{i}.present = TRUE\nscsi0:{i}.fileName = {s.top}\n"
                                     for i, s in enumerate(sources)))
            self.assertLessEqual(self.warm(), most)
        self.assertEqual(self.command(), 0, self.said)
        for disk, source in zip(self.requests["vm-create"]["disks"], sources, strict=True):
            self.assertTrue((self.volume / disk["path"]).read_bytes() == source.data, source.kind)

    def test_large_sectors(self):
        gpt = bytes(4096) + b"EFI PART".ljust(72, b"\0") + struct.pack("<QII", 2, 4, 128)
        source = Source("seSparse", gpt.ljust(16384, b"\0") + content(1)[16384:])
        source.snapshot({9: 0, 511: 1})
        for self.argv in ("crm.vmx",), ("crm.vmx", "--thin"):
            self.warm()
            self.assertEqual(self.command(), 0, self.said)
            disk = (self.volume / "crm.vhdx").rename("../crm.vhdx")
            self.assertIn(b"sectors of 4096", subprocess.check_output([HFIMG, "info", disk]))
            run(HFIMG, "convert", "--force", disk, "../back.raw")
            self.assertTrue(Path("../back.raw").read_bytes() == source.data)

    def test_full_volume(self):
        if subprocess.run(["mount", "-t", "tmpfs", "-osize=5M", "full", self.volume]).returncode:
            self.skipTest("cannot mount a tmpfs")
        self.addCleanup(run, "umount", self.volume)
        source, self.argv = Source("seSparse", bytes(2 * MIB)), ("crm.vmx", "--thin")
        source.snapshot({7: 7})
        self.warm()
        self.fails("No space left")
        run("mount", "-oremount,size=16M", self.volume)
        self.finish(source.data)

    def test_terabytes_cost_only_their_data(self):
        """QEMU judges the deltas and the copy, at the changed grains."""
        self.argv = "top.vmdk", "--thin"
        for kind, sectors in ("vmfsSparse", 2**32 - 4096), ("seSparse", 2**33):
            grains = {sectors // 8 - 1: 1, 2**24: 2, 2**24 - 1: 3, 5: 4}
            Source.vmdk_write("base.vmdk", "vmfs", b"", "parentCID=ffffffff", sectors)
            os.truncate("base-flat.vmdk", 512 * sectors)
            Source.vmdk_write("top.vmdk", kind, DELTAS[kind](grains, sectors),
                              'parentCID=12345678\nparentFileNameHint="base.vmdk"', sectors)
            self.assertEqual(self.warm(), 0)
            self.assertEqual(self.command(), 0, self.said)
            for file in "top.vmdk", (self.volume / "crm.vhdx").rename("../crm.vhdx"):
                run("qemu-io", "-r", file,
                    *(f"-cread -P {value} {n * GRAIN} 4k" for n, value in grains.items()))

    def test_damaged_deltas(self):
        source, file = self.prepared(), Path("seSparse1-delta.vmdk")
        good = file.read_bytes()
        for at, cause in (40, "unknown variant"), (536, "open journal"), (1543, "unknown state"):
            write(file, good[:at] + b"\x70" + good[at + 1:])
            self.fails(cause)
        write(file, good[:-512])
        self.fails("truncated")
        write(file, good)
        self.assertEqual(self.command("--warm", "--plan", "--json"), 0, self.said)
        disk, = json.loads(self.said)["disks"]
        self.assertEqual((disk["change_bytes"], disk["needed_bytes"]), (len(good), 0))
        self.finish(source.data)

    def helper(self, *arguments, **disk):
        return subprocess.run([BUILD / "clusterd/import/vm-disk-copy", "raw", "copy", "2M",
                               *arguments], input=json.dumps({"size": 2 * MIB, **disk}), text=True,
                              stdout=subprocess.PIPE).stdout

    def test_file_that_cannot_be_checked(self):
        write("copy", "")
        self.assertIn("cannot check gone", self.helper(
            "last", write("record", ""), path=write("a", content(1)), format="raw",
            other_files=["gone"]))

    def test_patch(self):
        write("copy", b"x" * 2 * MIB)
        run("qemu-img", "create", "-fqcow2", "patch", "2M")
        run("qemu-io", "-tunsafe", "patch", "-cwrite -z 0 512k", "-cwrite -P 1 1M 1M")
        self.assertNotIn("error", self.helper("patch", path="patch", format="qcow2"))
        self.assertTrue(Path("copy").read_bytes() == bytes(MIB // 2).ljust(MIB, b"x") + b"\1" * MIB)

    def test_first_pass_resumes(self):
        data, self.argv = b"data" * (66 * MIB), ("top.qcow2", "--thin")
        run("qemu-img", "create", "-fqcow2", "-b", write("base.raw", data), "-Fraw", "top.qcow2")
        self.fails("killed", "--warm", wrapper=(*CUT[:2], f"--fsize={264 * MIB}"))
        self.assertEqual(self.warm(), 8 * MIB)
        self.finish(data)

    def test_crash_before_the_vm_is_created(self):
        source = self.prepared()
        self.answer("vm-create", ok=False, code="EEXIST", error="refused")
        self.fails("refused")
        disk = (self.volume / "crm.img.warm").rename(self.volume / "crm.img")
        self.answer("vm-create", ok=True)
        self.fails("was interrupted")
        disk.rename(re.search(r"rename the file to (\S+)", self.said)[1])
        self.finish(source.data)

    def test_refusals_keep_the_copy(self):
        source = self.prepared()
        self.fails("other options", "--thin")
        with (self.volume / "crm.img.warm-record").open() as record:
            fcntl.flock(record, fcntl.LOCK_EX)
            self.fails("another pass")
        self.answer("vm-create", ok=False, code="EEXIST", error="refused")
        self.fails("refused")
        self.assertTrue((self.volume / "crm.img.warm").read_bytes() == source.data)
        write(self.volume / "crm.img.warm-record", bytes(40))
        self.fails("damaged")
        self.answer("status", level=9)
        self.fails("level 10", "--warm")
        self.argv = ("seSparse0.vmdk",)
        self.fails("this disk has none", "--warm")

    def test_random_histories(self):
        for seed in range(int(os.environ.get("WARM_SEEDS", 1))):
            rng, source = random.Random(seed), Source(list(EXTENSIONS)[seed % len(EXTENSIONS)])
            for last in (*[False] * 6, True):
                if rng.random() < 0.25:
                    del source.chain[rng.randint(1, len(source.chain)):]
                source.snapshot({rng.randrange(2, 512): rng.randrange(3) for _ in range(20)})
                if not last and rng.random() < 0.4:
                    self.command("--warm", wrapper=CUT)
                    continue
                self.warm()
                self.assertTrue((self.volume / "crm.img.warm").read_bytes() == source.chain[-2][1],
                                f"seed {seed}")
            self.finish(source.data)
            for file in Path().iterdir():
                file.unlink()


main()

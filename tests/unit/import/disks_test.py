#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""`vm import` delivers the guest's bytes from every container, or refuses and leaves nothing."""
import bz2
import gzip
import hashlib
import json
import lzma
import os
import struct
import subprocess
import tarfile
import zipfile
from pathlib import Path

from harness import HFIMG, MIB, ImportCase, content, image, main, overlay, ovf, run, write

A, B = content(1), content(2)
FORMATS = [("a.qcow2", "qcow2", None), ("b.qcow2", "qcow2", "compression_type=zstd"),
           ("a.vmdk", "vmdk", None), ("b.vmdk", "vmdk", "subformat=streamOptimized"),
           ("a.vdi", "vdi", None), ("a.qed", "qed", None), ("A.VHDX", "vhdx", "block_size=1M"),
           ("a.vhd", "vpc", "force_size=on"), ("b.vhd", "vpc", "force_size=on,subformat=fixed")]


def gpt(sector, type_guid=bytes(16)):
    header = b"EFI PART".ljust(72, b"\0") + struct.pack("<QII", 2, 4, 128)
    return (bytes(sector) + header.ljust(sector, b"\0") + type_guid).ljust(16384, b"\0") + A[16384:]


def tar(name, *members, mode="w", **options):
    with tarfile.open(name, mode, **options) as archive:
        for member in members:
            archive.add(member)
    return name


class Formats(ImportCase):
    def test_whole_and_truncated(self):
        for name, driver, options in FORMATS:
            with self.subTest(name):
                self.imports(name, disks=[image(name, A, driver, options)])
                data = Path(name).read_bytes().rstrip(b"\0")
                write(name, data[:len(data) - 8192])
                self.refuses("truncated|damaged|cut off", name)

    def test_thin(self):
        data = A + bytes(20 * MIB) + B + A[-4096:]
        write("expected", data)
        for name, driver, options in [*FORMATS, ("a.raw", "raw", None),
                                      ("c.vmdk", "vmdk", "subformat=twoGbMaxExtentSparse")]:
            with self.subTest(name):
                image(name, data, driver, options)
                copy = self.volume / self.imports(name, "--thin")["disks"][0]["path"]
                run("qemu-img", "compare", "-f", "raw", "-F", "vhdx", "expected", copy)
                self.assertEqual(copy.stat().st_size, 10 * MIB)
        write("expected", overlay("top.qcow2", "a.qcow2", "qcow2", data))
        self.imports("top.qcow2", "--thin")
        run("qemu-img", "compare", "expected", self.volume / "top.vhdx")
        self.volume_blocks(4096)
        self.imports("a.raw", "--thin")
        self.assertRegex(subprocess.check_output(["vhdiinfo", self.volume / "a.vhdx"], text=True),
                         r"per sector\s*: 4096")

    def test_nothing_is_raw_by_default(self):
        self.refuses("--format", write("disk", A))
        self.imports("disk", "--format", "raw", disks=[A])
        self.imports(write("disk.img", A), disks=[A])
        self.imports(write("disk.raw", A), disks=[A])
        self.refuses("--format raw", write("disk.qcow2", A))
        self.refuses("gzip", write("packed.img", gzip.compress(A)))
        self.refuses("HTML", write("404.img", "<html>not found</html>".ljust(512)))
        self.refuses("whole sectors", write("short.img", A[:-100]))
        self.refuses("Hyper-V", write("a.vmcx", A))
        self.refuses("allowed are raw", "disk", "--format", "vvfat")

    def test_cloud_image_named_img(self):
        self.imports("noble.img", disks=[image("noble.img", A, "qcow2")])
        self.assertIn("read as qcow2", self.said)

    def test_guest_cannot_choose_the_format(self):
        image("neighbour.qcow2", B, "qcow2")
        write("neighbour.img", B)
        overlay("header", "neighbour.qcow2", "qcow2", B)
        image("inner", B, "qcow2")
        descriptor = b'# Disk DescriptorFile\ncreateType="vmfs"\nRW 4096 VMFS "neighbour.img"\n'
        for start in Path("header").read_bytes(), Path("inner").read_bytes(), descriptor:
            own = start.ljust(2 * MIB, b"\0")
            self.refuses("--format raw", write("guest.img", own))
            self.imports(write("guest.raw", own), disks=[own])
        run(HFIMG, "convert", "--from", "raw", "--fixed", "guest.raw", "guest.vhd")
        self.imports("guest.vhd", disks=[own])
        own = gzip.compress(B).ljust(2 * MIB, b"\0")
        self.imports(write("guest.raw.xz", lzma.compress(own, preset=0)), disks=[own])
        self.refuses("one layer|damaged", write("guest.raw.gz", gzip.compress(own)))

    def test_backing_files(self):
        for driver in "qcow2", "vmdk":
            base, top = f"base.{driver}", f"top.{driver}"
            expected = overlay(top, os.path.abspath(base), driver, image(base, A, driver))
            self.imports(top, disks=[expected])
            self.assertRegex(self.said, f"also reads .*{base}")
            self.imports(base, disks=[A])
            self.assertRegex(self.said, f"{top}, a checkpoint or snapshot")
            os.renames(top, f"moved/{top}")
            self.refuses("needs another file", f"moved/{top}")
            os.rename(base, f"moved/{base}")
            self.imports(f"moved/{top}", disks=[expected])
        run("qemu-io", "-f", "vmdk", "-c", "write 0 512", "moved/base.vmdk")
        self.refuses("changed after the snapshot", "moved/top.vmdk")
        write("id_rsa", A)
        run("qemu-img", "create", "-q", "-f", "qcow2", "-b", "id_rsa", "-F", "raw", "key.qcow2")
        self.refuses("raw backing file", "key.qcow2")
        run("qemu-img", "create", "-q", "-f", "qcow2", "-o", "data_file=x", "data.qcow2", "1M")
        self.refuses("external data file", "data.qcow2")

    def test_differencing_disks(self):
        for extension in "vhd", "vhdx":
            base, child = f"{extension}/base.{extension}", f"{extension}/child.{extension}"
            os.mkdir(extension)
            run(HFIMG, "convert", write("a.raw", A), base)
            run(HFIMG, "create", "--parent", base, child)
            self.imports(child, disks=[A])
            self.imports(extension, disks=[A])
            os.remove(base)
            self.refuses("parent", child)

    def test_vmdk_descriptors(self):
        image("split.vmdk", A, "vmdk", "subformat=twoGbMaxExtentSparse")
        self.imports("split.vmdk", disks=[A])
        self.refuses("one extent", "split-s001.vmdk")
        self.imports(write("a-flat.vmdk", A), disks=[A])
        write("b c.bin", B)
        text = ('# Disk DescriptorFile\r\ncreateType="custom"\r\n'
                'RW 4096 VMFS "a-flat.vmdk"\r\nRDONLY 2048 FLAT "b c.bin" 2048\r\n')
        for encoding in "utf-8-sig", "utf-16":
            self.imports(write("a.vmdk", text, encoding), disks=[A + B[MIB:]])
        self.refuses("truncated", write("a.vmdk", text.replace("4096", "4097")))
        write("../outside.img", A)
        self.refuses("needs another", write("a.vmdk", text.replace("b c.bin", "../outside.img")))

    def test_sector_sizes(self):
        run(HFIMG, "convert", "--sector", "4096", write("a.raw", A), "large.vhdx")
        run(HFIMG, "convert", "a.raw", "small.vhdx")
        image("large.qcow2", gpt(4096), "qcow2")
        for name, data in ("large.vhdx", A), ("large.qcow2", gpt(4096)):
            target = self.volume / self.imports(name)["disks"][0]["path"]
            self.assertIn(b"sectors of 4096", subprocess.check_output([HFIMG, "info", target]))
            run(HFIMG, "convert", "--force", target, "back.raw")
            self.assertTrue(Path("back.raw").read_bytes() == data)
        self.volume_blocks(4096)
        self.imports("large.vhdx", disks=[A])
        self.imports("large.qcow2", disks=[gpt(4096)])
        mbr = bytes(446) + struct.pack("<B3xB3xII", 0x80, 0x83, 64, 4000).ljust(64, b"\0")
        write("mbr.raw", mbr + b"\x55\xaa" + A[512:])
        for name in "small.vhdx", write("gpt.raw", gpt(512)), "mbr.raw":
            self.refuses("sectors of 512 bytes, and volume v has blocks of 4096", name)
        self.imports("small.vhdx", "--force", disks=[A])

    def test_hyperv_export(self):
        system = gpt(512, bytes.fromhex("28732ac11ff8d211ba4b00a0c93ec93b"))
        for name, data in ("disk10", B), ("disk2", A), ("win", system):
            image(f"SQL/Virtual Hard Disks/{name}.vhdx", data, "vhdx", "block_size=1M")
        request = self.imports("SQL", disks=[system, A, B])
        self.assertEqual((request["firmware"], request["display"]), ("uefi", True))
        base = "SQL/Virtual Hard Disks/win"
        run(HFIMG, "create", f"{base}_1.avhdx", "--parent", f"{base}.vhdx")
        self.imports("SQL", disks=[system, A, B])
        run(HFIMG, "create", f"{base}_2.avhdx", "--parent", f"{base}.vhdx")
        self.refuses("branches of one disk", "SQL")

    def test_own_checkpoints(self):
        def checkpoint(parent, name):
            write(name, bytes(8 * MIB))
            run(HFIMG, "layer-make", parent, name)

        newer = A[:65536] + b"\7" * 65536 + A[131072:]
        for base, first in ("a.vhdx", "aqcow"), ("b.img", "aqcow"), ("c.img", "avhdx"):
            os.mkdir(directory := base[0])
            base, top = f"{directory}/{base}", f"{directory}/{base}.2.aqcow"
            run(HFIMG, "convert", write("plain.raw", A), base)
            checkpoint(base, f"{base}.1.{first}")
            checkpoint(f"{base}.1.{first}", top)
            checkpoint(write(f"{directory}/vm.nvram", B), f"{directory}/vm.nvram.2.aqcow")
            run("qemu-io", "-c", "write -P 7 64k 64k", "json:" + json.dumps(
                {"driver": "qcow2", "backing": None, "file.driver": "file", "file.filename": top}))
            self.imports(directory, disks=[newer])
            self.imports(top, disks=[newer])
            self.imports(base, disks=[A])
            self.assertRegex(self.said, f".1.{first}, a checkpoint or snapshot")
            checkpoint(base, f"{base}.3.aqcow")
            self.refuses("branches of one disk; import the .aqcow", directory)
        checkpoint(write("id_rsa", A), "id_rsa.1.aqcow")
        self.refuses("as a raw backing file", "id_rsa.1.aqcow")
        os.rename("b/b.img", "elsewhere.img")
        os.symlink("../elsewhere.img", "b/b.img")
        self.refuses("needs another file|needs --allow", "b/b.img.2.aqcow")
        image("other.aqcow", A, "qcow2")
        self.refuses("not a checkpoint overlay", "other.aqcow")

    def test_hfimg_refuses_what_it_cannot_read(self):
        image("a.vdi", A, "vdi")
        image("vmdk.img", A, "vmdk")
        image("inner.img", A, "qcow2")
        run(HFIMG, "convert", "inner.img", "cloud.raw")
        os.truncate("inner.img", 2 * MIB)
        write("a.raw.xz", lzma.compress(A, preset=0).ljust(MIB, b"\0"))
        run("qemu-img", "create", "-q", "-f", "qcow2", "-b", "inner.img", "-F", "raw", "top.qcow2")
        for name in "a.vdi", "vmdk.img", "inner.img", "a.raw.xz", "top.qcow2":
            for argv in ["check", name], ["convert", name, "out.img"]:
                self.assertEqual(subprocess.run([HFIMG, *argv], capture_output=True).returncode, 5)
        self.assertFalse(os.path.exists("out.img"))
        run(HFIMG, "convert", "--from", "raw", "inner.img", "out.img")


class Packages(ImportCase):
    def setUp(self):
        super().setUp()
        image("a.vmdk", A, "vmdk", "subformat=streamOptimized")
        self.vmdk = Path("a.vmdk").read_bytes()
        write("app.ovf", ovf())

    def test_compressed_disks(self):
        for extension, data in (("gz", gzip.compress(self.vmdk)), ("bz2", bz2.compress(self.vmdk)),
                                ("xz", lzma.compress(self.vmdk, preset=0))):
            name = f"a.vmdk.{extension}"
            self.assertEqual(self.imports(write(name, data), disks=[A])["name"], "a")
            self.refuses("damaged or truncated", write(name, data[:-20]))
            flipped = data[:70000] + bytes([data[70000] ^ 1]) + data[70001:]
            self.refuses("damaged or truncated", write(name, flipped))

    def test_archives(self):
        long = "d" * 120
        os.mkdir(long)
        for name in "app.ovf", "a.vmdk":
            os.link(name, f"{long}/{name}")
        write(f"{long}/._app.ovf", b"\0\5\26\7")
        with zipfile.ZipFile("a.zip", "w", zipfile.ZIP_DEFLATED) as archive:
            archive.write("app.ovf")
            archive.write("a.vmdk")
        for name in (tar("last.ova", "a.vmdk", "app.ovf"), tar("pax.ova", f"./{long}"),
                     tar("gnu.ova", long, format=tarfile.GNU_FORMAT), "a.zip", long,
                     tar("gz.ova", long, mode="w:gz"), tar("a.tar.bz2", long, mode="w:bz2")):
            with self.subTest(name):
                self.imports(name, disks=[A])
        for name in "last.ova", "gz.ova", "a.zip":
            self.refuses("truncated", write(name, Path(name).read_bytes()[:90000]))

    def test_archive_with_extents_and_links(self):
        image("vm/disk.vmdk", A, "vmdk", "subformat=monolithicFlat")
        write("vm/vm.vmx", 'ide0:0.present = "TRUE"\nide0:0.fileName = "disk.vmdk"\n')
        self.imports(tar("vm.tar", "vm"), disks=[A])
        os.remove("vm/disk-flat.vmdk")
        os.symlink(os.path.abspath(write("other.img", B)), "vm/disk-flat.vmdk")
        self.refuses("needs another file", tar("vm.tar", "vm"))
        with tarfile.open("up.tar", "w") as archive:
            archive.add("other.img", "../up.img")
        self.refuses("leaves the archive", "up.tar")

    def test_compressed_chunks(self):
        data = gzip.compress(self.vmdk)
        write("app.ovf", ovf(['ovf:href="x%20y.vmdk" ovf:compression="gzip" ovf:chunkSize="9000"']))
        chunks = [write(f"x y.vmdk.{at // 9000:09}", data[at:at + 9000])
                  for at in range(0, len(data), 9000)]
        self.imports("app.ovf", disks=[A])
        self.imports(tar("a.ova", "app.ovf", *chunks), disks=[A])
        os.remove(chunks[3])
        self.refuses("000000003 is missing", "app.ovf")

    def test_manifest(self):
        text = "".join(f"{algorithm.upper()} ({name}) = "
                       f"{hashlib.new(algorithm, Path(name).read_bytes()).hexdigest()}\r\n"
                       for algorithm, name in (("sha1", "app.ovf"), ("sha512", "a.vmdk")))
        write("app.mf", text, "utf-8-sig")
        members = "app.ovf", "app.mf", "a.vmdk"
        self.imports(tar("a.tgz", *members, mode="w:gz"), disks=[A])
        image("a.vmdk", B, "vmdk")
        for name in "app.ovf", tar("a.ova", *members), tar("a.tgz", *members, mode="w:gz"):
            self.refuses("a.vmdk does not match the manifest", name)
        self.imports("a.ova", "--force", disks=[B])
        write("app.ovf", ovf(name="edited"))
        self.refuses("app.ovf does not match the manifest", "app.ovf")

    def test_manifest_that_lacks_a_file(self) -> None:
        text = ""
        for name in "app.ovf", "a.vmdk":
            write("app.mf", text)
            self.imports("app.ovf", disks=[A])
            self.assertIn(f"no checksum of {name}", self.said)
            text += f"SHA1({name})= {hashlib.sha1(Path(name).read_bytes()).hexdigest()}\n"
        write("app.mf", text)
        self.imports("app.ovf", disks=[A])
        self.assertNotIn("no checksum", self.said)


main()

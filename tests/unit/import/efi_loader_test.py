#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The boot loader that an import finds on EFI system partitions that mtools has written."""
import shutil
import struct
import sys
import uuid
import zlib

from harness import MIB, ImportCase, main, run, write

EFI_SYSTEM = uuid.UUID("c12a7328-f81f-11d2-ba4b-00a0c93ec93b").bytes_le


def table(sector, gpt, sectors):
    first = MIB // sector
    partition = (0xee, 1, 1) if gpt else (0xef, first, sectors)
    mbr = struct.pack("<446x4xB3xII48xH", *partition, 0xaa55)
    entries = bytes(128) + struct.pack("<16s16xQQ80x", EFI_SYSTEM, first, first + sectors - 1)
    header = struct.pack("<8sIII4xQQQQ16xQIII", b"EFI PART", 0x10000, 92, 0, 1, first + sectors,
                         first, first + sectors - 1, 2, 2, 128, zlib.crc32(entries))
    header = header[:16] + struct.pack("<I", zlib.crc32(header)) + header[20:]
    return mbr.ljust(sector, b"\0") + (header.ljust(sector, b"\0") + entries if gpt else b"")


def disk(*files, mib=2, gpt=True, sector=512, options=()):
    """The first directories fill a cluster, so \\EFI continues in another one."""
    with open("a.img", "wb") as file:
        file.write(table(sector, gpt, mib * MIB // sector))
        file.truncate((mib + 2) * MIB)
    shutil.rmtree("EFI", ignore_errors=True)
    for name in [f"a long name {n}/x" for n in range(6)] + list(files):
        write(f"EFI/{name}", b"MZ")
    run("mformat", "-i", "a.img@@1M", "-T", mib * MIB // sector, "-M", sector, "-c", 1, *options)
    run("mcopy", "-s", "-i", "a.img@@1M", "EFI", "::")


class Loaders(ImportCase):
    def plan(self, name="a.img"):
        self.assertEqual(self.attempt(name, "--firmware", "uefi", "--plan"), 0, self.said)
        return self.said

    def test_file_systems(self):
        for layout in {"gpt": False}, {"mib": 8}, {"mib": 36, "options": ["-F"]}, {"sector": 4096}:
            disk("debian/grubx64.efi", "debian/shimx64.efi", **layout)
            self.assertIn(r"boot entry for \EFI\debian\shimx64.efi", self.plan(), layout)

    def test_windows_in_qcow2(self):
        disk("Microsoft/Boot/bootmgfw.efi")
        run("qemu-img", "convert", "-f", "raw", "-O", "qcow2", "a.img", "a.qcow2")
        self.assertIn(r"boot entry for \EFI\Microsoft\Boot\bootmgfw.efi", self.plan("a.qcow2"))

    def test_fallback(self):
        disk("debian/shimx64.efi", "Boot/bootx64.efi")
        self.assertNotIn("BOOTX64", self.plan())

    def test_no_loader(self):
        disk("debian/grub.cfg")
        self.assertIn("no other known boot loader", self.plan())
        with open("a.img", "r+b") as file:
            file.seek(MIB)
            file.write(bytes(512))
        self.assertIn("could not be checked", self.plan())


if __name__ == "__main__":
    if not shutil.which("mformat"):
        print("skipped: mtools is missing")
        sys.exit(77)
    main()

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A release's checkpoint chain and VM backup read as the disks that they were made of."""
import hashlib
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "unit/import"))

from harness import HFIMG, ImportCase, main, run  # noqa: E402


def matches(image, checksum_file):
    expected = Path(checksum_file).read_text().split()[0]
    return hashlib.sha256(Path(image).read_bytes()).hexdigest() == expected


class Level8(ImportCase):
    release, overlay = "59ed8097", "avhdx"

    def setUp(self):
        super().setUp()
        run("tar", "-xf", HERE / self.release / "disks.tar.xz")

    def test_checkpoints_merge(self):
        for layer in 1, 2:
            self.assertFalse(matches("chain/web.img", "chain.sha256"))
            run(HFIMG, "layer-merge", f"chain/web.img.{layer}.{self.overlay}", "chain/web.img")
        self.assertTrue(matches("chain/web.img", "chain.sha256"))

    def test_incremental_backup_is_restored(self):
        self.imports(max(Path("backup").glob("*.ovf")))
        self.assertTrue(matches(self.volume / "web.img", "backup.sha256"))


class Level9(Level8):
    release = "64b78b61"

    def test_thin_disk_reads(self):
        run(HFIMG, "check", "thin.vhdx")
        run(HFIMG, "convert", "thin.vhdx", "thin.img")
        self.assertTrue(matches("thin.img", "chain.sha256"))


class Level10(Level9):
    release, overlay = "bc8deb61", "aqcow"

    def test_overlays_pass_their_checksums(self):
        overlays = sorted(Path("chain").glob("*.aqcow"))
        self.assertEqual(len(overlays), 4)
        for overlay in overlays:
            run(HFIMG, "check", overlay)

    def test_each_checkpoint_of_a_thin_disk_reads(self):
        for layer, state in enumerate(("first", "second", "last")):
            if layer:
                run(HFIMG, "layer-merge", f"chain/slim.vhdx.{layer}.aqcow", "chain/slim.vhdx")
            run(HFIMG, "convert", "chain/slim.vhdx", f"{state}.img")
            self.assertTrue(matches(f"{state}.img", f"slim-{state}.sha256"), state)


if __name__ == "__main__":
    main()

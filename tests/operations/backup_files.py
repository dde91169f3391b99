#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Single files from backups of real file systems, on a native node with Debian's libguestfs.

usage: backup_files.py STAGE [CHECK...]      in the build directory
"""
import os
import subprocess
import sys
import time
import traceback

from guest_files import checks, downloads, world
from native import launch
from native.backend import Native

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(f"{HERE}/../lab")
from labtool import config, layer  # noqa: E402

# Each boot is expensive, so all but the last share one appliance.
CHECKS = (checks.refusals, checks.file_systems, checks.contents, checks.odd_files,
          checks.destinations, checks.large, checks.corruption, checks.confinement,
          downloads.api, downloads.browser, checks.guide, checks.crash, checks.damaged_image,
          checks.repository)


class OneNode(Native):
    nodes = (world.NODE,)

    def prepare(self):
        """The node's root is the root tree with the layer; the disks are made by its tools."""
        super().prepare()
        tree, root = self.options.root, f"{self.base}/guestfs"
        world.tree_write(f"{world.DISKS}/tree")
        subprocess.run(["mount", "--mkdir", "-t", "overlay", "-o",
                        f"lowerdir={tree}-guestfs:{tree}", "overlay", root], check=True)
        self.options.root = root
        subprocess.run(["unshare", "--mount", "sh", "-ec", """
            for name in dev proc sys; do mount --rbind /$name $0/$name; done
            for name in run tmp; do mount -t tmpfs tmpfs $0/$name; done
            mount --bind $1 $0/mnt
            cp $2 $0/tmp
            chroot $0 env -C /mnt /tmp/make-disks""",
                        root, world.DISKS, f"{HERE}/guest_files/make-disks"], check=True)


def main():
    if not launch.unavailable():  # the download needs the network, which isolation takes away
        os.environ.setdefault("LAB_CACHE", os.path.abspath("lab"))
        layer.directory(config.Lab(), launch.defaults()["root"], "guestfs", ["libguestfs-xfs"])
    options = launch.isolated(sys.argv[1], 10000)
    c = world.World(OneNode(options), f"{options.build}/tests/operations/guest.bzImage")
    known, failed = {check.__name__: check for check in CHECKS}, False
    try:
        c.create()
        for name in sys.argv[2:] or known:
            since = time.monotonic()
            try:
                known[name](c)
                print(f"ok {name} ({time.monotonic() - since:.0f} s)")
            except Exception:
                traceback.print_exc()
                failed = True
    finally:
        c.logs("operations-logs/backup-files")
        c.close()
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())

# SPDX-License-Identifier: GPL-2.0-or-later
"""From the start of the process to the guest's init, by Debian's firmware and GRUB."""
import os

from story.tools import run
from versus import peers, start

TITLE = "A guest of 256 MiB that has a display and boots its disk; the default machine type, and QEMU as q35"
TIMER = "/sys/module/kvm/parameters/min_timer_period_us"


def booted(bench, boot, what, goal, *options):
    work = bench.work.name
    run([os.path.join(peers.LAB, "guest/mkdisk"), *options, f"{work}/vmlinuz", f"{work}/initrd", "console=ttyS0 quiet hf.idle=1", f"{work}/{boot}.img"])
    disk = bench.put(f"{work}/{boot}.img")
    return bench.rows(lambda which: start.boot(bench, which, boot=boot, disks=[disk]),
                      (f"start to init, {what}", "ms", False, goal), (f"private memory, {what}", "MiB", False, 0.15))


def measure(bench):
    for path, name in ((peers.BIOS, "bios"), (peers.UEFI, "uefi"), (peers.VARS, "vars"), (peers.VIDEO_BIOS, "video"),
                       (os.path.join(peers.BUILD, "vmm/vmm-display"), "vmm-display")):
        bench.put(path, name)
    rows = booted(bench, "bios", "SeaBIOS", 0.6)
    was = bench.sh(f"cat {TIMER}; echo 10000000 > {TIMER}")  # for emulated nodes: docs/testing.md#lab
    try:
        return rows + booted(bench, "uefi", "OVMF", 0.35, "--uefi")
    finally:
        bench.sh(f"echo {was} > {TIMER}")

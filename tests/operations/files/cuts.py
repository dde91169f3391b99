# SPDX-License-Identifier: GPL-2.0-or-later
"""A power cut before and after each XFS log write of an extension, a merge and a shrink.

The LUN's writes are recorded once, and each prefix is recovered on a copy. Native backend only.
"""
import os
import struct
import subprocess

from cluster import wait_until
from files.thin import BLOCK_SECTORS, ThinVm

LOG_MAGIC = bytes.fromhex("feedbabe")
HEAD = struct.Struct("3Q488x")  # first sector, sectors, whether they are zeroed
RECOVER = """cp --sparse=always prefix cut; device=$(losetup -f --show -o 17M cut)
    trap 'losetup -d $device' EXIT
    mount -o nouuid $device mounted
    $0 check mounted/cut.vhdx; $0 convert --force mounted/cut.vhdx disk.raw
    umount mounted; xfs_repair -n $device"""


def workload(vm):
    vm.allocate(30)
    vm.ctl("checkpoint create", "c")
    vm.allocate(20)
    vm.ctl("checkpoint delete", "c")
    for block in range(2, 48):
        vm.write(vm.sector(block) // BLOCK_SECTORS * BLOCK_SECTORS, BLOCK_SECTORS, 0)
    wait_until(120, "stuck", lambda: "" if vm.used_mib() <= 80 else "the file does not shrink")


def recovered_sector(backend, sector):
    hfimg = f"{backend.options.build}/images/tool/hfimg"
    done = subprocess.run(["sh", "-ec", RECOVER, hfimg], cwd=backend.base, check=False,
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    with open(f"{backend.base}/disk.raw", "rb") as disk:
        return os.pread(disk.fileno(), 512, sector * 512)


def power_cuts(d):
    backend, vm, cuts = d.cluster.backend, ThinVm(d, "cut", 1 << 30), 0
    vm.allocate(1)
    backend.blockfs.send(f"{backend.base}/writes", 0)
    subprocess.run("mkdir mounted; cp lun0 prefix", shell=True, cwd=backend.base, check=True)
    workload(vm)
    backend.blockfs.send(os.devnull, 0)
    vm.stop_and_compare()
    flushed = recovered_sector(backend, vm.sector(1))
    assert any(flushed)
    with open(f"{backend.base}/writes", "rb") as writes, \
            open(f"{backend.base}/prefix", "r+b") as lun:
        while head := writes.read(HEAD.size):
            sector, count, zeroed = HEAD.unpack(head)
            offset, data = sector * 512, bytes(count * 512) if zeroed else writes.read(count * 512)
            for part in b"", data:
                os.pwrite(lun.fileno(), part, offset)
                if data.startswith(LOG_MAGIC):
                    cuts += 1
                    assert recovered_sector(backend, vm.sector(1)) == flushed, f"cut {cuts}"
    assert cuts > 20
    print(f"{cuts} cuts recovered")


TESTS = (power_cuts,)

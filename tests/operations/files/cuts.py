# SPDX-License-Identifier: GPL-2.0-or-later
"""A power cut before and after each XFS log write of an extension, a merge, a shrink or a commit.

The LUN's writes are recorded once, and each prefix is recovered on a copy. Native backend only.
"""
import os
import struct
import subprocess

from cluster import wait_until
from files.direct import MIB, secrets_leave
from files.thin import BLOCK_SECTORS, ThinVm

LOG_MAGIC = bytes.fromhex("feedbabe")
HEAD = struct.Struct("3Q488x")  # first sector, sectors, whether they are zeroed
RECOVER = """cp --sparse=always prefix cut; device=$(losetup -f --show -o 17M cut)
    trap 'losetup -d $device' EXIT
    mount -o nouuid $device mounted
    %s
    umount mounted; xfs_repair -n $device"""
CONVERT = "$0 check mounted/cut.vhdx; $0 convert --force mounted/cut.vhdx disk.raw"


def workload(vm):
    vm.allocate(30)
    vm.ctl("checkpoint create", "c")
    vm.allocate(20)
    vm.ctl("checkpoint delete", "c")
    for block in range(2, 48):
        vm.write(vm.sector(block) // BLOCK_SECTORS * BLOCK_SECTORS, BLOCK_SECTORS, 0)
    wait_until(120, "stuck", lambda: "" if vm.used_mib() <= 80 else "the file does not shrink")


def recovered(backend, command, offset, size):
    """A part of disk.raw, which the command makes from the recovered volume."""
    hfimg = f"{backend.options.build}/images/tool/hfimg"
    done = subprocess.run(["sh", "-ec", RECOVER % command, hfimg], cwd=backend.base, check=False,
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    with open(f"{backend.base}/disk.raw", "rb") as disk:
        return os.pread(disk.fileno(), size, offset)


def record(backend, work):
    backend.blockfs.send(f"{backend.base}/writes", 0)
    subprocess.run("mkdir -p mounted; cp lun0 prefix", shell=True, cwd=backend.base, check=True)
    work()
    backend.blockfs.send(os.devnull, 0)


def cuts_of(backend):
    """Replays the record, and yields at each cut."""
    with open(f"{backend.base}/writes", "rb") as writes, \
            open(f"{backend.base}/prefix", "r+b") as lun:
        while head := writes.read(HEAD.size):
            sector, count, zeroed = HEAD.unpack(head)
            offset, data = sector * 512, bytes(count * 512) if zeroed else writes.read(count * 512)
            for part in b"", data:
                os.pwrite(lun.fileno(), part, offset)
                if data.startswith(LOG_MAGIC):
                    yield
    os.unlink(f"{backend.base}/writes")


def power_cuts(d):
    backend, vm, cuts = d.cluster.backend, ThinVm(d, "cut", 1 << 30), 0
    vm.allocate(1)
    record(backend, lambda: workload(vm))
    vm.stop_and_compare()
    flushed = recovered(backend, CONVERT, vm.sector(1) * 512, 512)
    assert any(flushed)
    for cuts, _ in enumerate(cuts_of(backend), 1):
        assert recovered(backend, CONVERT, vm.sector(1) * 512, 512) == flushed, f"cut {cuts}"
    assert cuts > 20
    print(f"{cuts} cuts recovered")


def commit_cuts(d):
    """A marked and a rewritten batch, with a gap and a tail, on blocks that held other data."""
    backend, (writer,), sizes = d.cluster.backend, d.start(1), []
    final = b"a" * 5 * MIB + bytes(MIB) + b"b" * MIB + b"c" * (MIB + 9)
    secrets_leave(writer)
    record(backend, lambda: writer.do(
        "fill(f, 0, 5 << 20, b'a'), fill(f, 6 << 20, 1 << 20, b'b'), fsync(f), "
        "fill(f, 7 << 20, (1 << 20) + 9, b'c'), fsync(f)"))
    for _ in cuts_of(backend):
        data = recovered(backend, "cp mounted/commit_cuts/f disk.raw", 0, 64 * MIB)
        assert final.startswith(data), f"cut {len(sizes)}"
        sizes.append(len(data))
    assert sizes == sorted(sizes) and {0, 7 * MIB, len(final)} <= set(sizes), sizes
    print(f"{len(sizes)} cuts recovered")


TESTS = power_cuts, commit_cuts

# SPDX-License-Identifier: GPL-2.0-or-later
"""Direct I/O in the guest.  The LUN is the node's last one, and is overwritten: it must hold nothing."""
from typing import Any

from benchlab import StoryError

TITLE = "Disks on virtio-blk, direct I/O; QEMU with cache=none, aio=native"
DEVICES = {"raw": "vdb", "VHDX": "vdc", "LUN": "vdd"}
MS = {"raw": 1000, "VHDX": 1000, "LUN": 2000}  # the lab's LUN takes a few dozen requests of 1 MiB a second
LOADS = [(f"4 KiB random {way}, depth {depth}", f"{way[0]} 4096 {depth}", "IOPS") for depth in (1, 32) for way in ("read", "write")]
LOADS += [(f"1 MiB sequential {way}", f"{way[0]} 1048576 1", "MiB/s") for way in ("read", "write")]


def measure(bench: Any, kinds: Any = tuple(DEVICES)) -> Any:
    lun = bench.sh("ls /dev/disk/by-id/wwn-* | grep -v -- -part | tail -n 1")
    if not lun or bench.sh(f"wipefs -n {lun}"):
        raise StoryError(f"the node's last LUN ({lun or 'there is none'}) must hold nothing: it would be overwritten")
    bench.sh(f"cd {bench.dir} && tr '\\0' z < /dev/zero | head -c 64M > data && for peer in vmm qemu; do cp data $peer.img &&"
             " qemu-img convert -O vhdx -o block_size=2M data $peer.vhdx || exit; done", seconds=600)
    # A direct write to a cached page must wait for it to be dropped, and io_uring hands that to a thread.  An image in use has none.
    bench.sh("sync && echo 1 > /proc/sys/vm/drop_caches", seconds=600)
    guests = bench.started(disks=lambda which: [f"{bench.dir}/{which}.img", f"{bench.dir}/{which}.vhdx", lun])
    rows = []
    for kind in kinds:
        for what, load, unit in LOADS:
            rows += bench.rows(lambda which, order=f"d/dev/{DEVICES[kind]} {load} {MS[kind]}": [guests[which].ask(order)], (f"{kind}, {what}", unit, True, 1.0))
    if any(value <= 0 for row in rows for value in row["vmm"] + row["qemu"]):
        raise StoryError("a guest had I/O errors")
    return rows

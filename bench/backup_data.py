# SPDX-License-Identifier: GPL-2.0-or-later
"""The contents of bench/backup's disks, and a night's changes."""
import functools
import hashlib
import os
import random
import struct
from pathlib import Path

BLOCK, MIB = 64 << 10, 1 << 20


@functools.cache
def programs() -> bytes:
    data = bytearray()
    for path in sorted(Path("/usr/bin").iterdir()):
        if len(data) < 64 * MIB and path.is_file() and not path.is_symlink():
            data += path.read_bytes()[:MIB]
    return bytes(data)


def block() -> bytes:
    """A quarter is random, and the rest is from programs. No two blocks are equal."""
    start = random.randrange(len(programs()) - BLOCK)
    return random.randbytes(BLOCK // 4) + programs()[start:start + BLOCK * 3 // 4]


def image_write(path: Path, mib: int) -> None:
    with path.open("wb") as file:
        for _ in range(mib):
            file.write(b"".join(block() for _ in range(MIB // BLOCK)))
        os.fsync(file)


def image_change(path: Path, offsets: list[int]) -> None:
    """As the guest writes: with the sector's number and the stamp 1 at both ends of a sector."""
    with path.open("r+b") as file:
        for offset in offsets:
            data = bytearray(block())
            for at in (*range(0, BLOCK, 512), *range(504, BLOCK, 512)):
                struct.pack_into("<II", data, at, (offset + at) // 512, 1)
            os.pwrite(file.fileno(), data, offset)
        os.fsync(file)


def image_digest(path: Path) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "blake2b").digest()


def night(mib: int) -> list[int]:
    """The offsets of 1 % of the blocks, drawn at random."""
    offsets = range(0, mib * MIB, BLOCK)
    return random.sample(offsets, max(len(offsets) // 100, 1))

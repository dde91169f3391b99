# SPDX-License-Identifier: GPL-2.0-or-later
"""The SAN's own record of every write, and its judge.

QEMU's blklogwrites lies below LIO, so the record has what the target accepted, in its order, whatever the nodes say. The format
is that of Linux's dm-log-writes. The judge knows only the test guest's stamps (drill/stamps/stamp.h): after the first
write of a generation no older one writes to that disk, and one generation is one boot.
"""
import collections
import glob
import mmap
import os
import struct

SECTOR = 512
ENTRY = struct.Struct("<QQQ")  # first sector, sectors, flags
DISCARD = 4
MAGIC = struct.pack("<Q", 0x3170736d74736648)
STAMP = struct.Struct("<8sQQ44x16s16s")
Stamp = collections.namedtuple("Stamp", "generation seq boot disk")


def files(image):
    """One for each boot of the SAN, the oldest first."""
    return sorted(glob.glob(f"{glob.escape(image)}.record.*"))


def drive(image):
    """QEMU's options for the image, with a new record beside it."""
    path = f"{image}.record.{len(files(image)):03}"
    with open(path, "wb"):
        pass
    return (f"driver=blklogwrites,file.driver=file,file.filename={image},log.driver=file,log.filename={path},"
            f"log-sector-size={SECTOR}")


def stamps_of(path):
    """(sector, stamp) in the order of the writes. The superblock's count is not used: a power cut leaves it behind."""
    if not os.path.getsize(path):
        return
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as log:
        at = SECTOR
        while at + SECTOR <= len(log):
            first, count, flags = ENTRY.unpack_from(log, at)
            data = at + SECTOR
            at = data if flags & DISCARD else min(data + count * SECTOR, len(log))
            found = log.find(MAGIC, data, at)
            while found >= 0:
                if found % SECTOR == 0:
                    yield first + (found - data) // SECTOR, Stamp(*STAMP.unpack_from(log, found)[1:])
                found = log.find(MAGIC, found + 1, at)


def encode(stamp):
    return STAMP.pack(MAGIC, *stamp).ljust(SECTOR, b"\0")


class Verdict:
    """Of one LUN. newest: the last good stamp of each disk; faults: the first sentence of each kind."""

    def __init__(self, image):
        self.stamps, self.takeovers, self.newest, self.faults = 0, 0, {}, {}
        content = {}
        for path in files(image):
            for sector, stamp in stamps_of(path):
                # Who writes a whole block writes its neighbours again, as they are.
                if content.get(sector) != stamp:
                    content[sector] = stamp
                    self.judge(sector, stamp)

    def judge(self, sector, stamp):
        newest = self.newest.get(stamp.disk, stamp)
        what = f"sector {sector} got stamp {stamp.seq} of generation {stamp.generation}"
        self.stamps += 1
        if stamp.generation < newest.generation:
            self.faults.setdefault("late write", f"{what} after generation {newest.generation} had written")
        elif stamp.generation == newest.generation and stamp.boot != newest.boot:
            self.faults.setdefault("double start", f"{what} from a second boot")
        else:
            self.takeovers += stamp.generation > newest.generation
            self.newest[stamp.disk] = stamp

    def planted(self):
        """Two sectors that the judge must object to."""
        newest = next(iter(self.newest.values()))
        return encode(newest._replace(generation=newest.generation - 1)) + encode(newest._replace(boot=b"planted"))

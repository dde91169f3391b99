# SPDX-License-Identifier: GPL-2.0-or-later
"""What bench/replica runs on a node: PROBE VM SECONDS."""
import contextlib
import glob
import json
import os
import struct
import sys
import time
from pathlib import Path

OUTPUT = 0x400000  # tests/operations/guest/guest.c
HEAD, COMMIT = struct.Struct("<IHHIIQQ"), 11
STOP = Path("/run/probe-stop")


def vmm(vm: str) -> str:
    return "/proc/" + Path(f"/run/holdfast/vm/{vm}/vmm.pid").read_text("ascii").strip()


def ram_address(vm: str) -> int:
    maps = Path(f"{vmm(vm)}/maps").read_text("ascii").splitlines()
    return next(int(line.split("-")[0], 16) for line in maps
                if "guest-memory" in line and int(line.split()[2], 16) == 0)


def fill(vm: str, _end: float) -> None:
    """Gives the guest 32 MiB of memory that does not compress."""
    with open(f"{vmm(vm)}/mem", "wb", 0) as memory:
        os.pwrite(memory.fileno(), os.urandom(32 << 20), ram_address(vm) + (16 << 20))


def stamps(vm: str, end: float) -> None:
    """When each write's stamp appears in the guest's buffer, which is kept random, until STOP."""
    seen: dict[int, float] = {}
    while time.time() < end and not STOP.exists():
        with contextlib.suppress(OSError, StopIteration, struct.error):
            at = ram_address(vm) + OUTPUT
            with open(f"{vmm(vm)}/mem", "r+b", 0) as memory:
                while time.time() < end and not STOP.exists():
                    stamp, = struct.unpack("<4xI", os.pread(memory.fileno(), 8, at))
                    seen.setdefault(stamp, time.time())
                    os.pwrite(memory.fileno(), os.urandom(4088), at + 8)
                    time.sleep(0.002)
        time.sleep(0.005)
    STOP.unlink()
    print(json.dumps(list(seen.items())))


def scramble(vm: str, end: float) -> None:
    """Keeps the guest's buffer random, so that compression gains nothing."""
    ram = ram_address(vm)
    with open(f"{vmm(vm)}/mem", "wb", 0) as memory:
        while time.time() < end:
            os.pwrite(memory.fileno(), os.urandom(4096), ram + OUTPUT)
            time.sleep(0.002)


def loss(vm: str, end: float) -> None:
    """The 99th percentile of the age of the newest cut in the journal."""
    data, at, cut_ms, ages = b"", 0, 0, []
    with open(glob.glob(f"/clusterstorage/*/replicas/{vm}-*/journal.0")[0], "rb", 0) as journal:
        while time.time() < end:
            data, at = data[at:] + journal.read(), 0
            os.fsync(journal)
            ages += [time.time() - cut_ms / 1000] if cut_ms else []
            while at + HEAD.size <= len(data):
                _, kind, _, _, payload, _, length = HEAD.unpack_from(data, at)
                if at + HEAD.size + payload > len(data):
                    break
                at += HEAD.size + payload
                cut_ms = length if kind == COMMIT else cut_ms
            time.sleep(0.02)
    print(sorted(ages)[len(ages) * 99 // 100])


def memory(vm: str, _end: float) -> None:
    """MiB of private memory of the vmm and the VM's workers."""
    workers = [p.parent for p in Path("/proc").glob("[0-9]*/cmdline")
               if f"\0send\0{vm}\0".encode() in p.read_bytes()]
    print(sum(int(Path(p, "status").read_text("ascii").split("RssAnon:")[1].split()[0])
              for p in (Path(vmm(vm)), *workers)) / 1024)


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2], time.time() + float(sys.argv[3]))

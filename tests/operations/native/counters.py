# SPDX-License-Identifier: GPL-2.0-or-later
"""Counts the work and the resources of native nodes from outside, by the kernel's counters."""
import collections
import contextlib
import glob
import threading

SAMPLE_S = 0.1


def fields(path):
    """The lines "key: value" of a file in /proc; empty if the process has ended."""
    with contextlib.suppress(OSError), open(path, encoding="utf-8") as file:
        return {key: value.split()[0] for key, _, value in (line.partition(":") for line in file)
                if value.strip()}
    return {}


def directories(backend, node):
    """Of the node's processes, in its own /proc."""
    return glob.glob(f"/proc/{backend.running[node][1]}/root/proc/[0-9]*")


def processes(backend, node):
    """(program, private memory in bytes, threads, directory in /proc) of each process."""
    for directory in directories(backend, node):
        if "RssAnon" in (status := fields(f"{directory}/status")):
            yield status["Name"], int(status["RssAnon"]) << 10, int(status["Threads"]), directory


def totals(backend):
    """Counters that only rise. A process inherits those of each child that it has waited for."""
    counts = collections.Counter()
    for array in backend.blockfs, *backend.arrays.values():
        # blockfs reads each write from FUSE, and each read's data from the LUN file
        io = fields(f"/proc/{array.process.pid}/io")
        counts["LUN bytes"] += int(io["rchar"])
        counts["LUN requests"] += int(io["syscr"])
    for node in backend.running:
        for directory in directories(backend, node):
            io = fields(f"{directory}/io")
            counts["file bytes"] += int(io.get("rchar", 0)) + int(io.get("wchar", 0))
    with open("/proc/self/net/dev", encoding="ascii") as file:
        for name, received, packets, *_ in map(str.split, file):
            if name.startswith("v"):
                counts["network bytes"] += int(received)
                counts["packets"] += int(packets)
    return counts


@contextlib.contextmanager
def counting(backend):
    """The yielded counter then holds the block's work. "memory" is the most that one process of
    Holdfast has gained."""
    work, ended = collections.Counter(), threading.Event()

    def memory():
        return {pid: size for node in list(backend.running)
                for name, size, _, pid in processes(backend, node) if name != "python3"}

    def sample():
        while True:
            last = ended.wait(SAMPLE_S)
            work["memory"] = max(work["memory"], *(size - memory_before.get(pid, 0)
                                                   for pid, size in memory().items()))
            if last:
                return
    memory_before, before = memory(), totals(backend)
    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        yield work
    finally:
        ended.set()
        sampler.join()
    work.update(totals(backend) - before)

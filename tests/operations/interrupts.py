# SPDX-License-Identifier: GPL-2.0-or-later
"""Part of tasks.py: cancellation in the middle of a long write."""
import contextlib
import signal
import threading
import time

from cluster import wait_until
from operations import HOME

MIB = 1 << 20
DISK = "/clusterstorage/vol1/big.img"


@contextlib.contextmanager
def slow_storage(c):
    """The process that serves the LUNs runs a small share of the time."""
    def throttle():
        while not over.is_set():
            c.backend.blockfs.process.send_signal(signal.SIGSTOP)
            time.sleep(0.05)
            c.backend.blockfs.process.send_signal(signal.SIGCONT)
            time.sleep(0.001)

    over, thread = threading.Event(), threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def cancel(c, words, after_progress=False):
    with slow_storage(c):
        task = str(c.must("n1", "vm", *words.split(), "--no-wait")["job"])
        if after_progress:
            wait_until(c.setup_s, "stuck", lambda: "" if c.must(
                "n3", "task", "show", task)["task"]["progress"] else "no progress")
        c.must("n2", "task", "cancel", task)
        reply = c.ctl("n3", "task", "wait", task)
    print(f"  {reply}")
    assert reply.body.get("code") == "ECANCELED", reply


def guest(c, *fields):
    errors, value, _ = c.call("n2", "guest", "big", fields, 60)
    assert not errors
    return value


def interrupt_growth(c):
    c.shell("n2", f"head -c 200M /dev/urandom > {HOME}/ballast")  # gives the save much to write
    c.must("n2", "vm", "create", "big", "--kernel", f"{HOME}/kernel", "--memory", "512M",
           "--initrd", f"{HOME}/ballast", "--disk", "vol1/big.img,size=128M")
    c.must("n2", "vm", "start", "big", "--to", "n2")
    cancel(c, "disk grow big big.img 1500M", after_progress=True)
    size, blocks = map(int, c.shell("n1", f"stat -c '%s %b' {DISK}").split())
    assert 128 * MIB < size < 1500 * MIB and blocks * 512 < size + MIB, (size, blocks)
    assert c.must("n1", "vm", "show", "big")["vm"]["disks"][0]["size"] == size
    assert guest(c, 1, 0) * 512 == size


def interrupt_new_disk_and_save(c):
    before = c.call("n1", "files")
    cancel(c, "disk add big vol2/huge.img,size=1500M", after_progress=True)
    guest(c, 4, 78, 0, 8, 1)
    cancel(c, "save big")
    assert guest(c, 5) == 78 and c.call("n1", "files") == before


def interrupt_merge(c):
    def has_overlay():
        return any(name.startswith("vol1/big.img.") for name in c.call("n1", "files"))

    for name in "live", "stopped":
        c.must("n1", "vm", "checkpoint", "create", "big", name)
        for block in range(64):
            guest(c, 3, 0, block * 4096, 2048, len(name) * 100 + block)
        contents = c.call("n2", "guest_disks", "big", 60)
        if name == "stopped":
            c.must("n1", "vm", "stop", "big", "--force")
        cancel(c, f"checkpoint delete big {name} --limit 1M")
        assert has_overlay()
        c.must("n1", "vm", "checkpoint", "merge", "big", "--limit", "0")
        if name == "stopped":
            c.must("n2", "vm", "start", "big", "--to", "n2")
        assert c.call("n2", "guest_disks", "big", 60) == contents and not has_overlay()


CHECKS = interrupt_growth, interrupt_new_disk_and_save, interrupt_merge

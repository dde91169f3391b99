# SPDX-License-Identifier: GPL-2.0-or-later
"""Snapshots of a running lab of emulated nodes: the memory and the disks of all its machines.

No time passes for a restored machine. Its RTC stops with the machine, because clusterd would take
a jump for a suspension of the node. Only the wall clock is set after a restore.
"""
import concurrent.futures
import hashlib
import json
import os
import shutil
import tempfile
import time
from pathlib import Path

from . import accel, qemu, shell
from .config import HARDWARE, HERE, LabError, machines, run, say, wait_until

SHAPE = ("root", "nodes", "luns", "luns_4k", "lun_bytes", "memory", "cpus", "san_memory",
         "keep_root", "layer")
UNMOUNT = "grep ' /lab ' /proc/mounts > /run/lab/fstab && umount /lab"
MOUNT = "read -r tag at type options rest < /run/lab/fstab && mount -t $type -o $options $tag $at"


def place(lab, state, name, tsc_khz):
    """The directory of the snapshot. Its parent stands for all files that went into the nodes."""
    installed = os.stat(shutil.which("qemu-system-x86_64")).st_mtime
    files = hashlib.sha256(f"{accel.boot_id()} {installed}".encode())
    for path in (*sorted(Path(lab.share, "stage").rglob("*")),
                 *sorted(Path(HERE, "node").rglob("*")),
                 *sorted(Path(HERE).glob("labtool/*.py")), Path(HERE, "cluster.sh")):
        files.update(path.name.encode() + (path.read_bytes() if path.is_file() else b""))
    shape = json.dumps([name, tsc_khz, HARDWARE, *(state[key] for key in SHAPE)])
    return os.path.join(lab.cache, "snapshots", files.hexdigest()[:12],
                        hashlib.sha256(shape.encode()).hexdigest()[:12])


def disks_copy(state, source, target):
    for name in (*(f"{machine}/disk.ext4" for machine in machines(state)),
                 *(f"lun{lun + 1}.img" for lun in range(state["luns"]))):
        os.makedirs(os.path.dirname(f"{target}/{name}"), exist_ok=True)
        run(["cp", "--sparse=always", "--reflink=auto", f"{source}/{name}", f"{target}/{name}"])


def on_all(lab, state, line):
    def on(machine):
        shell.connect(lab, machine)
        done = shell.call(lab, machine, ["sh", "-c", line])
        if done.returncode:
            raise LabError(f"{machine}: {line}: {done.stdout.strip()}")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(on, machines(state)))


def resume(lab, state):
    for machine in machines(state):
        qemu.qmp(lab, machine, "cont")
    on_all(lab, state, MOUNT)
    on_all(lab, state, f"date -s @{time.time():.3f}")


def memory_save(lab, state, directory):
    def ended(machine):
        status = qemu.qmp(lab, machine, "query-migrate")
        if status["status"] == "failed":
            raise LabError(f"saving {machine}: {status.get('error-desc')}")
        return status["status"] == "completed"

    for machine in machines(state):
        qemu.qmp(lab, machine, "migrate-set-parameters", **{"max-bandwidth": 1 << 40})
        qemu.qmp(lab, machine, "migrate",
                 uri=f"exec:cat > {directory}/part-{machine} && cd {directory} && "
                     f"mv part-{machine} {machine}.memory")
    for machine in machines(state):
        wait_until(f"the memory of {machine}", 300,
                   lambda m=machine: ended(m) and os.path.exists(f"{directory}/{m}.memory"), 0.1)


def save(lab, state):
    """The lab continues afterwards. Snapshots of other files are removed."""
    target = Path(state["snapshot"])
    target.parent.mkdir(parents=True, exist_ok=True)
    for other in set(target.parent.parent.iterdir()) - {target.parent}:
        shutil.rmtree(other, ignore_errors=True)
    on_all(lab, state, UNMOUNT)  # QEMU cannot save a mounted 9p share
    for machine in machines(state):
        shell.disconnect(lab, machine)
    for machine in machines(state):
        qemu.qmp(lab, machine, "stop")
    with tempfile.TemporaryDirectory(dir=target.parent) as work:
        try:
            os.mkdir(f"{work}/new")
            memory_save(lab, state, f"{work}/new")
            disks_copy(state, lab.dir, f"{work}/new")
            os.rename(f"{work}/new", target)
        except (LabError, OSError) as error:  # no space, or another lab has saved the same
            say(f"no snapshot was saved: {error}")
    resume(lab, state)


def restore(lab, state):
    disks_copy(state, state["snapshot"], lab.dir)
    for machine in machines(state):
        qemu.start(lab, state, machine, memory=f"{state['snapshot']}/{machine}.memory")
    for machine in machines(state):
        wait_until(f"the memory of {machine}", 300,
                   lambda m=machine: qemu.run_state(lab, m) in ("paused", "off"), 0.1)
    resume(lab, state)

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The storage limits on native nodes. Run it in the build directory, as root.

usage: limits.py STAGE checkpoints DISKS    64 checkpoints of a running VM
       limits.py STAGE volumes COUNT        csvd alone on two nodes (many_volumes.py)
"""
import resource
import signal
import sys
import time

import many_volumes
from cluster import Cluster
from native import backend, launch
from runner import Runner
from script import parse

CHECKPOINTS = 64
PATIENCE_S = 600


def checkpoints(cluster, disks):
    """The runner compares all disks of the running guest with its model after each step."""
    cluster.create()
    cluster.patience_s = PATIENCE_S
    runner = Runner(cluster, lambda line: None)

    def play(*lines):
        for step in parse("\n".join(lines)):
            began = time.monotonic()
            assert runner.fits(step), str(step)
            runner.play(step)
            assert not runner.refused, str(step)
            print(f"{step}: {time.monotonic() - began:.1f} s")

    formats = ",".join(["raw"] * (disks - 1) + ["vhdx-dynamic"])
    play(f"create new=v1 volume=vol1 formats={formats} mib=4 stamp=100", "start vm=v1 node=n2")
    for n in range(1, CHECKPOINTS + 1):
        play(f"write vm=v1 disk={n % disks} sector={n * 120} count=3 stamp={1000 + n}",
             f"checkpoint vm=v1 name=c{n}")
    reply = cluster.ctl("n1", "vm", "checkpoint", "create", "v1", "excess")
    assert reply.status == 1 and str(CHECKPOINTS) in reply.body["error"], reply
    print(f"checkpoint {CHECKPOINTS + 1}: {reply}")
    play("migrate vm=v1 hop=1 how=live busy=200")
    # The vmm must claim all its files from a new csvd before it can merge or open another one.
    cluster.call("n3", "send_signal", "csvd", signal.SIGKILL)
    runner.settle(True)
    play("delete-checkpoint vm=v1 checkpoint=c1", "checkpoint vm=v1 name=nightly busy=300")
    print(cluster.shell("n2", "grep -h 'checkpoint.* ms' /run/holdfast/vm*/*/vmm.log "
                              "| sed -n '1p;$p'"))
    print(cluster.shell("n3", "grep -h 'resumed' /run/holdfast/vm*/*/vmm.log; "
                              "grep VmRSS /proc/$(pgrep -x vmm)/status; true"))
    play("stop vm=v1", "apply vm=v1 checkpoint=c60", "start vm=v1 node=n1")
    names = list(runner.model.vms["v1"].checkpoints)
    names.remove("c30")
    play(*(f"delete-checkpoint vm=v1 checkpoint={name}" for name in names[::2] + names[1::2]))
    runner.audit()
    print(f"ok {CHECKPOINTS} checkpoints of {disks} disks, "
          f"{runner.counts['sectors compared']} sectors compared")


def main(stage, test, count):
    options = launch.isolated(stage, token_ms=10000)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    backend.LUN_BYTES = 256 << 30 if test == "volumes" else 16 << 30
    cluster = Cluster(backend.Native(options), f"{options.build}/tests/operations/guest.bzImage")
    try:
        {"checkpoints": checkpoints, "volumes": many_volumes.check}[test](cluster, int(count))
    finally:
        cluster.logs(f"operations-logs/limits-{test}")
        cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The usage history on real daemons: totals, migration, rename, restart, damage, loss of a node.

usage: usage.py [--logs DIR]      in the build directory
"""
import os
import signal
import struct
import sys

import cluster
import schedule
from oracle import Violation
from schedule import must, wait_for

WAIT_S = 90
DATABASE = "/var/lib/holdfast/history.db"
READ_BYTES_OFFSET = 16  # in the vmm's page of counters: docs/formats/meters.md
BURST_BYTES = 3 << 20


def expect(what, good, seen):
    if not good:
        raise Violation(f"{what}: {seen}")
    print(f"ok: {what}")


def totals(node, vm):
    status, reply = node.ctl("vm", "usage", vm)
    return reply["vms"][0]["totals"] if status == 0 else {}


def wait_bursts(what, nodes, vm, bursts):
    def check():
        seen = [totals(node, vm) for node in nodes]
        return all(one.get("disk_read_bytes") == bursts * BURST_BYTES for one in seen) or seen
    wait_for(what, WAIT_S, check)
    print(f"ok: {what}")


def count_bursts(node, vm, bursts):
    """The stand-in vmm only writes to its disk, so the test can set the counter of bytes read."""
    with open(f"/proc/{node.pid}/root/run/holdfast/vm/{vm}/meters", "r+b") as file:
        file.seek(READ_BYTES_OFFSET)
        file.write(struct.pack("Q", bursts * BURST_BYTES))


def wait_polls(node, vm):
    """Three new samples: the second one's poll began after this call."""
    seen = set()

    def check():
        seen.add(totals(node, vm)["measured_s"])
        return len(seen) > 3 or seen
    wait_for(f"{node.name} measures {vm}", WAIT_S, check)


def restart(node):
    old = set(node.pids("clusterd"))
    node.signal(signal.SIGKILL, "clusterd")
    wait_for("clusterd ends", WAIT_S, lambda: not old & set(node.pids("clusterd")))


def check_commands(node):
    for period, steps in (("hour", 60), ("day", 96), ("week", 168), ("month", 31)):
        reply = node.ctl("node", "usage", node.name, "--period", period)[1]
        sums = reply["totals"]
        expect(f"a node's {period} has a gap, then usage",
               len(reply["points"]) == steps and reply["points"][0]["cpu"] is None
               and sums["cpu_seconds"] > 0 and sums["memory_average"] > 0
               and sums["disk_read_bytes"] > 0, reply)
    table = node.run("/hf/clusterd/ctl/clusterctl", "vm", "usage")[1]
    print(table)
    expect("the table lists all VMs", all(f"\n{vm} " in table for vm in schedule.VMS), table)
    table = node.run("/hf/clusterd/ctl/clusterctl", "vm", "usage", "v0", "--full")[1]
    expect("--full lists a day's steps", len(table.splitlines()) == 97 and "iB" in table, table)
    for words, status in (("vm usage nobody", 1), ("node usage v0", 1), ("vm usage --full", 2),
                          ("vm usage --period year", 2)):
        seen = node.ctl(*words.split())
        expect(f"{words}: {seen[1].get('error')}", seen[0] == status, seen)


def story(world):
    schedule.set_up(world)
    source, target = sorted(world.nodes, key=lambda node: "v0" not in node.vmms())
    wait_bursts("no reads are zero, not a gap", world.nodes, "v0", 0)
    count_bursts(source, "v0", 1)
    wait_bursts("both nodes count the exact bytes", world.nodes, "v0", 1)
    seen = totals(source, "v1")
    expect("another VM is not charged", not seen["disk_read_bytes"], seen)
    check_commands(source)

    must(source, "vm", "migrate", "v0", "--to", target.name)
    for node in world.nodes:
        wait_polls(node, "v0")
    count_bursts(target, "v0", 2)
    wait_bursts("the totals continue after a migration", world.nodes, "v0", 3)

    must(source, "vm", "stop", "v0")
    must(source, "vm", "rename", "v0", "web")
    must(source, "vm", "create", "v0", "--kernel", "/shared/kernel")
    wait_bursts("the history follows a rename", world.nodes, "web", 3)
    seen = totals(source, "v0")
    expect("a new VM with the old name has no history", seen["cpu_seconds"] is None, seen)

    restart(source)
    wait_bursts("the history survives a killed clusterd", [source], "web", 3)

    target.run("sh", "-c", f"rm {DATABASE}*; yes | head -c 8192 > {DATABASE}")
    restart(target)
    wait_for("a new history begins", WAIT_S, lambda: target.ctl(
        "node", "usage", target.name)[1].get("totals", {}).get("measured_s", 0) > 0)
    seen = target.run("ls", f"{DATABASE}.damaged")
    expect("a damaged file is set aside", seen[0] == 0, seen)

    target.power_off()
    wait_bursts("the history outlives the VM's last node", [source], "web", 3)


if __name__ == "__main__":
    os.environ["HOLDFAST_HISTORY_INTERVAL_MS"] = "500"
    sys.exit(cluster.one_story(__file__, story, nodes=2))

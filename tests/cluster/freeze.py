#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults that must cost no guest, on real clusterd and corosync; run it in the build directory.

Each node has a BMC and a VM that obeys the lease. STEPS="switch restarts" selects steps.
"""
import contextlib
import itertools
import os
import subprocess
import sys
import time

import cluster
import fast
import operate
import oracle
import power
import schedule
from fast import check
from schedule import must, wait_for

STOP = "corosync-cfgtool -H --force; while pidof corosync; do sleep 0.05; done"
# A quorum device that never answers keeps the real corosync in its synchronisation.
SILENT_DEVICE = """
import ctypes as c, re, subprocess, sys
class Ring(c.Structure):
    _fields_ = [("node", c.c_uint32), ("seq", c.c_uint64)]
vq, handle = c.CDLL("libvotequorum.so.8"), c.c_uint64()
text = subprocess.run(["corosync-quorumtool", "-s"], capture_output=True, text=True).stdout
node, seq = (int(x, 16) for x in re.search(r"Ring ID: +(\\w+)\\.(\\w+)", text).groups())
assert vq.votequorum_initialize(c.byref(handle), None) == 1
assert vq.votequorum_qdevice_register(handle, b"silent") == 1
assert vq.votequorum_qdevice_poll(handle, b"silent", 0, Ring(node, seq)) == 1
print(flush=True)
sys.stdin.read()
vq.votequorum_qdevice_unregister(handle, b"silent")
"""


def guest(node):
    return f"leased-{node.name}"


def shown(node, name):
    return next(vm for vm in node.ctl("status")[1]["vms"] if vm["name"] == name)


def await_writes(world, nodes):
    """Until the guests of these nodes have written again."""
    known = len(world.writes())

    def wrote():
        text = "\n".join(world.writes()[known:])
        return all(f"vm/{guest(node)} " in text for node in nodes) or "a guest is silent"
    wait_for("the guests write", 60, wrote)


@contextlib.contextmanager
def harmless(world, what):
    def identity():
        return [node.process.poll() is None and
                (power.node_of(node, node.name)["incarnation"], node.vmms())
                for node in world.nodes]
    before = identity()
    yield
    wait_for(f"{what}: all are up", schedule.CONVERGE_S, lambda: schedule.all_up(world))
    await_writes(world, world.nodes)
    check(f"{what}: no node is evicted, and no guest restarts", identity() == before,
          f"{before}; now {identity()}")


def switches_keep_away(world, nodes):
    world.heal_network()
    for one, other in itertools.combinations(world.nodes, 2):
        if one in nodes or other in nodes:
            world.cut(one, other)
    world.storage(drop=sum(1 << node.number for node in nodes))


def await_frozen(node):
    wait_for(f"{node.name} freezes", 60, lambda: shown(node, guest(node)).get("frozen") or "no")


def switch(world):
    n1, n2, n3 = world.nodes
    for node in world.nodes:
        operate.tools(node)
    must(n1, "notify", "add", "mail:ops@example.org")

    def mailed(words):
        with contextlib.suppress(FileNotFoundError):
            return words in operate.mails(world) or "no such mail"
        return "no mail"
    with harmless(world, "every switch is away, and n3 returns late"):
        switches_keep_away(world, world.nodes)
        for node in world.nodes:
            await_frozen(node)
        wait_for("a frozen node sends a notification", 60, lambda: mailed("n3: VMs are frozen"))
        cause = n1.ctl("status")[1]["frozen_reason"]
        text = n1.run("/hf/clusterd/ctl/clusterctl", "status")[1]
        check("status, vm list and why name the cause", "no LUN responds" in cause and all(
            cause in seen for seen in (text, str(n1.ctl("vm", "list")[1]),
                                       n1.ctl("why", "vm", guest(n1))[1]["here"])), text)
        check("no VM is shown as just running", "running, frozen" in text and all(
            vm.get("frozen") or vm.get("unreachable") for vm in n1.ctl("status")[1]["vms"]), text)
        switches_keep_away(world, [n3])
        await_writes(world, [n1, n2])
        wait_for("n3 is awaited", 60, lambda: bool(n1.events("AWAITED_OUTAGE", name="n3")) or "no")
        time.sleep(20)  # longer than the takeover delay
        check("the late node's VM is shown as unreachable", shown(n1, guest(n3)).get("unreachable"))
        world.storage()
        await_writes(world, [n3])
        print("ok: the LUN alone thaws the VM of n3")
        world.heal_network()
    wait_for("the log has the freeze", 60, lambda: mailed("VMs were frozen for"))
    wait_for("each node reports its freeze once", 60, lambda: (seen := sorted(
        event["name"] for event in n1.events("VMS_THAWED"))) == ["n1", "n2", "n3"] or str(seen))


def restarts(world):
    for node in world.nodes:
        with harmless(world, f"corosync restarts on {node.name}"):
            known = len(node.events(new="frozen"))
            node.run("sh", "-c", f"{STOP}; service corosync start", timeout=60)
            wait_for("the node is back", 60, lambda node=node: node.ctl(
                "cluster", "set", "--spare", "0")[0] == 0 or "no")
        check("no VM was frozen", len(node.events(new="frozen")) == known)
    owner = world.nodes[0].ctl("status")[1]["volumes"][0]["owner"]
    node = next(node for node in world.nodes if node.name == owner)
    with harmless(world, "corosync of the volume's owner needs 20 s to restart"):
        slow = "mv /usr/sbin/corosync /tmp; {}; sleep 20; mv /tmp/corosync /usr/sbin"
        node.run("sh", "-c", slow.format(STOP) + "; service corosync start", timeout=90)
    with harmless(world, "clusterd and corosync restart together on the volume's owner"):
        node.run("sh", "-c", f"kill $(pidof clusterd); {STOP}", timeout=60)
        wait_for("the node is back", 60, lambda: node.ctl(
            "cluster", "set", "--spare", "0")[0] == 0 or "no")


def sync_hang(world):
    n3 = world.nodes[2]
    with harmless(world, "corosync hangs in its synchronisation"), subprocess.Popen(
            n3.inside("python3", "-c", SILENT_DEVICE), stdin=subprocess.PIPE,
            stdout=subprocess.PIPE) as device:
        device.stdout.readline()
        n3.run("corosync-cmapctl", "-s", "runtime.force_gather", "str", "yes")
        for node in world.nodes:
            wait_for(f"{node.name} runs on its keys", 60,
                     lambda node=node: node.ctl("status")[1]["by_keys"] or "no")
        time.sleep(12)  # longer than the lease
        await_writes(world, world.nodes)
        check("the guests run during the hang", all(
            node.ctl("status")[1]["by_keys"] for node in world.nodes))
        # The device outlasts each new ring, so only a restart of corosync ends this hang.
        first = world.nodes[0]
        was = first.pids("corosync")
        wait_for("clusterd restarts corosync", 180, lambda: first.pids("corosync") != was or "no")


def fenced(world):
    """A frozen node that was fenced meanwhile kills its VMs as soon as a LUN says so."""
    n1, _, n3 = world.nodes
    must(n1, "fence", "device", "remove", "bmc3")
    switches_keep_away(world, [n3])
    await_frozen(n3)
    wait_for("the VM runs elsewhere", 120, lambda: (vm := shown(n1, guest(n3)))["state"] ==
             "running" and vm["node"] != n3.name or str(vm["reason"]))
    check("the old copy is still frozen", shown(n3, guest(n3)).get("frozen"))
    world.storage()
    wait_for("n3 kills its VMs", 60, lambda: not n3.vmms() or "not yet")
    wait_for("the VM's event names the cause", 60, lambda: any(
        "key is gone" in event["text"] for event in n3.events(name=guest(n3), new="ended")) or "no")
    world.heal_network()
    wait_for("all are up", schedule.CONVERGE_S, lambda: schedule.all_up(world))
    print("ok: a fenced node kills its frozen VMs, and says why")


def story(world):
    schedule.TOKEN_MS = 3000
    schedule.set_up(world)
    power.devices_add(world, {node: power.Bmc(world, node) for node in world.nodes})
    for node in world.nodes:
        must(node, "fence", "device", "test", f"bmc{node.number}")
        must(node, "vm", "create", guest(node), "--kernel", "/shared/kernel", "--memory", "128M",
             "--disk", f"data/{guest(node)}.img,size=1M")
        must(node, "vm", "start", guest(node), "--to", node.name)
    for step in (restarts, switch, sync_hang, fenced):
        if step.__name__ in os.environ.get("STEPS", step.__name__).split():
            step(world)
    oracle.writes_check(world.writes())


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, prepare=power.prepare, more=fast.daemon_logs))

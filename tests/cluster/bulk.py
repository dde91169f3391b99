#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands on several VMs, the timed stop, `why`, and a site power-off, on real clusterds.

usage: bulk.py [--logs DIR]      in the build directory
"""
import datetime
import re
import sys

import cluster
import schedule
from operate import expect
from schedule import must, wait_for

CLUSTERCTL = "/hf/clusterd/ctl/clusterctl"


def vms(node, *filters):
    return {vm["name"]: vm for vm in node.ctl("vm", "list", *filters)[1]["vms"]}


def running(node):
    return sorted(name for name, vm in vms(node).items() if vm["state"] == "running")


def changed(node, *args):
    """The exit code, and the VMs that the command changed, in order of completion."""
    code, reply = node.ctl(*args, timeout=200)
    if code:
        print(reply, flush=True)
    results = reply.get("results", [])
    return code, [one["name"] for one in results if one["ok"] and not one.get("skipped")]


def create(node, name):
    return node.run(CLUSTERCTL, "vm", "create", name, "--kernel", "/shared/kernel",
                    "--memory", "128M", "--disk", f"data/{name}.img,size=1M")


def selection(n1):
    must(n1, "vm", "set", "v0", "--priority", "low")
    must(n1, "vm", "set", "v2", "--priority", "high")
    expect("set by names", (0, ["v2", "v0"]),
           changed(n1, "vm", "set", "v0", "v2", "v0", "--tags", "web"))
    expect("list by tag", ["v0", "v2"], sorted(vms(n1, "--tag", "web")))
    for wrong in (("v0", "typo"), ("--tag", "typo"), ("--node", "typo")):
        expect(f"{wrong} is refused", (1, []), changed(n1, "vm", "stop", *wrong))
    expect("a usage error", (2, []), changed(n1, "vm", "set", "--all"))
    expect("a plan", 0, n1.run(CLUSTERCTL, "vm", "stop", "--all", "--plan")[0])
    expect("nothing has stopped", ["v0", "v1", "v2"], running(n1))
    expect("migrate all", 0, changed(n1, "vm", "migrate", "--all", "--to", "n2")[0])
    expect("list by node", [0, 3], [len(vms(n1, "--node", node)) for node in ("n1", "n2")])
    expect("low stops first", (0, ["v0", "v2"]),
           changed(n1, "vm", "stop", "--tag", "web", "--node", "n2"))
    expect("high starts first", (0, ["v2", "v0"]), changed(n1, "vm", "start", "--all"))
    for verb in ("pause", "resume", "reboot", "reset", "save", "start"):
        code, names = changed(n1, "vm", verb, "--tag", "web")
        expect(f"{verb} by tag", (0, ["v0", "v2"]), (code, sorted(names)))
    expect("the result names the VM", (0, "VM old created\n"), create(n1, "old"))
    expect("a failure does not hold up the others", (1, "VM old deleted\n"),
           n1.run(CLUSTERCTL, "vm", "delete", "v0", "old"))


def timed_stop(n1):
    """The guest of "deaf" ignores the power button; n1.ctl() gives up long before 100 s."""
    create(n1, "deaf")
    must(n1, "vm", "start", "deaf")
    expect("a global --timeout does not delay --force", 0,
           n1.ctl("--timeout", "100", "vm", "stop", "deaf", "--force")[0])
    must(n1, "vm", "start", "deaf")
    expect("nor does a --timeout after --force", 0,
           n1.ctl("vm", "stop", "deaf", "--force", "--timeout", "100")[0])
    must(n1, "vm", "start", "deaf")
    expect("a guest that ignores the shutdown", 0,
           n1.ctl("vm", "stop", "deaf", "--timeout", "1", "--force")[0])
    code, reply = n1.ctl("vm", "stop", "v1", "--timeout", "100", "--force")
    expect("a guest that shuts down", (0, "done"), (code, reply["state"]))
    expect("both are stopped", ["v0", "v2"], running(n1))
    must(n1, "vm", "start", "v1")


def why(n1):
    text = n1.run("env", "TZ=EAST-9", CLUSTERCTL, "why", "vm", "v1")[1]
    print(text)
    zone = datetime.timezone(datetime.timedelta(hours=9))
    times = [datetime.datetime.fromtimestamp(event["ts_ms"] // 1000, zone).strftime("%F %T")
             for event in n1.ctl("events")[1]["events"] if event["name"] == "v1"]
    expect("why has the events' times, latest first", times[::-1],
           re.findall(r"^  ([\d-]+ [\d:]+)  ", text, re.M))


def resource_runs(node):
    return node.ctl("status")[1]["resources"][0]["state"] == "running"


def site_start(world, node):
    expect("cluster start", (0, ["v2", "v1", "v0"]), changed(node, "cluster", "start"))
    expect("only what ran before runs", ["v0", "v1", "v2"], running(node))
    expect("the tags are as before", ["web"], vms(node)["v0"]["policy"]["tags"])
    wait_for("all nodes are up", schedule.CONVERGE_S, lambda: schedule.all_up(world))
    wait_for("the resource runs", schedule.CONVERGE_S, lambda: resource_runs(node))
    status = node.ctl("status")[1]
    expect("armed, and no loss counts towards a quarantine", (None, [0, 0, 0]),
           (status.get("disarmed"), [one["losses"] for one in status["nodes"]]))


def site(world):
    n1, n2, n3 = world.nodes
    must(n1, "resource", "add", "dummy", "--agent", "ocf:heartbeat:Dummy")
    expect("cluster shutdown", (0, ["v0", "v1", "v2"]), changed(n1, "cluster", "shutdown"))
    site_start(world, n3)
    expect("cluster shutdown", (0, ["v0", "v1", "v2"]), changed(n1, "cluster", "shutdown"))
    expect("a repetition changes nothing", (0, []), changed(n2, "cluster", "shutdown"))
    expect("nothing runs", ([], False), (running(n1), resource_runs(n1)))
    for node in world.nodes:
        node.power_off()
    n1.boot()
    n2.boot()
    wait_for("cluster start waits for n3", schedule.CONVERGE_S,
             lambda: "n3" in n2.ctl("cluster", "start", "--timeout", "1")[1].get("error", ""))
    n3.boot()
    site_start(world, n2)
    events = n1.ctl("events")[1]["events"]
    expect("no node was evicted or quarantined", [],
           [one["text"] for one in events if one["new"] in ("lost", "fencing", "quarantined")])


def story(world):
    schedule.set_up(world)
    selection(world.nodes[0])
    timed_stop(world.nodes[0])
    why(world.nodes[0])
    site(world)


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story))

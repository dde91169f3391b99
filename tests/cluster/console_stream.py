#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The console's event stream on real clusterds: what it costs, and that it equals the status.

usage: console_stream.py [--logs DIR]      in the build directory

Costs are counted per poll of the console, not per second, with 30 and with 300 VMs.
"""
import signal
import sys

import access
import cluster
import console_traffic as traffic
import schedule
import world as worlds
from operate import expect
from schedule import must, wait_for

SMALL, LARGE, GROWTH, POLLS = 30, 300, 1.5, 6


class Pages:
    """An administrator's and a limited operator's open page."""

    def __init__(self, world):
        self.node = world.nodes[0]
        self.relay, = traffic.consoles_start(world, [self.node])
        self.alice, self.wendy = (traffic.log_in(self.node, name) for name in ("alice", "wendy"))
        self.all, self.own = traffic.Stream(self.alice), traffic.Stream(self.wendy)
        self.streams = [(self.alice, self.all), (self.wendy, self.own)]
        self.edits = 0

    def agree(self, what):
        def check():
            for user, stream in self.streams:
                true, seen = map(traffic.steady, (traffic.true_status(user), stream.status))
                if true != seen or not true["ok"]:
                    return f"differs: {[k for k in true | seen if true.get(k) != seen.get(k)]}"
            listed, full = ([(vm["name"], vm["state"], vm.get("node")) for vm in status["vms"]]
                            for status in (self.all.status, self.alice.send("status", {})[1]))
            return listed == full or "the rows differ from those of `status`"
        wait_for(what, 90, check)
        print(f"ok: {what}")

    def after(self, *args):
        must(self.node, *args)
        self.agree(" ".join(args))

    def counts(self):
        with self.relay.lock:
            return {**self.relay.counts, "page": len(self.all.text), "limited": len(self.own.text)}

    def polls_wait(self):
        end = self.counts()["polls"] + POLLS
        wait_for("the console polls", 60, lambda: self.counts()["polls"] >= end)

    def edit(self):
        self.edits += 1
        text = f"edit {self.edits:03}"
        events = {stream: stream.seen["happened"] for stream in (self.all, self.own)}
        must(self.node, "vm", "set", "vm0", "--display-name", text)
        wait_for(f"{text} and its event arrive", 60, lambda: all(
            text.encode() in stream.text and stream.seen["happened"] > before
            for stream, before in events.items()))

    def cost(self, action):
        """The lowest of three, which leaves out the periodic update of figures."""
        samples = []
        for _ in range(3):
            before = self.counts()
            action()
            samples.append({key: n - before[key] for key, n in self.counts().items()})
        return {key: min(sample[key] for sample in samples) for key in samples[0]}

    def costs(self):
        idle, edit = self.cost(self.polls_wait), self.cost(self.edit)
        poll_bytes = idle["poller bytes"] / idle["polls"]
        return {"requests to clusterd per idle poll": idle["poller requests"] / idle["polls"],
                "bytes with clusterd per idle poll": poll_bytes,
                "idle bytes to the pages": idle["page"] + idle["limited"],
                "bytes with clusterd for an edit":
                    edit["poller bytes"] - edit["polls"] * poll_bytes,
                "bytes to the page for an edit": edit["page"],
                "bytes to the limited page for an edit": edit["limited"]}


def grown(small, large):
    return [what for what in small if large[what] > GROWTH * small[what]]


def scale(world, pages):
    costs = []
    for numbers in range(SMALL), range(SMALL, LARGE):
        names = traffic.vms_define(world, numbers, disks=True)
        traffic.tolerant_start(pages.node, names[1:1 + len(names) // SMALL])
        pages.agree(f"{numbers.stop} VMs")
        costs.append(pages.costs())
    status = pages.all.status
    expect("fault-tolerant VMs", LARGE // SMALL, sum("tolerance" in vm for vm in status["vms"]))
    expect("unprotected VMs", LARGE, len(status["unprotected"]))
    for what, small in costs[0].items():
        print(f"{what}: {small:.1f} with {SMALL} VMs, {costs[1][what]:.1f} with {LARGE}")
    expect("costs that grow with the number of VMs", [], grown(*costs))
    return costs[0]


def changes(pages, name):
    pages.after("vm", "create", name, "--kernel", "/shared/kernel", "--memory", "64M")
    pages.after("vm", "rename", name, f"{name}-renamed")
    pages.after("vm", "set", f"{name}-renamed", "--tags", "web")
    pages.after("vm", "start", f"{name}-renamed", "--to", "n1")
    pages.after("vm", "migrate", f"{name}-renamed", "--to", "n2")
    pages.after("vm", "stop", f"{name}-renamed")
    pages.after("vm", "set", f"{name}-renamed", "--tags", "other")
    pages.after("vm", "delete", f"{name}-renamed")


def tasks(pages):
    """A running task's progress arrives by itself, and only for the VMs that a page may see."""
    def progress(stream):
        return {job["name"]: job["progress"] for job in stream.status["jobs"]}

    must(pages.node, "vm", "create", "hidden", "--kernel", "/shared/kernel", "--memory", "64M")
    pages.node.run("touch", "/run/holdfast/slow-copies")
    for name in "hidden", "vm0":
        must(pages.node, "vm", "start", name, "--to", "n1")
    for name in "hidden", "vm0":
        must(pages.node, "vm", "migrate", name, "--to", "n2", "--no-wait")
    seen = {"all": set(), "own": set()}

    def advances():
        seen["all"].add(progress(pages.all).get("hidden"))
        seen["own"].add(progress(pages.own).get("vm0"))
        return all(len(values - {None}) > 1 for values in seen.values()) or f"{seen}"
    wait_for("both pages see a task advance", 60, advances)
    wait_for("the tasks end", 90, lambda: not progress(pages.all))
    pages.node.run("rm", "/run/holdfast/slow-copies")
    pages.agree("two migrations")
    for name in b"hidden", b"vm7919":
        expect(f"pages that have seen {name.decode()}", [True, False],
               [name in stream.text for stream in (pages.all, pages.own)])
    expect("the limited page has events", True, pages.own.seen["happened"] > 0)


def story(world):
    schedule.VMS = ()
    schedule.set_up(world)
    worlds.sh("ip", "addr", "add", "10.99.0.200/24", "dev", "br0")
    pages = Pages(world)
    small = scale(world, pages)

    whole = traffic.Stream(pages.alice, "stream")
    pages.streams.append((pages.alice, whole))
    pages.after("vm", "delete", f"vm{20 * 7919 % 10000}")  # frees a slot in the middle
    changes(pages, "new")
    tasks(pages)
    expect("`changes` events without the argument", 0, whole.seen["changes"])
    expect("complete statuses with the argument", 1, pages.all.seen["status"])

    pages.streams.append((pages.wendy, traffic.Stream(pages.wendy)))
    pages.agree("a page that opens later")
    pages.relay.older = True
    changes(pages, "older")
    expect("the check notices a listing of all VMs", True,
           any("clusterd" in what for what in grown(small, pages.costs())))
    pages.relay.older = False
    pages.node.signal(signal.SIGKILL, "clusterd")
    pages.after("vm", "create", "restarted", "--kernel", "/shared/kernel", "--memory", "64M")


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, nodes=2, prepare=access.link_programs))

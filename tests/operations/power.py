# SPDX-License-Identifier: GPL-2.0-or-later
"""Power operations. Each step leaves the VM running and checks what became of its memory."""
from cluster import NodeError
from model import Violation


def run(c, verb, *options, **expected):
    c.cluster.must(c.cluster.nodes[0], "vm", verb, c.step.vm, *options)
    c.runner.settle(False)
    listed = c.runner.listed(c.step.vm)
    seen = {key: listed[key] for key in expected}
    if seen != expected:
        raise Violation("state", f"after vm {verb}: {seen} instead of {expected}")


def begin(c):
    """An empty burst leaves a stamp in the guest's memory only."""
    c.guest(4, c.step.stamp, 0, 8, 1)
    expect_memory(c, True)
    if c.step.paused:
        run(c, "pause", paused=True)


def expect_memory(c, kept):
    if (c.guest(5)[0] == c.step.stamp) != kept:
        raise Violation("guest", f"VM {c.step.vm} {'lost' if kept else 'kept'} its memory")


def pause(c):
    begin(c)
    run(c, "pause", state="running", paused=True)
    try:
        c.cluster.call(c.vm_node, "guest", c.step.vm, [5], 0.3)
    except NodeError:
        run(c, "resume", paused=False)
        expect_memory(c, True)
        return
    raise Violation("guest", f"the paused guest of {c.step.vm} answered")


def save(c):
    begin(c)
    run(c, "save", state="stopped", saved=True, paused=False)
    if c.step.discard:
        run(c, "stop", "--force", saved=False)
    run(c, "start", "--to", c.step.node, state="running", saved=False, node=c.step.node)
    expect_memory(c, not c.step.discard)


def restart(c):
    begin(c)
    run(c, c.step.how, state="running", paused=False, node=c.vm_node)
    expect_memory(c, False)

# SPDX-License-Identifier: GPL-2.0-or-later
"""A power cut of either site at each step of replication and of the failovers."""
import time

from sites.relay import Relay
from sites.replicas import owner_after_cut, replicated, sites_await
from sites.world import DR, MAIN, Guest

DISKS = "raw,size=8M vhdx,size=8M,thin"
PLANNED = "prepare reply", "memory", "finish", "finish reply", "claim", "claim reply"
# Stops the workers as soon as the condition holds.
STOP_AT = "until {}; do :; done > /dev/null 2>&1; kill -STOP $(pidof protect-worker)"


def start(c, site, line):
    c.call(site, "spawn", ["clusterctl", *line.split()])


def cut_at(relay, step, victim, begin):
    """The record of that step still reaches a site that has power."""
    print(f"   {time.strftime('%T')} {victim} loses power at '{step}'")
    with relay.held(step, begin):
        relay.c.power_off(victim)
    relay.c.power_on(victim)
    relay.disconnect()


def recovers(g, safe):
    assert g.rest() >= safe
    g.write()
    g.replicated()
    assert g.every_point(g.other)[-1] >= safe


def streaming(c, victim):
    with Relay(c) as relay:
        g = Guest(c, "cut", DISKS)
        safe = g.write(300)
        cut_at(relay, "write", victim(g), lambda: c.do(MAIN, "replica enable cut"))
        sites_await(c)
        recovers(g, safe)
        for step in "commit", "ack":
            safe = g.acknowledged()
            g.replicated()
            with relay.closed():
                cut_at(relay, step, victim(g), lambda: None)
                sites_await(c, DR)
                assert g.tested(DR) >= safe
            sites_await(c)
            assert g.rest() >= safe
            g.write()
        recovers(g, safe)
        g.remove()


def cuts_sender(c):
    streaming(c, Guest.node)


def cuts_receiver(c):
    streaming(c, lambda g: g.other)


def planned(c, victim):
    with Relay(c) as relay:
        g = replicated(c, "cut", DISKS)
        for step in PLANNED:
            safe, before = g.acknowledged(), g.site
            cut_at(relay, step, victim(g), lambda: start(c, g.site, "replica failover cut"))
            g.site = owner_after_cut(c, g)
            assert g.site != before or "claim" not in step
            assert g.rest() >= safe and c.vm(g.other, "cut").get("state", "stopped") == "stopped"
            g.write()
            g.replicated()
            assert g.tested(g.other) >= safe
        g.remove()


def cuts_source(c):
    planned(c, Guest.node)


def cuts_destination(c):
    planned(c, lambda g: g.other)


def task_cut(c, line, condition):
    print(f"   {time.strftime('%T')} {DR} loses power in `{line}` at `{condition}`")
    c.shell(DR, f"clusterctl {line} --no-wait && {STOP_AT.format(condition)}")
    c.cycle(DR)
    sites_await(c, DR)


def cuts_disaster(c):
    """A test, a failover to an older point before and after the log has the VM, and the reverse."""
    files = "/clusterstorage/vol1/replicas/cut-*"
    with Relay(c) as relay:
        g = replicated(c, "cut", DISKS)
        first, safe = g.tested(DR, "1"), g.acknowledged()
        g.replicated()
        for node in c.nodes:
            c.power_off(node)
        relay.disconnect()
        task_cut(c, "replica test cut --point 1", f"ls {files}/test/*.avhdx")
        c.do(DR, "replica test cut --stop")
        for condition in f"ls {files}/*.avhdx", "clusterctl vm show cut":
            if not c.vm(DR, "cut"):
                assert g.tested(DR) >= safe
                task_cut(c, "replica failover cut --point 1 --force", condition)
        g.site = DR
        c.ctl(DR, "vm", "start", "cut")
        assert g.holds() == first
        last = g.write(300)
        for node in c.nodes:
            c.power_on(node)
        c.until(lambda: c.replica(MAIN, "cut").get("state") == "superseded")
        cut_at(relay, "hello reply", MAIN, lambda: c.do(DR, "replica reverse cut"))
        for step, victim in ("write", DR), ("commit", MAIN):
            cut_at(relay, step, victim, lambda: None)
        sites_await(c)
        recovers(g, last)
        assert "journal" not in str(c.call(DR, "files"))
        c.do(DR, "replica failover cut")
        g.site = MAIN
        checkpoint, = c.do(MAIN, "vm checkpoint list cut")["checkpoints"]
        for line in "stop cut", f"checkpoint apply cut {checkpoint['name']}", "start cut":
            c.do(MAIN, f"vm {line}")
        g.bursts = [(1, 2)]
        assert g.holds() >= safe
        g.remove()


def cut_and_detached(c):
    """Deleting the history that an interrupted failover has left keeps a detached disk."""
    g = replicated(c, "cut", DISKS)
    task_cut(c, "replica failover cut --force", "clusterctl vm show cut")
    g.site, path = DR, c.vm(DR, "cut")["disks"][1]["path"]
    c.ctl(DR, "vm", "stop", "cut", "--force")
    c.do(DR, f"vm disk remove cut vol1/{path} --keep")
    c.do(DR, "replica reverse cut")
    g.replicated()
    files = str(c.call(DR, "files"))
    assert path in files and "journal" not in files
    g.remove()


CHECKS = cuts_sender, cuts_receiver, cuts_source, cuts_destination, cuts_disaster, cut_and_detached

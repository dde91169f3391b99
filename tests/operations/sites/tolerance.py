# SPDX-License-Identifier: GPL-2.0-or-later
"""Backups and the replica of a fault-tolerant VM, across takeovers."""
from sites import backups
from sites.replicas import replicated
from sites.world import DR, MAIN


def protected(g):
    return g.c.until(lambda: g.c.vm(MAIN, g.name), lambda vm: vm["tolerance"]["protected"])


def takeovers(c):
    g = replicated(c, "tolerant")
    c.do(MAIN, "vm set tolerant --fault-tolerance on --failover-limit 100")
    backups.job(c, g.name)
    for _ in range(3):
        before, acknowledged = protected(g), g.acknowledged()
        backups.back_up(c, g.name)
        assert backups.copy_holds(g, "--target nas") >= acknowledged
        g.replicated()
        since = protected(g)["tolerance"]["since_ts_ms"]
        assert since == before["tolerance"]["since_ts_ms"], "the backup has cost the standby"
        acknowledged = g.acknowledged()
        c.shell(before["node"], "kill -KILL $(cat /run/holdfast/vm/tolerant/vmm.pid)")
        c.until(g.node, lambda node, vm=before: node == vm["tolerance"]["standby"])
        assert g.acknowledged() >= acknowledged
    last = g.rest()
    backups.back_up(c, g.name)
    g.replicated()
    assert backups.copy_holds(g, "--target nas") == g.tested(DR) == last
    c.do(MAIN, "backup-job delete tolerant")
    g.remove()

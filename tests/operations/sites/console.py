# SPDX-License-Identifier: GPL-2.0-or-later
"""Failovers and backups from the console. Needs Chromium."""
from sites.job_results import agent_vm
from sites.replicas import replicated
from sites.repository import Repository
from sites.world import DR, MAIN
from web_console import browse


def console(c):
    g = replicated(c, "db")
    last = g.rest()
    g.replicated()
    browse(c, DR, "log_in", "failovers")
    assert g.holds() == last
    g.remove()


def console_backups(c):
    agent_vm(c, "shop", "boot")
    c.do(MAIN, "vm disk add shop vol1/shop-data.raw,size=8M")
    c.shell(MAIN, "mkdir /shared/images")
    first, second = Repository(c, "a", "shop"), Repository(c, "b")
    c.do(MAIN, "backup-job run a")
    c.do(MAIN, "vm restore shop --target a --as preview --instant --copy off")
    browse(c, MAIN, "log_in", "backup_jobs")
    assert len(first.points("shop")) == len(second.points("shop")) == 2

# SPDX-License-Identifier: GPL-2.0-or-later
"""The failovers, from the console of the replica site. Needs Chromium."""
from sites.replicas import replicated
from sites.world import DR
from web_console import browse


def console(c):
    g = replicated(c, "db")
    last = g.rest()
    g.replicated()
    browse(c, DR, "log_in", "failovers")
    assert g.holds() == last
    g.remove()

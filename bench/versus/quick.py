# SPDX-License-Identifier: GPL-2.0-or-later
"""Quick migration: the guest goes into a file on the node's disk, its process ends, and another one restores it."""
from versus import live

TITLE = "Quick migration of a guest of 1 GiB that uses 128 MiB more than when idle; QEMU stops, saves and restores"


def measure(bench):
    guests = live.prepared(bench)
    return bench.rows(lambda which: live.move(bench, guests[which], "quick", "128 0")[1:], ("pause", "ms", False, 0.3))

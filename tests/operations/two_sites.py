#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas and backup jobs on two clusters."""
import argparse
import os
import subprocess
import sys
import time
import traceback

from lab import Lab
from native import backend
from run import NAMESPACES, reap_orphans
from sites import backups, mixed, replicas
from sites.world import DR, MAIN, Sites

CHECKS = {check.__name__: check
          for check in (*replicas.CHECKS, *backups.CHECKS, mixed.random_operations)}
NODES = "n1", "n2", "n3", "n4"
backend.LUNS = 4


class NativeSites(backend.Native):
    nodes = NODES


class LabSites(Lab):
    """With a round trip of 50 ms between the sites."""
    nodes = NODES

    def __init__(self, options):
        super().__init__(options)
        self.delay()

    def delay(self):
        subprocess.run([*self.command(DR), "sh", "-c", "tc qdisc replace dev $(ip -o route get "
                        f"{self.address(MAIN)} | cut -d' ' -f3) root netem delay 50ms"],
                       stdin=subprocess.DEVNULL, check=True)

    def power_on(self, node):
        super().power_on(node)
        if node == DR:
            self.delay()


def passes(options):
    name = "setup"
    c = Sites((LabSites if options.lab else NativeSites)(options),
              f"{options.build}/tests/operations/guest.bzImage")
    c.seed, c.steps = options.seed, options.steps
    try:
        c.create()
        c.pair(MAIN, DR)
        for name in options.checks or CHECKS:
            since = time.monotonic()
            CHECKS[name](c)
            print(f"ok {name} ({time.monotonic() - since:.0f} s)")
        return True
    except Exception:
        traceback.print_exc()
        c.logs(f"{options.build}/tests/operations/sites-{name}")
        return False
    finally:
        c.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stage", type=os.path.abspath)
    parser.add_argument("checks", nargs="*", help=", ".join(CHECKS))
    parser.add_argument("--turn", type=int, help="only every seventh check")
    parser.add_argument("--lab", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=8)
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    parser.set_defaults(build=os.getcwd(), token_ms=None,
                        root=os.path.realpath(f"{os.environ.get('LAB_CACHE', 'lab')}/root"))
    options = parser.parse_args()
    if options.turn is not None:
        options.checks = list(CHECKS)[options.turn % 7::7]
    if options.inside:
        reap_orphans()
    elif not options.lab:
        if reason := backend.unavailable(options):
            print(f"skipped: {reason}")
            return 77
        return subprocess.call([*NAMESPACES, sys.executable, "-Bu", *sys.argv, "--inside"])
    return int(not passes(options))


if __name__ == "__main__":
    sys.exit(main())

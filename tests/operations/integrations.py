#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The guide's pages on logins, certificates, the UPS and Ansible, with the programs that they name.

usage: integrations.py STAGE [CHECK...]      in the build directory
"""
import os
import subprocess
import sys
import time
import traceback

from integration import certificates, directory, logins, playbooks, ups, world
from native import backend, launch

sys.path.append(f"{os.path.dirname(os.path.abspath(__file__))}/../lab")
from labtool import config, layer  # noqa: E402

PACKAGES = """adcli ansible-core certbot libnss-sss libpam-sss libwebsockets17 nut-client nut-server
    oathtool pebble samba-ad-dc samba-ad-provision sssd-ad""".split()
CHECKS = (logins.tags, logins.second_factor, logins.browser, certificates.own_ca,
          certificates.acme, directory.active_directory, playbooks.ansible, ups.power_failure)


class Nodes(backend.Native):
    def prepare(self):
        super().prepare()
        backend.ip("link set lo up", "addr add 10.99.0.200/24 dev br0")
        tree, self.options.root = self.options.root, f"{self.base}/root"
        subprocess.run(["mount", "--mkdir", "-t", "overlay", "-o",
                        f"lowerdir={tree}-integrations:{tree}", "overlay", self.options.root],
                       check=True)


def main():
    if not launch.unavailable():  # the download needs the network, which isolation takes away
        os.environ.setdefault("LAB_CACHE", os.path.abspath("lab"))
        layer.directory(config.Lab(), launch.defaults()["root"], "integrations", PACKAGES)
    options = launch.isolated(sys.argv[1], 10000)
    backend.LUNS = 3
    c = world.World(Nodes(options), f"{options.build}/tests/operations/guest.bzImage")
    known, failed = {check.__name__: check for check in CHECKS}, False
    try:
        c.create()
        for name in sys.argv[2:] or known:
            since = time.monotonic()
            try:
                known[name](c)
                print(f"ok {name} ({time.monotonic() - since:.0f} s)")
            except Exception:  # the other checks are independent
                failed = True
                print(f"FAILED {name}: {traceback.format_exc()}")
    finally:
        c.logs("operations-logs/integrations")
        c.close()
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())

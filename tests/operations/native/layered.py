# SPDX-License-Identifier: GPL-2.0-or-later
"""Test programs whose native nodes need further Debian packages: PROGRAM STAGE [CHECK...]"""
import os
import subprocess
import sys
import time
import traceback

from native import backend, launch

sys.path.append(f"{os.path.dirname(os.path.abspath(__file__))}/../../lab")
from labtool import config, layer  # noqa: E402


class Nodes(backend.Native):
    layer, packages = "", ()

    @classmethod
    def download(cls, lab, tree):
        """Runs before isolation takes the network away."""
        layer.directory(lab, tree, cls.layer, cls.packages)

    def prepare(self):
        super().prepare()
        self.tree, self.options.root = self.options.root, f"{self.base}/root"
        upper = layer.directory_path(self.tree, self.layer, self.packages)
        subprocess.run(["mount", "--mkdir", "-t", "overlay", "-o", f"lowerdir={upper}:{self.tree}",
                        "overlay", self.options.root], check=True)


def main(nodes, world, checks, logs):
    """nodes and world are classes. Returns the exit status."""
    if not launch.unavailable():
        os.environ.setdefault("LAB_CACHE", os.path.abspath("lab"))
        nodes.download(config.Lab(), launch.defaults()["root"])
    options = launch.isolated(sys.argv[1], 10000)
    c = world(nodes(options), f"{options.build}/tests/operations/guest.bzImage")
    known, failed = {check.__name__: check for check in checks}, False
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
        c.logs(f"operations-logs/{logs}")
        c.close()
    return int(failed)

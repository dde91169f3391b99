# SPDX-License-Identifier: GPL-2.0-or-later
"""The short story of `./quickstart`: one small guest, a live migration and a power cut."""
import shutil

from .story import GUEST, OUTSIDE, Story
from .tools import run

STEPS = ["lab", "cluster", "volume", "link", "boot", "live", "power"]


class Short(Story):
    """The nodes boot with the installed files of the build, so no package is needed."""
    vms = ("a",)
    memory = "128M"
    cpus = {"a": "1"}
    lab_options = ("--keep-root", "--small")
    root_tree = "root-small"

    def __init__(self, options):
        super().__init__(options)
        self.lost_node_returns = getattr(options, "keep", False)

    def stage_build(self):
        self.lab.call("build-root", "--small", seconds=1800)
        shutil.rmtree(self.stage, ignore_errors=True)
        run(["make", "-s", "-C", self.build, GUEST, *OUTSIDE, "install", f"DESTDIR={self.stage}"],
            1800)
        self.stage_guest()

    def install(self, node):
        pass

# SPDX-License-Identifier: GPL-2.0-or-later
"""One node with a backup of the VM "files", whose disks come from make-disks."""
import os
import random
import tempfile
from pathlib import Path

from cluster import Cluster
from operations import MACHINE

NODE = "n1"
SHARED = "/mnt/shared"  # the node's /shared
DISKS = f"{SHARED}/disks"
MODIFIED_S = 1600000000
MARKUP = "<img src=x> & 100%; a+b=c#?.txt"
TREE = {"empty": b"", "Résumé 日本.txt": b"text\r\n" * 50000, MARKUP: b"markup",
        "a/b/random": random.Random(1).randbytes((9 << 20) + 1),
        "a/zeros": b"x" + bytes((4 << 20) - 1)}


def tree_write(top):
    for name, data in TREE.items():
        path = Path(top, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        os.utime(path, (MODIFIED_S, MODIFIED_S))


def tree_read(top):
    return {str(path.relative_to(top)): path.read_bytes()
            for path in top.rglob("*") if path.is_file()}


def refused(reply, text):
    assert reply.status in (1, 2) and text in str(reply.body), reply.body


class World(Cluster):
    target = "nas"
    spki = None  # of the console, once it runs

    def create(self):
        self.setup_s = 900  # the appliance may be emulated
        super().create()
        self.shell(NODE, "cp /shared/disks/disk? /clusterstorage/vol1 && mkdir /shared/nas")
        self.must(NODE, "vm", "create", "files", *MACHINE,
                  *(f"--disk=vol1/disk{n}" for n in (1, 2, 3)))
        self.back_up("nas", "/shared/nas")

    def back_up(self, target, location):
        self.target = target
        for line in (f"backup-target add {target} --location {location}",
                     f"backup-job create {target} --target {target} --vms files --schedule manual",
                     f"backup-job run {target}"):
            self.must(NODE, *line.split())

    def list(self, *words):
        return self.ctl(NODE, "backup-file", "list", "files", *words, "--target", self.target)

    def entries(self, path):
        reply = self.list(path)
        assert not reply.status, reply
        return {entry["name"]: entry for entry in reply.body["entries"]}

    def extract(self, path, *options, to=None):
        """The reply, and the destination as this process sees it."""
        to = to or Path(tempfile.mkdtemp(dir=SHARED))
        return self.ctl(NODE, "backup-file", "extract", "files", path, f"/shared/{to.name}",
                        "--target", self.target, *options), to

    def appliances(self):
        return self.shell(NODE, "pgrep qemu-system || true").split()

    def metric(self, name):
        return int(self.shell(NODE, f"clusterctl metrics | grep ^holdfast_backup_file_{name}")
                   .split()[1])

#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The console's wizards and forms in Chromium, with real clusterd, csvd and vmm.

usage: web_console.py STAGE      in the build directory; screenshots go to console-shots
"""
import hashlib
import os
import random
import shutil
import subprocess
import sys

import native.backend
from cluster import Cluster, wait_until
from files import merge_control
from files.program import Directory
from guest_os import UEFI_STAND_IN
from native import launch
from native.backend import Native, ip
from operations import MACHINE

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster"))
import console_setup  # noqa: E402

PARTS = ("log_in", "drill", "merge_forms", "from_iso", "windows", "from_cloud_image", "disk_forms",
         "pending_forms",
         "checkpoint_forms", "vm_forms", "task_forms", "fault_tolerance", "file_forms",
         "volume_forms", "cluster_forms", "witness_forms", "protection", "operator")
IMAGE_BYTES = 9 << 20


def console_start(c, node):
    console_setup.share(f"{c.backend.base}/shared", c.backend.options.build)
    ip("link set lo up", "addr add 10.99.0.200/24 dev br0")
    c.shell(node, f"{console_setup.USERS}\n/shared/console/start")
    ready = (f"{console_setup.LISTENS} && "
             '[ "$(stat -c %U /run/holdfast/console.sock)" = holdfast-console ] || echo no console')
    wait_until(c.setup_s, "stuck", lambda: c.shell(node, ready))
    return console_setup.spki(c.shell(node, "cat /run/keys/console.pem"))


def browse(c, node, *arguments):
    browse_again(c, node, console_start(c, node), *arguments)


def browse_again(c, node, spki, *arguments):
    subprocess.run([*console_setup.BROWSER, "--url", f"https://{node}:7403",
                    "--map", f"{node}={c.backend.address(node)}", "--spki", spki, *arguments],
                   check=True)


def outage(c, spki):
    for name, node in ("near", "n1"), ("far", "n2"):
        c.must("n1", "vm", "create", name, *MACHINE, "--disk", f"vol1/{name}.img,size=4M")
        c.must("n1", "vm", "start", name, "--to", node)
    browse_again(c, "n1", spki, "log_in", "running")  # the console keeps this list of VMs
    c.backend.switch("down")
    try:
        browse_again(c, "n1", spki, "frozen")
    finally:
        c.backend.switch("up")
    browse_again(c, "n1", spki, "log_in", "thawed")
    for name in "near", "far":
        c.must("n1", "vm", "stop", name, "--force")
        c.must("n1", "vm", "delete", name)


def play(c):
    spki = console_start(c, "n1")
    outage(c, spki)
    image, data = f"{c.backend.base}/image", random.Random(1).randbytes(IMAGE_BYTES)
    with open(image, "wb") as file:
        file.write(data)
    c.call("n2", "spawn", ["flock", "/clusterstorage/vol1/<i>nightly.lock", "sleep", "infinity"])
    merging = merge_control.checkpointed(Directory(c, "merging"), "merging")
    merging.ctl("stop")
    c.shell("n1", "rmdir /clusterstorage/vol1/merging")
    c.shell("n1", UEFI_STAND_IN)
    browse_again(c, "n1", spki, "--image", image, *PARTS)
    for name, disk in (("installer", 1), ("cloud", 0), ("imported", 0), ("renamed", 0)):
        path = "{volume}/{path}".format(**c.must("n2", "vm", "show", name)["vm"]["disks"][disk])
        seen = c.shell("n2", f"qemu-img convert /clusterstorage/{path} /shared/raw && "
                             f"head -c {IMAGE_BYTES} /shared/raw | sha256sum")
        assert seen.split()[0] == hashlib.sha256(data).hexdigest(), path
    c.shell("n2", "grep -q 'ssh-ed25519 AAAA alice' /clusterstorage/vol1/cloud-seed.img")
    print("ok: another node reads the uploaded bytes in the disks of four VMs, and the SSH key")


def main():
    options = launch.isolated(sys.argv[1], 10000,
                              missing=not shutil.which("chromedriver") and "no Chromium")
    native.backend.LUNS = 3  # two volumes and a witness
    c = Cluster(Native(options), f"{options.build}/tests/operations/guest.bzImage")
    try:
        c.create()
        play(c)
    finally:
        c.logs("operations-logs/console")
        c.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())

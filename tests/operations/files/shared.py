# SPDX-License-Identifier: GPL-2.0-or-later
"""Files that several VMs read: templates of linked clones, and read-only images."""
import signal

from agent import STORAGE
from cluster import wait_until
from model import Disk
from operations import MACHINE
from runner import disks_of

CONTENTS = Disk(16384).written(100, 64, 7)


def image_make(d, name):
    d.cluster.call("n1", "image_make", f"{STORAGE}/vol1/{name}", CONTENTS, ["-O", "raw"], "never")


def unchangeable(d, name):
    for node in d.nodes[:2]:
        for change in ("dd if=/dev/zero bs=4k count=1 conv=notrunc,fsync of=$f", "truncate -s 0 $f",
                       "fallocate -p -l 1M $f", "fallocate -l 9M $f", "mv $f $f.new"):
            d.cluster.shell(node, f"f={STORAGE}/vol1/{name}; ! {change}")


def survive(d, guests):
    """An owner change and a restart of csvd keep the shares."""
    d.cluster.must("n1", "volume", "move", "vol1", d.nodes[2])
    d.cluster.call(d.nodes[1], "send_signal", "csvd", signal.SIGKILL)
    d.settle()
    for name, disk in guests.items():
        node = d.cluster.must("n1", "vm", "show", name)["vm"]["node"]
        assert disks_of(d.cluster.call(node, "guest_disks", name, 120)) == (disk,), name


def remove(d, names):
    for name in names:
        d.cluster.must("n1", "vm", "stop", name)
        d.cluster.must("n1", "vm", "delete", name)


def linked_clones(d):
    cluster, guests = d.cluster, {}
    image_make(d, "gold.img")
    cluster.must("n1", "vm", "create", "gold", *MACHINE, "--disk", "vol1/gold.img")
    assert cluster.ctl("n1", "vm", "clone", "gold", "x", "--linked").body["code"] == "EINVAL"
    cluster.must("n1", "vm", "set", "gold", "--template", "on")
    for stamp, node in enumerate((d.nodes[0], d.nodes[1], d.nodes[1]), 10):
        name = f"clone{stamp}"
        cluster.must("n1", "vm", "clone", "gold", name, "--linked")
        cluster.must("n1", "vm", "start", name, "--to", node)
        assert cluster.call(node, "guest", name, [3, 0, 110, 3, stamp], 120)[0] == 0
        guests[name] = CONTENTS.written(110, 3, stamp)
    assert {disk["mode"] for disk in d.access(1, False)["disks"]} == {"direct"}
    cluster.must("n1", "vm", "set", "gold", "--template", "off")
    assert "sealed" in cluster.ctl("n1", "vm", "start", "gold").body["error"]
    cluster.must("n1", "vm", "delete", "gold")
    survive(d, guests)
    remove(d, guests)
    cluster.shell("n2", f"cd {STORAGE}/vol1 && ! ls clone* && ln gold.img alias.img")
    unchangeable(d, "alias.img")
    cluster.must("n1", "vm", "create", "alias", *MACHINE[:4], "--disk", "vol1/alias.img")
    assert "sealed" in cluster.ctl("n1", "vm", "start", "alias").body["error"]
    remove(d, ["alias"])
    cluster.shell("n2", f"cd {STORAGE}/vol1 && rm gold.img alias.img")


def shared_image(d):
    cluster, guests = d.cluster, dict.fromkeys(("a", "b", "c"), CONTENTS)
    image_make(d, "setup.iso")
    for name, node in zip(guests, (d.nodes[0], d.nodes[1], d.nodes[1])):
        cluster.must("n1", "vm", "create", name, *MACHINE, "--disk", "vol1/setup.iso,readonly")
        cluster.must("n1", "vm", "start", name, "--to", node)
    reply = cluster.ctl("n1", "vm", "create", "writer", *MACHINE, "--disk", "vol1/setup.iso")
    assert reply.body["code"] == "EBUSY", reply
    cluster.must("n1", "vm", "migrate", "a", "--to", d.nodes[1])
    remove(d, [guests.popitem()[0]])
    survive(d, guests)
    unchangeable(d, "setup.iso")
    remove(d, guests)
    # A restarted csvd closes a disk when it notices that the vmm has exited.
    wait_until(cluster.setup_s, "stuck", lambda: cluster.shell(
        "n2", f"cd {STORAGE}/vol1; (echo new > setup.iso && rm setup.iso) 2>&1 || true"))


TESTS = linked_clones, shared_image

# SPDX-License-Identifier: GPL-2.0-or-later
"""Live migration between n1 and n2, heard from outside.  Ours is `clusterctl vm migrate`, with its disk on a volume, by TLS.
QEMU's is in the clear, with its disk on the second LUN, which is overwritten; no cluster decides anything for it.

Makes a cluster of the two nodes if they are in none, and leaves it.
"""
import json
import shlex
import shutil
from typing import Any

from benchlab import SOURCE, StoryError
from story.tools import run, wait
from versus import live, peers

TITLE = "Live migration of a guest of 1 GiB from node to node, ours through the cluster"
NODES = ("n1", "n2")
ADDRESSES = {"vmm": "10.77.3.96", "qemu": "10.77.3.97"}
QMP_PORT = 7600


def sh(script):
    """With the functions of the lab's tests."""
    return run(["bash", "-c", f"for f in lib cluster; do . {shlex.quote(peers.LAB)}/$f.sh; done; {script}"], 1200).out.strip()


def append(which):
    return f"console=ttyS0 quiet hf.ip={ADDRESSES[which]}/24 hf.size_mib=16 hf.ram_mib=1 hf.interval_ms=1000"


class Pair:
    """Both guests, which go back and forth."""

    def __init__(self, benches):
        self.first, self.lab = benches[0], benches[0].lab
        self.moves = dict.fromkeys(peers.PEERS, 0)
        self.hosts = [m["addresses"] for m in self.lab.status()["machines"] if m["name"] in NODES]
        self.qemus = [bench.guest("qemu", memory=1024) for bench in benches]
        for bench, guest in zip(benches, self.qemus):
            bench.sh(f"sed -i s/{peers.BRIDGE}/vmbr0/ {bench.dir}/tap-up")
            guest.append, guest.disks = append("qemu"), [self.lab.device(2)]
        for path in (f"{SOURCE}/bench/versus/mover", f"{peers.LAB}/vmm/vmmctl"):
            shutil.copy(path, self.first.work.name)

    def qmp(self, number):
        return [self.hosts[number % 2]["mgmt"], QMP_PORT + number]

    def launch(self, number, options=""):
        return self.qemus[number % 2].launch(f"-qmp tcp:0.0.0.0:{QMP_PORT + number},server=on,wait=off {options}")

    def start(self):
        d = self.first.dir
        self.first.sh(f"clusterctl vm create bench --kernel {d}/vmlinuz --initrd {d}/initrd --append '{append('vmm')}' --memory 1G"
                      " --disk vol1/bench.img,size=16M --net vmbr0 && clusterctl vm start bench --to n1 --timeout 600", seconds=900)
        self.first.sh(self.launch(0))
        for which, address in ADDRESSES.items():
            wait(f"the guest under {which}", 600, lambda address=address: sh(f"guest_says {address} stamp; true"))

    def move(self, which, load):
        number = self.moves[which] = self.moves[which] + 1
        node = NODES[number % 2]
        order = {"peer": which, "how": "cluster", "generation": number, "address": ADDRESSES[which], "load": load, "old": None,
                 "ping": ["chroot", peers.ROOT, "ping"]}
        if which == "vmm":
            order["command"] = self.lab.argv(node, ["clusterctl", "vm", "migrate", "bench", "--to", node, "--live", "--timeout", "600"])
        else:
            order |= {"old": self.qmp(number - 1), "new": self.qmp(number), "uri": f"tcp:{self.hosts[number % 2]['cluster']}:{QMP_PORT + 500 + number}",
                      "command": self.lab.argv(node, ["sh", "-c", self.launch(number, "-incoming defer")])}
        return run(["ip", "netns", "exec", self.lab.netns(), "python3", f"{self.first.work.name}/mover", json.dumps(order)], 900).out.split()


def measure(bench: Any, loads: Any = live.LOADS) -> Any:
    if bench.node != "n1" or len(bench.lab.luns()) < 2:
        raise StoryError("needs --node n1, and a lab with two nodes and two LUNs")
    if bench.sh(f"wipefs -n {bench.lab.device(2)}"):
        raise StoryError("the second LUN must hold nothing: it would be overwritten")
    if not bench.ok("test -d /clusterstorage/vol1"):
        sh("cluster_with_volume n1 n2")
    with peers.Bench(bench.lab, "n2", bench.runs) as other:
        pair = Pair([bench, other])
        try:
            pair.start()
            return [row for what, load in loads for row in live.rows(bench, what, lambda which, load=load: pair.move(which, load), gap_goal=0.8)]
        finally:
            bench.sh("clusterctl vm stop bench --force; clusterctl vm delete bench", check=False)

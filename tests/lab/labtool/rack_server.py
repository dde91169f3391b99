# SPDX-License-Identifier: GPL-2.0-or-later
"""The native backend of tests/operations with the lab's networks, for rack.py.

It runs in the lab's network namespace and a mount namespace of its own.
"""
import base64
import json
import os
import socket
import subprocess
import sys
from types import SimpleNamespace

from . import net
from .config import SOURCE, Lab, address, machines

sys.path.insert(0, f"{SOURCE}/tests/operations")
from native import backend  # noqa: E402

# A test is root on this machine's kernel, so it gets no right to change that kernel.
ENTER = ("setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-sys_rawio "
         "nsenter --target {pid} --mount --uts --ipc --net --pid env -i -C /root HOME=/root "
         "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
NODE_DISK = "2g"


class Rack(backend.Native):
    def __init__(self, lab):
        self.lab, self.state = lab, lab.load()
        self.nodes = machines(self.state)
        backend.LUNS, backend.LUN_BYTES = self.state["luns"], self.state["lun_bytes"]
        super().__init__(SimpleNamespace(token_ms=None, **self.state))

    def prepare(self):
        for lun in range(backend.LUNS):
            image = self.lab.path(f"lun{lun + 1}.img")
            with open(image, "wb") as file:  # `lab status` reads only its size
                file.truncate(backend.LUN_BYTES)
            if self.state["record"]:
                self.blockfs.send(f"{image}.record.000", lun)
        for node in self.nodes:
            os.mkdir(self.lab.path(node))
            subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", f"size={NODE_DISK}", "tmpfs",
                            f"{self.base}/{node}"], check=True)

    def plug(self, node):
        _, pid, mapper = self.running[node]
        for lun, disk in enumerate(mapper.disks):
            self.blockfs.send(f"@{self.base}/shared/lun{lun}.sock", disk.number, node[1:])
        unplugged = self.lab.load()["links"].get(node, {})
        inside = ["link set lo up", "link add vmbr0 up type bridge stp_state 0 forward_delay 0"]
        for number, name in enumerate(net.nics(node)):
            cable = net.tap_name(node, name)
            backend.ip(f"link add {cable} type veth peer name eth{number} "
                       f"address {net.mac(node, name)} netns {pid}",
                       f"link set {cable} master br-{name} {unplugged.get(name, 'up')}")
            inside += [f"link set eth{number} up",
                       f"link set eth{number} master vmbr0" if name == "vm"
                       else f"address add {address(node, name)}/24 dev eth{number}"]
        backend.ip(*inside, pid=pid)
        with open(self.lab.path(node, "enter"), "w", encoding="ascii") as file:
            print(*ENTER.format(pid=pid).split(), sep="\n", file=file)

    def power_off(self, node):
        os.unlink(self.lab.path(node, "enter"))
        backend.ip(*(f"link delete {net.tap_name(node, name)}" for name in net.nics(node)))
        super().power_off(node)

    def write(self, lun, offset, data):
        """As the array itself would."""
        with open(f"{self.blockfs.directory}/files/{lun - 1}", "r+b", 0) as file:
            os.pwrite(file.fileno(), base64.b64decode(data), offset)

    def slow_lun(self, lun, rate):
        self.blockfs.behave(lun - 1, rate=rate)

    def array(self, fault):
        if fault == "ignores-flushes":
            for lun in range(backend.LUNS):
                self.blockfs.cache_enable(lun)
        elif fault == "loses-cache":
            for lun in range(backend.LUNS):
                self.blockfs.cache_lose(lun, 1)
        else:
            self.blockfs.send("#", ("sound", "ignores-abort", "serves-all").index(fault))

    def close(self):
        self.luns_set("up")
        for node in list(self.running):
            self.power_off(node)


def main():
    lab = Lab()
    rack = Rack(lab)
    with socket.create_server(f"{lab.sock}/rack", family=socket.AF_UNIX) as listener:
        print("ready", flush=True)
        while True:
            with listener.accept()[0] as client:
                method, *arguments = json.loads(client.makefile().readline())
                getattr(rack, method)(*arguments)
                client.sendall(b"ok\n")


if __name__ == "__main__":
    main()

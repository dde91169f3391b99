# SPDX-License-Identifier: GPL-2.0-or-later
"""csvd at its limits, driven through its control socket: n1 owns all volumes, n2 is a client."""
import json
import os
import shutil
import socket
import subprocess
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from cluster import wait_until
from native.devmapper import Device

LUN_BYTES = 1 << 30
VMS = 8000
OPEN_FILES = 8300
DIRECTORIES = 15
IDLE_S = 5
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
HOLD_FILES = f"""
import concurrent.futures, os, resource
resource.setrlimit(resource.RLIMIT_NOFILE, ({OPEN_FILES} + 10,) * 2)
def hold(part):
    os.mkdir(f"/clusterstorage/v0/{{part}}")
    for i in range(part, {OPEN_FILES}, {DIRECTORIES}):
        os.open(f"/clusterstorage/v0/{{part}}/{{i}}.img", os.O_RDWR | os.O_CREAT)
list(concurrent.futures.ThreadPoolExecutor({DIRECTORIES}).map(hold, range({DIRECTORIES})))
"""


def openssl(directory, arguments):
    subprocess.run(["openssl", *arguments.split()], cwd=directory, check=True, capture_output=True)


class Csvd:
    def __init__(self, cluster, node, count):
        backend = cluster.backend
        self.cluster, self.node, self.home = cluster, node, f"{backend.base}/shared/{node}"
        cluster.connect(node)
        _, pid, mapper = backend.running[node]
        for i in range(count):
            mapper.disks.append(Device(backend.blockfs, segments=[(LUN_BYTES, 0, i * LUN_BYTES)]))
            os.mknod(f"/proc/{pid}/root/dev/lun{i}", 0o60600, mapper.disks[-1].dev)
        tls = f"{self.home}/tls"
        os.makedirs(tls)
        shutil.copy(f"{backend.base}/ca.pem", tls)
        openssl(tls, f"req {NEW_KEY} -keyout csvd.key -out csr -subj /CN={node}/OU=csvd")
        openssl(tls, f"x509 -req -in csr -CA ca.pem -CAkey {backend.base}/ca.key -out csvd.pem")
        self.pid = int(self.shell(
            f"HOLDFAST_RUN_DIR=/shared/{node} HOLDFAST_STATE_DIR=/shared/{node} "
            "/usr/libexec/holdfast/csvd > /run/holdfast/csvd.log 2>&1 < /dev/null & echo $!"))
        self.shell("until grep -q ready /run/holdfast/csvd.log; do sleep 0.1; done")
        self.call("configure", node=int(node[1]), name=node, address=backend.address(node), epoch=1,
                  nodes=[{"id": int(n[1]), "name": n, "address": backend.address(n)}
                         for n in backend.nodes])

    def shell(self, line):
        return self.cluster.shell(self.node, line)

    def call(self, verb, **arguments):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(f"{self.home}/csvd.sock")
            connection.sendall(json.dumps({"id": 1, "do": verb, **arguments}).encode() + b"\n")
            reply = next(r for r in map(json.loads, connection.makefile()) if "id" in r)
        assert reply["ok"], reply
        return reply["result"]

    def inactive(self):
        return [(v["name"], v["state"], v["reason"])
                for v in self.call("status", brief=True)["volumes"] if not v["space"]]

    def cpu_s(self):
        fields = self.shell(f"cat /proc/{self.pid}/stat").split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def report(self):
        before = self.cpu_s()
        time.sleep(IDLE_S)
        print(f"{self.node}: idle CPU {(self.cpu_s() - before) / IDLE_S:.1%},", *self.shell(
            f"cd /proc/{self.pid}; grep -E 'VmRSS|Threads' status; echo fds:; ls fd | wc -l"
        ).split())


def grants_check(owner, client):
    """Only the last VM runs on the client, so the client may write to no other VM's disk."""
    client.shell(f"python3 -c '{HOLD_FILES}'")
    paths = [f"{i % DIRECTORIES}/{i}.img" for i in range(VMS)]
    vms = [{"vm": f"vm-{i:060}", "disks": [paths[i]],
            "holders": [{"node": 2 if i == VMS - 1 else 3, "generation": 1}]} for i in range(VMS)]
    began = time.monotonic()
    owner.call("vms", volume="v0", seq=1, vms=vms)
    print(f"{VMS} grants, {len(json.dumps(vms))} bytes: {time.monotonic() - began:.2f} s")
    client.shell(f"cd /clusterstorage/v0 && echo x >> {paths[-1]} && ! echo x >> {paths[-2]}")


def check(cluster, count):
    backend = cluster.backend
    cluster.setup_s = 600
    openssl(backend.base, f"req -x509 {NEW_KEY} -keyout ca.key -out ca.pem -subj /CN=test")
    shutil.copy(f"{backend.options.build}/csvtool", f"{backend.base}/shared")
    owner, client = Csvd(cluster, "n1", count), Csvd(cluster, "n2", count)
    ids = [str(uuid.uuid4()) for _ in range(count)]
    owner.shell(" && ".join(f"/shared/csvtool format /dev/lun{i} v{i} {ids[0]} {ids[i]}"
                            for i in range(count)))

    def attach(i):
        for csvd in owner, client:
            csvd.call("attach", volume=f"v{i}", uuid=ids[i], lun=f"lun{i}", device=f"/dev/lun{i}",
                      prkey=f"c5000000000000{csvd.node[1]}1")
        owner.call("own", volume=f"v{i}", term=1, members=[1, 2], fresh=True)
        client.call("owner", volume=f"v{i}", term=1, owner=1, address=backend.address("n1"))

    with ThreadPoolExecutor(count) as pool:
        list(pool.map(attach, range(count)))
    wait_until(cluster.setup_s, "stuck", lambda: owner.inactive() or client.inactive())
    client.shell("cd /clusterstorage && for v in *; do echo $v > $v/name; done")
    names = owner.shell("cat /clusterstorage/*/name").split()
    assert names == sorted(f"v{i}" for i in range(count)), names
    print(f"{count} volumes written on n2 and read on n1")
    owner.report()
    client.report()
    grants_check(owner, client)
    print(f"ok {count} volumes, {OPEN_FILES} open files and {VMS} grants on one")

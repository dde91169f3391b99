# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of the console's event stream, and a relay that counts the requests to clusterd."""
import collections
import contextlib
import http.client
import json
import os
import socket
import threading
from pathlib import Path

import access
import console
import schedule
from oracle import Violation

FIGURES = {"since_ms", "age_ms", "latency_us", "log", "store", "used", "free", "traffic", "figures",
           "cost", "lag_ms"}
LIMITED = """groupadd web; useradd --no-create-home --groups web wendy
echo wendy:ecila | chpasswd"""


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


class Relay:
    """Between a node's console and its clusterd.

    counts has "requests", "bytes", and "polls" for the status. "poller requests" and "poller bytes"
    are those of the connection that polls, without the console's timers. While `older` is set,
    clusterd refuses the verb `changes`, as earlier releases do.
    """

    def __init__(self, world, node):
        self.node, self.older, self.counts = node, False, collections.Counter()
        self.lock, self.pollers = threading.Lock(), set()
        self.listener = socket.socket(socket.AF_UNIX)
        path = f"{world.shared}/{node.name}.sock"
        self.listener.bind(path)
        os.chmod(path, 0o666)
        self.listener.listen()
        spawn(self.accept)

    def accept(self):
        while True:
            near, far = self.listener.accept()[0], socket.socket(socket.AF_UNIX)
            if far.connect_ex(f"/proc/{self.node.pid}/root/run/holdfast/console.sock"):
                near.close()
                continue
            spawn(self.copy, near, far, self.requests(near))
            spawn(self.copy, far, near, iter(lambda far=far: far.recv(1 << 20), b""))

    def count(self, ends, what, amount):
        with self.lock:
            self.counts[what] += amount
            self.counts[f"poller {what}"] += amount if self.pollers & ends else 0

    def requests(self, near):
        for line in near.makefile("rb"):
            message = json.loads(line)
            verb = message.get("request", message)["do"]
            if verb in ("changes", "summary") and "by" not in message:
                self.pollers.add(near)
                self.count({near}, "polls", 1)
            self.count({near}, "requests", 1)
            yield line.replace(b'"changes"', b'"unknown"') if self.older else line

    def copy(self, source, sink, pieces):
        with contextlib.suppress(OSError):
            for piece in pieces:
                self.count({source, sink}, "bytes", len(piece))
                sink.sendall(piece)
        for end in source, sink:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def consoles_start(world, nodes):
    """Starts a console on each node, with the user wendy for the tag web. Returns the relays."""
    console.share(world.shared, world.build)
    start = Path(world.shared, "console/start")
    start.write_text(start.read_text("ascii").replace(
        "--keys", "--socket /shared/$(hostname).sock --keys"), "ascii")
    relays = [Relay(world, node) for node in nodes]
    for node in nodes:
        console.serve(node)
        node.run("sh", "-c", LIMITED)
    schedule.must(nodes[0], "role", "grant", "web", "operator", "--tags", "web")
    return relays


def log_in(node, name):
    return access.User(name, node.run("cat", "/run/keys/ca.pem")[1], f"10.99.0.{node.number}")


def applied(status, changes):
    """As docs/guide/api.md describes it."""
    status = {key: value for key, value in {**status, **changes.get("set", {})}.items()
              if key not in changes.get("unset", ())}
    for key, splices in changes.get("splice", {}).items():
        status[key] = list(status[key])
        for index, removed, rows in splices:
            status[key][index:index + removed] = rows
    return status


class Stream:
    """An open event stream. `text` has all that has arrived; `seen` counts events by name."""

    def __init__(self, user, path="stream?changes=true"):
        self.status, self.text, self.seen = {}, bytearray(), collections.Counter()
        link = http.client.HTTPSConnection(user.address, 7403, context=user.tls)
        link.request("GET", f"/api/v1/{path}", headers=user.headers)
        self.socket = link.sock
        self.response = link.getresponse()
        if self.response.status != 200:
            raise Violation(f"{path}: {self.response.status} {self.response.read()}")
        spawn(self.read)

    def read(self):
        event = None
        with contextlib.suppress(OSError):
            for line in self.response:
                self.text += line
                if line.startswith(b"event: "):
                    event = line[7:].decode().strip()
                elif line.startswith(b"data: ") and line.endswith(b"\n"):
                    self.take(event, json.loads(line[6:]))

    def take(self, event, data):
        if event == "status":
            self.status = data
        elif event == "changes":
            self.status = applied(self.status, data)
        self.seen[event] += 1

    def close(self):
        socket.socket.shutdown(self.socket, socket.SHUT_RDWR)


def steady(value):
    """Without the members that change while nothing happens."""
    if isinstance(value, dict):
        return {key: steady(item) for key, item in value.items() if key not in FIGURES}
    return [steady(item) for item in value] if isinstance(value, list) else value


def true_status(user):
    status, page = user.send("summary", {})[1], {"next": 0}
    while status["ok"] and page.get("next") is not None:
        page = user.send("vm-list", {"from": page["next"]})[1]
        status["vms"] += page.get("vms", ())
    return status


def vms_define(world, numbers, disks=False):
    """Stopped VMs, in no order of names. Every tenth has the tag web."""
    vms = [{"name": f"vm{i * 7919 % 10000}", "memory_mib": 64, "cpus": 1,
            "kernel": "/shared/kernel", "policy": {"tags": [] if i % 10 else ["web"]},
            "disks": [{"volume": "data", "path": f"{i}.img", "size": 1 << 20}] if disks else []}
           for i in numbers]
    Path(world.shared, "vms.json").write_text(
        json.dumps({"format": "holdfast-config", "version": 1, "vms": vms}), "ascii")
    schedule.must(world.nodes[0], "config", "import", "/shared/vms.json", seconds=120)
    return [vm["name"] for vm in vms]


def tolerant_start(node, names):
    for name in names:
        schedule.must(node, "vm", "set", name, "--fault-tolerance", "on")
        schedule.must(node, "vm", "start", name)

# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes that are namespaces of this machine, with the functions of qemu.py.

One process, rack_server.py, has the LUNs and is the nodes' parent. A running node has the file
`enter`, with one word on each line: the prefix of a command line that runs there.
"""
import contextlib
import json
import os
import socket
import subprocess
import sys

from . import net
from .config import HERE, SOURCE, LabError, machines, run, say


def enter(lab, machine):
    with open(lab.path(machine, "enter"), encoding="utf-8") as file:
        return file.read().splitlines()


def is_running(lab, machine):
    """The PID of the node's first process, or None."""
    with contextlib.suppress(FileNotFoundError):
        words = enter(lab, machine)
        return int(words[words.index("--target") + 1])
    return None


def find_all(lab):
    return {machine: pid for machine in machines(lab.load()) if (pid := is_running(lab, machine))}


def run_state(lab, machine):
    return "running" if is_running(lab, machine) else "off"


def call(lab, *request):
    with socket.socket(socket.AF_UNIX) as server:
        try:
            server.connect(f"{lab.sock}/rack")
            server.sendall(json.dumps(request).encode() + b"\n")
            answer = server.makefile().readline()
        except OSError as error:
            answer = str(error)
    if answer != "ok\n":
        raise LabError(f"{request[0]} failed: {answer} (log {lab.path('rack.log')})")


def start(lab, _state, machine, without=""):
    if without:
        raise LabError("--without needs virtual nodes; this lab has namespaces")
    call(lab, "power_on", machine)


def cut(lab, machine):
    running = bool(is_running(lab, machine))
    if running:
        call(lab, "power_off", machine)
    return running


def link_set(lab, machine, name, how):
    if name == "storage":
        raise LabError("the storage link needs virtual nodes; this lab has namespaces")
    run(["ip", "-n", lab.ns, "link", "set", net.tap_name(machine, name), how])


def push(lab, machine, source, target):
    """One file."""
    with open(source, "rb") as file:
        mode = f"{os.fstat(file.fileno()).st_mode & 0o777:o}"
        return subprocess.call([*enter(lab, machine), "sh", "-c", 'cat > "$0" && chmod "$1" "$0"',
                                target, mode], stdin=file)


def pull(lab, machine, source, target):
    with open(target, "wb") as file:
        return subprocess.call([*enter(lab, machine), "cat", source], stdout=file)


def up(lab, root, args, stage):
    if not os.path.isdir(stage):
        raise LabError(f"{stage} is not a directory; make one by: make install DESTDIR={stage}")
    state = {"name": lab.name, "namespaces": True, "accel": "namespaces", "root": root, "links": {},
             "nodes": args.nodes, "luns": args.luns, "lun_bytes": args.lun_size,
             "record": args.record, "stage": f"{lab.share}/stage",
             "build": os.path.abspath(os.environ.get("BUILD_DIR") or f"{SOURCE}/build")}
    os.makedirs(lab.share)
    run(["cp", "-a", stage, state["stage"]])
    os.makedirs(lab.sock, mode=0o700, exist_ok=True)
    lab.save(state)
    net.create(lab, state)
    with open(lab.path("rack.log"), "wb") as log:
        server = subprocess.Popen(
            [*net.enter(lab), "unshare", "--mount", sys.executable, "-Bm", "labtool.rack_server"],
            cwd=HERE, env={**os.environ, "LAB_CACHE": lab.cache}, start_new_session=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
    if not server.stdout.readline():
        with open(lab.path("rack.log"), encoding="utf-8") as log:
            raise LabError(f"the nodes do not start: {log.read()[-1000:].strip()}")
    say(f"up, in namespaces: {' '.join(machines(state))}")
    return 0


def down(lab):
    """Cuts the nodes' power in order. If the server has died, they have died with it."""
    if os.path.exists(f"{lab.sock}/rack"):
        with contextlib.suppress(LabError):
            call(lab, "close")

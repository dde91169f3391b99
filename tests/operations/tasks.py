#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Import, export and backup tasks on the native backend.  usage: tasks.py STAGE"""
import os
import shutil
import signal
import subprocess
import sys
from types import SimpleNamespace

from cluster import Cluster, wait_until
from native.backend import Native, unavailable
from operations import MACHINE
from run import NAMESPACES, reap_orphans

IMAGE = "/clusterstorage/vol1/source.raw"
URL = "http://127.0.0.1:8099"
# Sends half of the image, and the rest once the file /run/NAME exists.
SERVER = f"""
import http.server, os, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if "missing" in self.path:
            return self.send_error(404)
        data = open("{IMAGE}", "rb").read()
        self.send_response(200)
        self.send_header("Content-Length", len(data))
        self.end_headers()
        self.wfile.write(data[:len(data) // 2])
        while not os.path.exists("/run" + self.path):
            time.sleep(0.05)
        self.wfile.write(data[len(data) // 2:])
server = http.server.ThreadingHTTPServer(("127.0.0.1", 8099), Handler)
if not os.fork():
    server.serve_forever()
"""


def start(c, *words):
    return str(c.must(c.nodes[0], "vm", *words, "--background")["job"])


def start_import(c, source, name, *words):
    return start(c, "import", source, "--volume", "vol2", "--name", name, *words)


def done(c, task):
    return c.must(c.nodes[2], "task", "wait", task)["task"]


def failed(c, task):
    reply = c.ctl(c.nodes[2], "task", "wait", task)
    assert reply.status == 1, reply
    print(f"  {reply}")
    return reply.body


def imported(c, name):
    """The VM, after comparing its first disk with the image."""
    vm = c.must(c.nodes[0], "vm", "show", name)["vm"]
    c.shell(c.nodes[0], f"cmp {IMAGE} /clusterstorage/vol2/{vm['disks'][0]['path']} >&2")
    return vm


def import_and_export(c):
    c.shell(c.nodes[0], "echo 'hostname: seeded' > /run/user-data")
    task = done(c, start_import(c, "vol1/source.raw", "a", "--memory", "96M", "--priority", "high",
                                "--cloud-init", "/run/user-data"))
    assert task["user"].startswith("root") and task["ended_ms"] >= task["started_ms"] > 0, task
    assert task in c.must(c.nodes[2], "task", "list")["tasks"]
    vm = imported(c, "a")
    assert vm["memory_mib"] == 96 and vm["policy"]["priority"] == "high", vm
    c.shell(c.nodes[0], "grep -q 'hostname: seeded' /clusterstorage/vol2/a-seed.img")
    done(c, start_import(c, done(c, start(c, "export", "a", "vol1/export"))["text"], "b"))
    imported(c, "b")


def backup_from_another_node(c):
    c.shell(c.nodes[0], f"cp {IMAGE} /clusterstorage/vol1/web.img")
    c.must(c.nodes[0], "vm", "create", "web", *MACHINE, "--disk", "vol1/web.img")
    c.must(c.nodes[0], "vm", "start", "web", "--to", c.nodes[1])
    for name in "full", "incremental":
        task = done(c, start(c, "backup", "web", "vol1/backups"))
        assert task["node"] == c.nodes[1], task
        done(c, start_import(c, task["text"], name))
        imported(c, name)
    c.shell(c.nodes[1], f"test -s {done(c, start(c, 'backup', 'web', '/srv/web'))['text']}")


def bad_input(c):
    for to in "/run/x", "vol1/../x", "vol1", "nowhere/x", "/srv/" + "x" * 200, URL:
        assert c.ctl(c.nodes[0], "vm", "export", "a", to, "--background").status == 1, to
    assert c.ctl(c.nodes[0], "task", "cancel", "999999").body["code"] == "ENOENT"
    failed(c, start_import(c, "vol1/missing.raw", "x"))
    assert "404" in failed(c, start_import(c, f"{URL}/missing.raw", "x"))["error"]
    c.shell(c.nodes[0], f"cp {IMAGE} /run/outside.raw && ln -s /run/outside.raw /srv/link.raw")
    failed(c, start_import(c, "/srv/link.raw", "x"))
    c.must(c.nodes[0], "vm", "import", "/srv/link.raw", "--volume", "vol2", "--name", "x")


def cancel_and_restart(c):
    doomed, survivor = (start_import(c, f"{URL}/{name}.raw", name) for name in ("doomed", "url"))
    for task in doomed, survivor:
        wait_until(c.setup_s, "stuck", lambda task=task: "" if c.must(
            c.nodes[1], "task", "show", task)["task"]["progress"] else "no progress")
    c.must(c.nodes[1], "task", "cancel", doomed)
    assert failed(c, doomed)["code"] == "ECANCELED"
    c.call(c.nodes[0], "send_signal", "clusterd", signal.SIGKILL)
    wait_until(c.setup_s, "stuck", lambda: "" if c.status().get("quorate") else "no clusterd")
    c.shell(c.nodes[0], "touch /run/url.raw")
    done(c, survivor)
    imported(c, "url")
    files = c.shell(c.nodes[0], "ls -A /clusterstorage/vol2")
    assert "download" not in files and "doomed" not in files, files


def main():
    options = SimpleNamespace(build=os.getcwd(), stage=os.path.abspath(sys.argv[1]), token_ms=None,
                              root=os.path.realpath(f"{os.environ.get('LAB_CACHE', 'lab')}/root"))
    if "--inside" not in sys.argv:
        if reason := unavailable(options):
            print(f"skipped: {reason}")
            return 77
        return subprocess.call([*NAMESPACES, sys.executable, "-Bu", *sys.argv, "--inside"])
    reap_orphans()
    backend = Native(options)
    c = Cluster(backend, f"{options.build}/tests/operations/guest.bzImage")
    try:
        c.create()
        shutil.copy("/usr/bin/curl", f"{backend.base}/shared")  # the nodes have only libcurl
        c.shell(c.nodes[0], f"cp /shared/curl /usr/bin && head -c 2M /dev/urandom > {IMAGE} && "
                            f"python3 -c '{SERVER}' > /dev/null 2>&1 < /dev/null")
        for check in import_and_export, backup_from_another_node, bad_input, cancel_and_restart:
            check(c)
            print(f"ok {check.__name__}")
        print(c.shell(c.nodes[0], "clusterctl task list"))
    finally:
        c.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())

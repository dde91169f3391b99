#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web console of a real clusterd in a real Chromium, without virtual machines: tests/lab/console/browser.py in the world of cluster.py.

usage: console.py [--shots DIR] [PART...]      in the build folder

Only the guests are invented: a small server stands for the serial line of each. Exit 77 names what is missing.
"""
import argparse
import os
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import cluster  # noqa: E402
import oracle  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402
from console_setup import BROWSER, LISTENS, NOVNC, USERS, library, share, spki  # noqa: E402

PARTS = ["wrong_password", "log_in", "create", "settings", "devices", "several", "cluster", "resources", "networks", "connections", "install", "display", "records", "power", "charts",
         "many", "look", "keyboard", "serial", "migrate", "drain", "site", "cut", "viewer", "stale"]

# The serial line that a vmm would offer: says hello, and what it is told.
SERIAL = """import os, socket, sys, threading, time
path = '/run/holdfast/vm/web1/serial.sock'
def talk(c):
    c.sendall(b'hello from web1\\r\\n')
    for line in c.makefile(newline='\\r'):
        c.sendall(f'you said {line}\\n'.encode())
while True:
    if not os.path.isdir(os.path.dirname(path)) or os.path.exists(path):
        time.sleep(0.2)
        continue
    s = socket.socket(socket.AF_UNIX)
    s.bind(path)
    s.listen()
    threading.Thread(target=lambda s=s: [threading.Thread(target=talk, args=(s.accept()[0],), daemon=True).start() for _ in iter(int, 1)], daemon=True).start()
"""


def console_start(world, node):
    share(world.shared, world.build)
    shutil.copy(f"{HERE}/console_display.py", f"{world.shared}/console")
    if not os.path.isdir(NOVNC):
        print("skipped: the display, which needs the package novnc")
        PARTS.remove("display")
    with open(f"{world.shared}/console/serial.py", "w", encoding="ascii") as file:
        file.write(SERIAL)
    for each in world.nodes:
        each.run("touch", "/run/holdfast/slow-copies")
        each.run("mkdir", "-p", "/sys/class/net/vmbr0/bridge")
        each.run("ip", "link", "add", "vmbr0", "up", "type", "bridge")
        for server in ("serial", "console_display"):
            each.run("sh", "-c", f"setsid python3 /shared/console/{server}.py > /dev/null 2>&1 < /dev/null &")
    serve(node)


def serve(node):
    status, out = node.run("sh", "-c", USERS + "exit 0", timeout=60)
    if status != 0:
        raise oracle.Violation(f"users on {node.name}: {status} {out}")
    schedule.wait_for("clusterd lets the console's user in", 30,
                      lambda: node.run("stat", "-c", "%U %a", "/run/holdfast/console.sock")[1].strip() == "holdfast-console 600" or "not yet")
    node.run("/shared/console/start")
    schedule.wait_for("the console listens", 60, lambda: node.run("sh", "-c", LISTENS)[0] == 0 or "not yet")


def who(log):
    """The audit, as clusterd's log has it."""
    with open(log, encoding="utf-8", errors="replace") as file:
        lines = [line for line in file if " audit: " in line]
    for what in ("login: refused", "login: admin", "vm-create web1: accepted", "vm-migrate web1 to n", "node-pause n"):
        if not any(f"audit: alice@10.99.0.200 by the web console: {what}" in line for line in lines):
            raise oracle.Violation(f"clusterd's log has no '{what}': {''.join(lines)}")
    if any("ecila" in line for line in lines):
        raise oracle.Violation("a password is in the log")
    print("ok: clusterd's log has who asked for what, from where")


def inside(root, build, base, shots, parts):
    worlds.sh("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", base)
    os.environ["HOLDFAST_HISTORY_INTERVAL_MS"] = "500"
    world = worlds.World(root, build, base, schedule.NODES)
    first = world.nodes[0]
    try:
        schedule.set_up(world)
        console_start(world, first)
        worlds.sh("ip", "addr", "add", "10.99.0.200/24", "dev", "br0")
        with open(f"{base}/cut", "w", encoding="ascii") as file:
            file.write("#!/bin/sh\ncase $1 in\n" + "".join(f"{n.name}) kill -KILL {n.pid} ;;\n" for n in world.nodes) + "esac\n")
        os.chmod(f"{base}/cut", 0o755)
        restart = f"nsenter -t {first.pid} -m -u -i -n -p -r -w /shared/console/start"
        status = subprocess.run([*BROWSER, "--url", "https://n1:7403", "--map", "n1=10.99.0.1", "--spki",
                                 spki(first.run("cat", "/run/keys/console.pem")[1]), "--shots", shots, "--volume", "data", "--kernel", "/shared/kernel",
                                 "--network", "", "--quick", "--cut", f"{base}/cut", "--restart", restart, *(parts or PARTS)], check=False).returncode
        if status:
            raise oracle.Violation("the story in the browser")
        if not parts:
            who(f"{world.shared}/logs/n1.clusterd.log")
        return 0
    except (oracle.Violation, subprocess.SubprocessError, RuntimeError) as error:
        print(f"FAIL: {error}")
        shutil.rmtree("cluster-logs/console", ignore_errors=True)
        shutil.copytree(f"{world.shared}/logs", "cluster-logs/console")
        return 1


def main():
    parser = argparse.ArgumentParser(description="the web console in a browser, on real clusterds")
    parser.add_argument("--shots", default="console-shots")
    parser.add_argument("--inside", nargs=4, help=argparse.SUPPRESS)
    parser.add_argument("parts", nargs="*")
    options = parser.parse_args()
    if options.inside:
        schedule.process_one()
        return inside(*options.inside, options.parts)
    root, build = cluster.lab()
    if not shutil.which("chromedriver") or not library():
        cluster.skip("needs chromium, chromium-driver, python3-selenium and libwebsockets")
    program = f"{build}/tests/cluster/libexec/login-check"
    if not os.path.lexists(program):
        os.symlink("../../../console/login-check", program)
    return cluster.run_inside(__file__, root, build, "/mnt", os.path.abspath(options.shots), "--", *options.parts)


if __name__ == "__main__":
    sys.exit(main())

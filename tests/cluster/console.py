#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web console of a real clusterd in a real Chromium, without virtual machines: tests/lab/console/browser.py in the world of cluster.py.

usage: console.py [--shots DIR] [PART...]      in the build folder

Only the guests are invented: a small server stands for the serial line of each. Exit 77 names what is missing.
"""
import argparse
import base64
import glob
import hashlib
import os
import shutil
import ssl
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import cluster  # noqa: E402
import oracle  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402

BROWSER = f"{HERE}/../lab/console/browser.py"
PYTHON = "/usr/bin/python3"  # the one that has Debian's selenium
NOVNC = os.environ.get("HF_NOVNC", "/usr/share/novnc")
PARTS = ["wrong_password", "log_in", "create", "settings", "devices", "several", "cluster", "resources", "install", "display", "records", "power", "charts",
         "many", "look", "keyboard", "serial", "migrate", "drain", "cut", "viewer", "stale"]

USERS = """set -e
useradd --system --no-create-home holdfast-console
groupadd --system holdfast-admin
groupadd --system holdfast-view
useradd --no-create-home --groups holdfast-admin alice
useradd --no-create-home --groups holdfast-view victor
printf 'alice:ecila\\nvictor:ecila\\n' | chpasswd
cp /shared/console/pam /etc/pam.d/holdfast
mkdir /run/keys
for file in ca.pem console.pem console.key; do cp /var/lib/holdfast/tls/$file /run/keys; done
chmod 400 /run/keys/*
chown -R holdfast-console /run/keys
"""

# As its unit does: its own user, no rights.
START = """#!/bin/sh
[ ! -f /run/console.pid ] || kill "$(cat /run/console.pid)"
sleep 1
export LD_LIBRARY_PATH=/shared/console
setsid setpriv --reuid holdfast-console --regid holdfast-console --clear-groups --inh-caps=-all --no-new-privs sh -c \\
	'echo $$ && exec /hf/console/holdfast-console --keys /run/keys --pages /shared/console/pages --xterm /shared/console/xterm --chart /shared/console/chart --novnc /shared/console/novnc' \\
	> /run/console.pid 2>> /shared/logs/console.log < /dev/null &
"""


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


def library():
    found = glob.glob("/usr/lib/*/libwebsockets.so.17") + glob.glob("/lib/*/libwebsockets.so.17")
    return found[0] if found else None


def spki(pem):
    """What Chromium is told to trust: the hash of the certificate's key."""
    der = subprocess.run(["openssl", "pkey", "-pubin", "-outform", "der"], check=True, stdout=subprocess.PIPE, input=subprocess.run(
        ["openssl", "x509", "-noout", "-pubkey"], input=ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(pem)).encode(), check=True,
        stdout=subprocess.PIPE).stdout).stdout
    return base64.b64encode(hashlib.sha256(der).digest()).decode()


def console_start(world, node):
    share = f"{world.shared}/console"
    shutil.copytree(f"{HERE}/../../console/pages", f"{share}/pages")
    shutil.copytree("/usr/share/nodejs/xterm/lib", f"{share}/xterm")
    shutil.copy(f"{HERE}/../../console/pam/holdfast", f"{share}/pam")
    shutil.copytree("/usr/share/javascript/chart.js", f"{share}/chart")
    shutil.copy(f"{HERE}/console_display.py", share)
    if os.path.isdir(NOVNC):
        shutil.copytree(NOVNC, f"{share}/novnc", ignore_dangling_symlinks=True)
    else:
        print("skipped: the display, which needs the package novnc")
        PARTS.remove("display")
    shutil.copy(library(), share)
    with open(f"{share}/start", "w", encoding="ascii") as file:
        file.write(START)
    with open(f"{share}/serial.py", "w", encoding="ascii") as file:
        file.write(SERIAL)
    for each in world.nodes:
        each.run("touch", "/run/holdfast/slow-copies")
        each.run("mkdir", "-p", "/sys/class/net/vmbr0/bridge")
        for server in ("serial", "console_display"):
            each.run("sh", "-c", f"setsid python3 /shared/console/{server}.py > /dev/null 2>&1 < /dev/null &")
    with open(f"{world.shared}/logs/console.log", "w", encoding="ascii"):
        pass
    for path, mode in ((f"{share}/start", 0o755), (f"{world.shared}/logs/console.log", 0o666), (world.shared, 0o755), (f"{world.shared}/logs", 0o755)):
        os.chmod(path, mode)
    status, out = node.run("sh", "-c", USERS + "exit 0", timeout=60)
    if status != 0:
        raise oracle.Violation(f"users on {node.name}: {status} {out}")
    schedule.wait_for("clusterd lets the console's user in", 30,
                      lambda: node.run("stat", "-c", "%U %a", "/run/holdfast/console.sock")[1].strip() == "holdfast-console 600" or "not yet")
    node.run("/shared/console/start")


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
        schedule.wait_for("the console listens", 30, lambda: first.run("sh", "-c", "grep -q ':1CEB ' /proc/net/tcp /proc/net/tcp6")[0] == 0 or "not yet")
        status = subprocess.run([PYTHON, BROWSER, "--url", "https://n1:7403", "--map", "n1=10.99.0.1", "--spki",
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
        cluster.skip("needs chromium, chromium-driver, python3-selenium and libwebsockets17")
    program = f"{build}/tests/cluster/libexec/login-check"
    if not os.path.lexists(program):
        os.symlink("../../../console/login-check", program)
    return cluster.run_inside(__file__, root, build, "/mnt", os.path.abspath(options.shots), "--", *options.parts)


if __name__ == "__main__":
    sys.exit(main())

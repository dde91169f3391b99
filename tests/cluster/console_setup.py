# SPDX-License-Identifier: GPL-2.0-or-later
"""What a node in a namespace needs to serve the web console: users, keys, pages and libraries."""
import base64
import glob
import hashlib
import os
import shutil
import subprocess

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
BROWSER = ["/usr/bin/python3", f"{TOP}/tests/lab/console/browser.py"]  # with Debian's selenium
NOVNC = os.environ.get("HF_NOVNC", "/usr/share/novnc")
LISTENS = "grep -q ':1CEB ' /proc/net/tcp /proc/net/tcp6"

ACCOUNTS = """set -e
useradd --system --no-create-home holdfast-console
groupadd --system holdfast-admin
groupadd --system holdfast-view
useradd --no-create-home --groups holdfast-admin alice
groupadd --system holdfast-operator
useradd --no-create-home --groups holdfast-operator otto
useradd --no-create-home --groups holdfast-view victor
printf 'alice:ecila\\notto:ecila\\nvictor:ecila\\n' | chpasswd
cp /shared/console/pam /etc/pam.d/holdfast
"""
USERS = ACCOUNTS + """mkdir /run/keys
for file in ca.pem console.pem console.key; do cp /var/lib/holdfast/tls/$file /run/keys; done
chmod 400 /run/keys/*
chown -R holdfast-console /run/keys
"""

# As the systemd unit does: an own user without capabilities.
START = """#!/bin/sh
[ ! -f /run/console.pid ] || { kill "$(cat /run/console.pid)"; sleep 1; }
export LD_LIBRARY_PATH=/shared/console PATH=/hf/console:$PATH
setsid setpriv --reuid holdfast-console --regid holdfast-console --clear-groups --inh-caps=-all \\
    --no-new-privs sh -c 'echo $$ && exec holdfast-console --keys /run/keys --pages $0/pages \\
    --xterm $0/xterm/lib --chart $0/chart --qrcode $0/qrcode --novnc $0/novnc' /shared/console \\
    > /run/console.pid 2>> /shared/logs/console.log < /dev/null &
"""


def library():
    found = sorted(glob.glob("/usr/lib/*/libwebsockets.so.*"), reverse=True)
    return found[0] if found else None


def spki(pem):
    """What Chromium is told to trust: the hash of the certificate's key."""
    key = subprocess.check_output(["openssl", "x509", "-noout", "-pubkey"], input=pem.encode())
    der = subprocess.check_output(["openssl", "pkey", "-pubin", "-outform", "der"], input=key)
    return base64.b64encode(hashlib.sha256(der).digest()).decode()


def share(shared, build):
    """Fills the directory that the nodes see as /shared. /shared/console/start starts a console."""
    to = f"{shared}/console"
    shutil.copytree(f"{TOP}/console/pages", f"{to}/pages")
    shutil.copy(f"{build}/console/openapi.json", f"{to}/pages")
    shutil.copytree("/usr/share/nodejs/xterm", f"{to}/xterm")
    shutil.copytree("/usr/share/javascript/chart.js", f"{to}/chart")
    shutil.copytree("/usr/share/nodejs/qrcode-generator", f"{to}/qrcode")
    if os.path.isdir(NOVNC):
        shutil.copytree(NOVNC, f"{to}/novnc", ignore_dangling_symlinks=True)
    shutil.copy(f"{TOP}/console/pam/holdfast", f"{to}/pam")
    shutil.copy(library(), to)
    with open(f"{to}/start", "w", encoding="ascii") as file:
        file.write(START)
    os.makedirs(f"{shared}/logs", exist_ok=True)
    for path in (f"{to}/start", shared, f"{shared}/logs"):
        os.chmod(path, 0o755)

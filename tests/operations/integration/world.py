# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster with a web console on each node, and its clients."""
import http.client
import json
import os
import shlex
import socket
import ssl
import sys
import time

from cluster import Cluster
from operations import MACHINE
from sites.world import Sites

TESTS = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [f"{TESTS}/cluster", f"{TESTS}/manual"]
import console_setup  # noqa: E402
import pages  # noqa: E402

PASSWORD = "ecila"
# Native nodes have no systemd. This starts what the guide and ups-hook ask systemd for.
SYSTEMCTL = """#!/bin/sh
exec >> /shared/logs/$(hostname).log 2>&1 < /dev/null
case "$*" in
'restart sssd')
    mkdir -p "/shared/logs/$(hostname)" && mount --bind "/shared/logs/$(hostname)" /var/log/sssd
    [ -e /run/dbus/pid ] || { mkdir -p /run/dbus && dbus-uuidgen --ensure && dbus-daemon --system; }
    sssd -D -d 6 --logger=files ;;
'restart nut-monitor') mkdir -p /run/nut && upsmon ;;
start*) $(sed -n 's/^ExecStart=//p' "/shared/units/$2.service") ;;
reboot* | poweroff*) /usr/libexec/holdfast/drain-node stop --now; echo "$1" > /run/going-down ;;
*) exit 1 ;;
esac
"""


class World(Sites):
    def create(self):
        Cluster.create(self)
        self.shared = f"{self.backend.base}/shared"
        console_setup.share(self.shared, self.backend.options.build)
        for node in self.nodes:
            self.shell(node, console_setup.USERS)
            self.write(node, "/usr/local/sbin/systemctl", SYSTEMCTL)
            self.shell(node, "chmod +x /usr/local/sbin/systemctl; /shared/console/start")
        self.ca = self.shell("n1", "cat /var/lib/holdfast/tls/ca.pem")
        for node in self.nodes:
            self.shell(node, "for n in 1 2 3; do echo 10.99.0.$n n$n.example.com n$n; done "
                             ">> /etc/hosts")
            self.until(lambda node=node: self.shell(node, "stat -c %U /run/holdfast/console.sock"),
                       lambda owner: "console" in owner)

    def write(self, node, path, text):
        self.shell(node, f"printf %s {shlex.quote(text)} > {path}")

    def guide(self, page, section, node=None, before=""):
        """Runs the commands of a section as printed."""
        found = [x for x in pages.commands(page, pages.read(f"docs/guide/{page}"))
                 if x.section == section]
        assert found, section
        for command in found:
            self.shell(node or command.node, f"set -e; cd /root; {before}\n{command.text}")

    def vm_add(self, name, options=""):
        self.do("n1", f"vm create {name} {' '.join(MACHINE)} --disk vol1/{name}.raw,size=8M "
                      f"{options}")

    def user_add(self, name, group):
        for node in self.nodes:
            self.shell(node, f"groupadd -f {group} && useradd -G {group} {name} && "
                             f"echo {name}:{PASSWORD} | chpasswd")

    def tls(self, node, name=None, ca=None):
        link = socket.create_connection((self.backend.address(node), 7403), self.setup_s)
        return ssl.create_default_context(cadata=ca or self.ca).wrap_socket(
            link, server_hostname=name or node)

    def never_shown(self, secret):
        for node in self.nodes:
            self.shell(node, f"grep -rlF -e {shlex.quote(secret)} /var/lib/holdfast/*.* "
                             "/shared/logs /var/log/clusterd.log >&2; [ $? = 1 ]")

    def logs(self, directory):
        super().logs(directory)
        os.system(f"cp -r {self.backend.base}/shared/logs {directory}")


class Client:
    def __init__(self, c, node="n1", token=None):
        self.c, self.node, self.headers = c, node, {"Content-Type": "application/json"}
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def send(self, verb, method="POST", **members):
        """The reply, with its HTTP status as `status`."""
        while True:
            link = http.client.HTTPConnection(self.node, 7403)
            link.sock = self.c.tls(self.node)
            link.request(method, f"/api/v1/{verb}",
                         json.dumps(members) if method == "POST" else None, self.headers)
            response = link.getresponse()
            reply = {**json.load(response), "status": response.status}
            link.close()
            if verb == "login" and response.status == 200:
                self.headers |= {"Cookie": response.getheader("Set-Cookie").split(";")[0],
                                 "X-CSRF-Token": reply["csrf"]}
            if response.status != 429:
                return reply
            time.sleep(1)

    def expect(self, status, verb, text="", **members):
        reply = self.send(verb, **members)
        assert reply["status"] == status and text in reply.get("error", ""), (verb, reply)
        return reply

    def login(self, user, password=PASSWORD, **members):
        self.session = self.expect(200, "login", user=user, password=password, **members)
        return self

    def ends(self, cause):
        reply = self.c.until(lambda: time.sleep(1) or self.send("session", "GET"),
                             lambda reply: reply["status"] == 401)
        assert cause in reply["error"], reply

    def console(self, vm, line="serial"):
        link = self.link = self.c.tls(self.node)
        link.sendall(f"GET /api/v1/{line}?name={vm} HTTP/1.1\r\nHost: {self.node}\r\n"
                     f"Origin: https://{self.node}\r\nCookie: {self.headers['Cookie']}\r\n"
                     "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                     "Sec-WebSocket-Protocol: serial\r\n"
                     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode())
        stream = link.makefile("rwb")
        head = b"".join(iter(stream.readline, b"\r\n"))
        assert b" 101 " in head, head
        return stream

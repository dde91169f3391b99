#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A viewer of the web console sends every verb, with and without `plan`, to real daemons.

usage: access.py [--logs DIR]      in the build directory

strace records each exec and each file access of clusterd and its children. None may contain the
viewer's input, open a secret, or write outside clusterd's own state; the configuration must not
change, and each plan must be audited. The same requests from an administrator must trip the same
checks, which shows that the checks can fail. An operator then sends every change, and only those
of OPERATOR_VERBS may pass. All replies are checked against openapi.json.
"""
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import time

import access_api
import access_requests
import access_schema
import cluster
import console
import schedule
import world as worlds
from access_requests import AGENT, MARK
from oracle import Violation

RECORDER = """#!/bin/sh
{ echo "$0 $1"; env | grep ^OCF_RESKEY_; } >> /shared/agent-runs
[ "$1" != monitor ] || exit 7
[ "$1" != meta-data ] || echo '<?xml version="1.0"?><resource-agent name="recorder"><parameters>
<parameter name="note"><content type="string"/></parameter></parameters><actions/></resource-agent>'
"""
# A node reads its own key for a role when it asks another node a question over TLS.
SECRETS = re.compile(r'"[^"]*(/ca\.key|\.secret|/authkey|/etc/shadow)"')
WRITES = re.compile(r"O_WRONLY|O_RDWR|O_CREAT|^(mkdir|unlink|rename|link|symlink|truncate|chmod)")
# The log's database, the node's lease, libqb's buffers, the log files that clusterd rotates, the
# disk heartbeat of these nodes, validate's probe of KVM, and the rescan in a plan of volume-grow.
OWN_FILES = re.compile(r'"(/var/lib/holdfast/state\.db|/run/holdfast/lease|/dev/shm/qb-|/dev/null'
                       r'|/var/lib/holdfast/history\.db|share-keeper\.log"'
                       r'|/proc/self/oom_score_adj|[a-z]+\.log(\.1)?"|/shared/beat-1|/dev/kvm"'
                       r'|/sys/class/block/sda/device/rescan")')
OPERATOR_VERBS = {f"vm-{word}" for word in """start stop pause resume save reboot reset nmi migrate
    cancel agent checkpoint-create checkpoint-set checkpoint-apply checkpoint-delete
    checkpoint-merge""".split()}
EXCHANGES = []  # (verb, request, status, reply)


class User:
    """A logged-in user of a web console, by default n1's."""

    def __init__(self, name, ca, address="10.99.0.1"):
        self.address = address
        self.tls = ssl.create_default_context(cadata=ca)
        self.tls.check_hostname = False
        self.headers = {"Content-Type": "application/json"}
        response, reply = self.send("login", {"user": name, "password": "ecila"})
        if response.status != 200:
            raise Violation(f"login of {name}: {reply}")
        self.headers["Cookie"] = response.getheader("Set-Cookie").split(";")[0]
        self.headers["X-CSRF-Token"] = reply["csrf"]

    def send(self, verb, members):
        raw = isinstance(members, bytes)
        body = members if raw else json.dumps(members)
        headers = {**self.headers, **({"Content-Type": "application/octet-stream"} if raw else {})}
        for _ in range(100):
            link = http.client.HTTPSConnection(self.address, 7403, timeout=140, context=self.tls)
            link.request("POST", f"/api/v1/{verb}", body, headers)
            response = link.getresponse()
            reply = json.loads(response.read())
            link.close()
            if response.status != 429:
                EXCHANGES.append((verb.split("?")[0], {} if raw else members, response.status,
                                  reply))
                return response, reply
            time.sleep(0.2)
        raise Violation(f"{verb}: still rate-limited")


class Trace:
    """strace on n1's clusterd for the length of a `with`; then `calls` has one line per call."""

    def __init__(self, world):
        self.path, self.pid = f"{world.shared}/logs/strace.log", world.nodes[0].pids("clusterd")[-1]
        self.calls, self.process = [], None

    def __enter__(self):
        self.process = subprocess.Popen(
            ["strace", "-f", "-v", "-s", "4096", "-e", "trace=%file", "-o", self.path,
             "-p", str(self.pid)], stderr=subprocess.PIPE, text=True)
        said = self.process.stderr.readline()
        if "attached" not in said:
            raise Violation(f"strace: {said}")
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGINT)
        self.process.communicate()
        with open(self.path, encoding="utf-8", errors="replace") as file:
            lines = [line.strip().split(None, 1) for line in file]
        # The console has PAM check each account every CON_RECHECK_MS, whatever the user sends.
        # Only that process may read /etc/shadow, or the helper of Debian 13's pam_unix.
        recheck = r'execve.*(login-check", "--account|/unix_chkpwd", "\w+", "chkexpiry")'
        rechecks = {pid for pid, call in lines if re.match(recheck, call)}
        self.calls = [call for pid, call in lines
                      if not (pid in rechecks and '"/etc/shadow", O_RDONLY' in call)]

    def faults(self):
        """{kind: calls} of what a viewer must not cause."""
        found = {
            "input in an exec": [c for c in self.calls if c.startswith("execve") and MARK in c],
            "input in a path": [c for c in self.calls if not c.startswith("execve") and MARK in c
                                and '"/clusterstorage/' not in c and '"/sys/class/net/' not in c],
            "secret": [c for c in self.calls if SECRETS.search(c)],
            "write": [c for c in self.calls if WRITES.search(c) and not OWN_FILES.search(c)],
        }
        return {kind: calls for kind, calls in found.items() if calls}


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def prepare(world):
    n1 = world.nodes[0]
    schedule.set_up(world)
    with open(f"{world.shared}/recorder", "w", encoding="ascii") as file:
        file.write(RECORDER)
    for node in world.nodes:
        node.run("install", "-D", "/shared/recorder", "/usr/lib/ocf/resource.d/test/recorder")
    resource = {"name": "r0", "agent": AGENT, "parameters": {"note": "first"}}
    with open(f"{world.shared}/config.json", "w", encoding="ascii") as file:
        json.dump({**access_requests.HEADER, "resources": [resource]}, file)
    schedule.must(n1, "config", "import", "/shared/config.json")
    console.console_start(world, n1)
    worlds.sh("ip", "addr", "add", "10.99.0.200/24", "dev", "br0")
    schedule.wait_for("the console listens", 60, lambda: n1.run(
        "grep", "-q", ":1CEB ", "/proc/net/tcp", "/proc/net/tcp6")[0] == 0)
    # That first check reads the CA's key, whoever asks; the next one is six hours later.
    schedule.wait_for("n1 has checked its certificates", 60,
                      lambda: n1.ctl("node", "list")[1]["nodes"][0]["certificates"] is not None)
    return n1.run("cat", "/run/keys/ca.pem")[1]


def walk(viewer):
    """Returns the number of requests, and the verbs whose plan clusterd answered."""
    count, planned = 0, set()
    for verb, members in access_requests.verbs().items():
        for request in access_requests.requests(verb, members):
            for plan in ({}, {"plan": True}):
                response, reply = viewer.send(verb, {**request, **plan})
                count += 1
                # The console does not pass on a verb that is only for root.
                if plan and "plan" in members and "unknown verb" not in reply.get("error", ""):
                    if response.status == 403:
                        raise Violation(f"a viewer's plan was refused: {verb} {request}: {reply}")
                    planned.add(verb)
    return count, planned


def operate(world, operator):
    """Sends the requests that the viewer was refused."""
    n1 = world.nodes[0]
    refused = [(verb, request) for verb, request, status, _ in EXCHANGES
               if status == 403 and "plan" not in request]
    for verb, state in (("vm-stop", "stopped"), ("vm-start", "running")):
        access_api.expect(200, operator, verb, name="v0", force=True)
        schedule.wait_for(f"v0 is {state}", 60, lambda state=state: any(
            vm["name"] == "v0" and vm["state"] == state for vm in n1.ctl("status")[1]["vms"]))
    with Trace(world) as trace:
        passed = {verb for verb, request in refused
                  if operator.send(verb, request)[0].status != 403}
        operator.send("config-import", {"plan": True,
                                        "config": access_requests.POINTED["config"][2]})
        operator.send("vm-set", {"plan": True, "name": "v1", "kernel": access_requests.SECRET_FILE})
    if passed != OPERATOR_VERBS & set(access_requests.verbs()):
        raise Violation(f"an operator's verbs differ by {passed ^ OPERATOR_VERBS}")
    # Running a VM writes to its run directory.
    faults = {kind: calls for kind, calls in trace.faults().items() if kind != "write"}
    if faults:
        raise Violation(f"an operator reached what only an administrator may: {faults}")
    print(f"ok: {len(refused)} requests of an operator, {len(passed)} verbs allowed")


def story(world):
    n1 = world.nodes[0]
    ca = prepare(world)
    viewer, admin = User("victor", ca), User("alice", ca)
    admin.send("audit", {})  # waits until the logins are written
    runs, config = read(f"{world.shared}/agent-runs"), n1.ctl("config", "export")[1]
    with Trace(world) as trace:
        count, planned = walk(viewer)
    for kind, calls in trace.faults().items():
        print(f"{kind}: {len(calls)} calls, such as", *(c[:300] for c in calls[:4]), sep="\n  ")
    if trace.faults():
        raise Violation("a viewer reached what only an administrator may")
    if read(f"{world.shared}/agent-runs") != runs or n1.ctl("config", "export")[1] != config:
        raise Violation("a viewer ran an agent or changed the configuration")
    log = read(f"{world.shared}/logs/n1.clusterd.log")
    silent = [v for v in planned if not re.search(f"audit: victor@.*: plan of {v}[ :]", log)]
    if silent:
        raise Violation(f"plans without an audit record: {silent}")
    programs = sorted({os.path.basename(c.split('"')[1]) for c in trace.calls
                       if c.startswith("execve(")})
    print(f"ok: {count} requests of a viewer, {len(access_requests.verbs())} verbs, "
          f"{len(planned)} audited as plans; programs started: {' '.join(programs) or 'none'}")

    new = {"plan": True, "config": access_requests.POINTED["config"][0]}
    reply = viewer.send("config-import", new)[1]
    if reply.get("state") != "plan" or "agent" not in reply.get("unchecked", ""):
        raise Violation(f"a viewer's plan must work and say what was not checked: {reply}")
    print("ok: a viewer's plan says what it did not check")

    for name in (MARK, f"fence_{MARK}"):
        n1.run("install", "/shared/recorder", f"/usr/sbin/{name}")
    admin.send("fence-agents", {"agent": MARK})
    with Trace(world) as trace:
        reply = admin.send("config-import", new)[1]
        admin.send("fence-agents", {"agent": f"fence_{MARK}"})
        for kernel in access_requests.POINTED["kernel"]:
            admin.send("vm-set", {"plan": True, "name": "v0", "kernel": kernel})
    if len(trace.faults()) != 4 or "unchecked" in reply:
        raise Violation(f"an administrator's requests tripped only {list(trace.faults())}: {reply}")
    runs = read(f"{world.shared}/agent-runs")
    if "recorder meta-data" not in runs or f"/sbin/fence_{MARK}" not in runs:
        raise Violation(f"an administrator's requests ran no agent: {runs}")
    if "OCF_RESKEY_note" in runs or f"/sbin/{MARK}" in runs:
        raise Violation(f"meta-data got parameters, or a program that is no agent ran: {runs}")
    print("ok: an administrator's requests trip all four checks; meta-data gets no parameters")

    operator = User("otto", ca)
    operate(world, operator)
    access_api.uploads(world, admin, access_api.tokens(world, admin), operator)
    access_api.browsing(world, admin)
    access_api.editing(world, admin)
    access_api.finding(world, admin)
    access_api.choices(world, admin)
    access_api.identities(admin)
    access_api.two_nodes(world, admin)
    access_schema.check(f"{world.build}/console/openapi.json", EXCHANGES)


def link_programs(_root, build):
    for program in ("console/login-check", "fencing/agent/fence-agent"):
        link = f"{build}/tests/cluster/libexec/{os.path.basename(program)}"
        if not os.path.lexists(link):
            os.symlink(f"../../../{program}", link)


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, nodes=2, prepare=link_programs))

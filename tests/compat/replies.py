#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A script written against a release gets the same exit codes and JSON keys from real daemons.

usage: replies.py [--logs DIR]      in the build directory; the nodes are those of tests/cluster

With RECORD_TO=DIR, in a release's build directory, it records replies.json instead, and keeps the
state database, configuration export, encrypted backup and secrets that the release wrote.
"""
import base64
import glob
import hmac
import json
import lzma
import os
import shlex
import shutil
import sqlite3
import sys
import tarfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, f"{HERE}/../cluster")

import cluster  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402
from json_keys import keys, missing  # noqa: E402
from oracle import Violation  # noqa: E402

RECORD_TO = os.environ.get("RECORD_TO")
PASSPHRASE = "reference passphrase"
SCRIPT = f"""
lun list
volume add data --lun {worlds.LUN}
volume add data --lun {worlds.LUN}
vm create web --kernel /shared/kernel --append quiet --memory 128M --disk data/web.img,size=1M
vm create db --kernel /shared/kernel --memory 256M --cpus 2 --disk data/db.img,size=2M
vm set db --priority high --preferred n2,n1 --anti-affinity pair --failback immediate
vm start web --to n1
vm start nosuch
vm migrate web --to n2 --plan
vm migrate web --to n2 --live
vm migrate web --to n1 --quick
volume move data n2
node pause n2 --drain --plan
node pause n2 --drain
node resume n2
node fail n2 --plan
vm disk limit db db.img --iops 500
vm rename db sql
vm rename sql db
notify add mail:ops@example.org
notify list
cluster disarm
cluster arm
cluster token
cluster level
cluster status
quorum status
node list
volume list
volume state
vm list
vm show web
vm checkpoint list web
resource list
fence device list
why vm web
why volume data
why node n2
events
timing
vm pause web
vm resume web
vm set db --tags prod,sql --description orders
vm list --tag prod
task list
token list
acl create ssh --rules 'deny in tcp port 22'
acl list
acl show ssh
switch list
network list
backup-target list
backup-job list
replica status
role grant 'vm admins@example.com' admin --require-totp --force
role grant web operator --tags prod,sql --force
role grant gone viewer --force
role revoke gone
role list
totp enroll nobody
totp reset nobody
totp enroll root
totp confirm root {{code}}
totp confirm root {{recovery}}
totp confirm root 1
totp list
token create monitor viewer --tags prod
token list
certificate show
import-source list
import status
backup-export list
vm set db --fault-tolerance best-effort
vm show db
config export
vm stop web
vm delete web --plan
backup /shared/backup --passphrase-file /shared/passphrase
""".strip().splitlines()


def create_cluster(world):
    n1, n2 = world.nodes
    for node in world.nodes:
        node.boot()
    schedule.must(n1, "cluster", "create", "demo", "--address", "10.99.0.1", "--token-ms", "5000")
    schedule.wait_for("a token", 60, lambda: n1.ctl("cluster", "token")[0] == 0)
    schedule.must(n2, "cluster", "join", "10.99.0.1", "--address", "10.99.0.2",
                  "--token", n1.ctl("cluster", "token")[1]["token"])
    schedule.wait_for("both nodes are up", 150, lambda: schedule.all_up(world))
    with open(f"{world.shared}/passphrase", "w", encoding="ascii") as file:
        file.write(PASSPHRASE + "\n")


def totp_code(key, time_s):
    """RFC 6238, as an authenticator computes it."""
    mac = hmac.digest(base64.b32decode(key), (time_s // 30).to_bytes(8, "big"), "sha1")
    word = int.from_bytes(mac[mac[-1] & 15:][:4], "big") & 0x7fffffff
    return f"{word % 1000000:06}"


def play(world, issued):
    """[{command, status, keys}]. `issued` gets the secrets that the replies show."""
    replies = []
    for command in SCRIPT:
        line = command
        if command.startswith("totp confirm"):
            line = command.format(code=totp_code(issued["key"], int(time.time())),
                                  recovery=issued["recovery_codes"][0])
        if command.startswith("volume move"):  # either node may have become the first owner
            world.nodes[0].ctl("--timeout", "120", "volume", "move", "data", "n1", timeout=130)
        status, reply = world.nodes[0].ctl("--timeout", "120", *shlex.split(line), timeout=130)
        world.note(f"{command}: {status} {reply}")
        if command.startswith(("totp enroll", "token create")):
            issued.update(reply)
        if status != 2:  # the release lacks the command
            replies.append({"command": command, "status": status, "keys": sorted(keys(reply))})
    return replies


def record_access(world, issued):
    """The node's secret files, and what a user of the release has in hand (stored_test.c)."""
    time_s = 2_000_000_000
    facts = {name: issued[name] for name in ("key", "recovery_codes", "token")}
    with open(f"{world.shared}/facts.json", "w", encoding="ascii") as file:
        json.dump(facts | {"time_s": time_s, "code": totp_code(issued["key"], time_s)}, file)
    with tarfile.open(f"{RECORD_TO}/access.tar.xz", "w:xz") as archive:
        archive.add(f"{world.base}/n1/state/fence", "fence")
        archive.add(f"{world.shared}/facts.json", "facts.json")


def record(world, replies):
    n1 = world.nodes[0]
    with open(f"{RECORD_TO}/replies.json", "w", encoding="ascii") as file:
        file.write("[\n" + ",\n".join(json.dumps(reply) for reply in replies) + "\n]\n")
    for priority in ("low", "medium") * 30:  # until the database has a snapshot and entries
        schedule.must(n1, "vm", "set", "web", "--priority", priority)
    with open(f"{RECORD_TO}/config.json", "w", encoding="utf-8") as file:
        file.write(n1.run("/hf/clusterd/ctl/clusterctl", "config", "export")[1])
    if n1.ctl(*SCRIPT[-1].replace("/backup", "/backup-last").split())[0] == 0:
        shutil.copyfile(f"{world.shared}/backup-last", f"{RECORD_TO}/backup.bin")
    n1.power_off()
    path = f"{world.base}/n1/state/state.db"
    sqlite3.connect(path).execute("PRAGMA wal_checkpoint(TRUNCATE)")
    with open(path, "rb") as file, lzma.open(f"{RECORD_TO}/state.db.xz", "wb") as to:
        shutil.copyfileobj(file, to)


def compare(path, replies):
    with open(path, encoding="ascii") as file:
        wanted = json.load(file)
    rest, faults = iter(replies), []
    for old in wanted:
        new = next((reply for reply in rest if reply["command"] == old["command"]), None)
        if not new:
            raise Violation(f"{path}: `{old['command']}` is a usage error now")
        lost = missing(old["keys"], set(new["keys"]))
        if new["status"] != old["status"] or lost:
            faults.append(f"{old['command']}: exit {old['status']} -> {new['status']}, lost {lost}")
    if faults:
        raise Violation(f"{path}:\n" + "\n".join(faults))
    print(f"ok: {os.path.relpath(path, HERE)}: {len(wanted)} commands, "
          f"{sum(len(old['keys']) for old in wanted)} keys")


def story(world):
    if missing([".a[].b:number"], keys({"a": [{"b": "1"}]})) != [".a[].b:number"]:
        raise Violation("a key that changed its type is not noticed")
    create_cluster(world)
    issued = {}
    replies = play(world, issued)
    if RECORD_TO:
        record(world, replies)
        record_access(world, issued)
    else:
        for path in sorted(glob.glob(f"{HERE}/*/replies.json")):
            compare(path, replies)


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, nodes=2))

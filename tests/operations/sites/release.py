# SPDX-License-Identifier: GPL-2.0-or-later
"""With a release that has replicas: as the other site, and to record its reference files."""
import json
import lzma
import os
import runpy
import shutil
import time

from cluster import HERE
from operations import MACHINE
from sites import backups
from sites.replicas import MIB, fails, replicated
from sites.repository import SECRETS, Repository
from sites.world import DR, MAIN, Existing, Guest

ROUNDS = 4
JSON_KEYS = runpy.run_path(f"{HERE}/../compat/json_keys.py")


def other_release(c):
    """The site "main" runs the release. Each site sends, receives, fails over and reverses."""
    assert c.status(MAIN)["level"] < c.status(DR)["level"], "needs --primary-release"
    g = replicated(c, "mixed")
    backups.job(c, "mixed")
    for size in 12, 48:
        before = g.acknowledged()
        if g.site == DR and c.status(MAIN)["level"] < 10:
            c.refused(DR, "replica failover mixed --max-pause 1s", "level 10 at both sites")
        c.do(g.site, "replica failover mixed")
        g.site = g.other
        assert g.replicated()["read_bytes"] < 40 * MIB and g.acknowledged() > before
        disk = c.vm(g.site, "mixed")["disks"][1]
        c.do(g.site, f"vm disk grow mixed {disk['volume']}/{disk['path']} {size}M")
        g.replicated()
    for _ in MAIN, DR:
        last = g.rest()
        g.replicated()
        assert g.tested(g.other) == last
        c.do(g.other, "replica failover mixed --force")
        c.until(lambda: c.replica(g.site, "mixed")["state"] == "superseded")
        g.site = g.other
        assert g.holds() == last
        last = g.write(20)
        c.do(g.site, "replica reverse mixed")
        g.replicated()
        assert g.tested(g.other) == last
    c.do(MAIN, "backup-job delete mixed")
    g.remove()


def replies_of(c, site, other, vm):
    """{command: (exit status, JSON keys)} of the backups and the replica of a new VM."""
    def ask(*lines):
        replies = {line: c.ctl(site, *line.format(vm=vm).split()) for line in lines}
        return {line: (r.status, JSON_KEYS["keys"](r.body)) for line, r in replies.items()}
    c.do(site, f"vm create {vm} {' '.join(MACHINE)} --disk vol1/{vm}.raw,size=1M")
    c.do(site, f"vm start {vm}")
    c.shell(site, f"mkdir -p {backups.PLACE}-keys {backups.PLACE}-sealed")
    found = ask(f"backup-target add keys --location {backups.PLACE}-keys", "backup-target list",
                "backup-job create keys --target keys --vms {vm} --schedule manual",
                "backup-job set keys --keep-last 2", "backup-job run keys", "backup-job list",
                "backup-target show keys {vm}", "backup-target verify keys {vm}",
                "vm restore {vm} --target keys --as {vm}-copy", "backup-job delete keys",
                "replica enable {vm}")
    for node in site, other:
        c.until(lambda node=node: c.replica(node, vm).get("state") == "ok")
    if c.status(MAIN)["level"] >= 10:
        found |= ask(f"backup-target add sealed --location repo:{backups.PLACE}-sealed",
                     "backup-job create sealed --target sealed --vms {vm} --schedule manual",
                     "backup-job run sealed --plan", "backup-job run sealed",
                     "backup-target show sealed {vm}", "backup-target hold sealed {vm}",
                     "backup-target release sealed {vm}", "backup-target verify sealed",
                     "backup-target prune sealed {vm} --keep-last 1 --plan",
                     "backup-job report", "backup-job delete sealed")
    return found | ask("replica status", "replica failover {vm} --plan")


def v5_moves(c):
    """A running VM of machine type v5 moves to a site at level 10, and to no older one."""
    c.do(DR, f"vm create fifth {' '.join(MACHINE)} --machine-type v5 --disk vol1/fifth.raw,size=1M")
    c.do(DR, "vm start fifth")
    c.do(DR, "replica enable fifth")
    for node in DR, MAIN:
        c.until(lambda node=node: c.replica(node, "fifth").get("state") == "ok")
    if c.status(MAIN)["level"] < 10:
        c.refused(DR, "replica failover fifth", "cannot resume machine type v5")
    else:
        c.do(DR, "replica failover fifth")
        c.until(lambda: c.vm(MAIN, "fifth")["state"] == "running")
    Existing(c, "fifth").remove()


def release_replies(c):
    """Each site runs the same commands, and the newer one must answer with the release's keys."""
    old, new = replies_of(c, MAIN, DR, "older"), replies_of(c, DR, MAIN, "newer")
    for line, (status, keys) in old.items():
        lost = JSON_KEYS["missing"](keys, new[line][1])
        assert (status, new[line][0], lost) == (0, 0, []), (line, status, new[line][0], lost)
    c.refused(DR, "replica failover newer", "cannot resume machine type v6")
    said = c.shell(DR, "clusterctl replica failover newer --shutdown")
    if c.status(MAIN)["level"] < 10:
        assert "run `vm start` there" in said
        c.do(MAIN, "vm start newer")
    else:
        c.until(lambda: c.vm(MAIN, "newer")["state"] == "running")
        assert c.vm(MAIN, "newer")["machine_type"] == "v5"
    v5_moves(c)
    for site, vm in (MAIN, "older"), (DR, "newer"):
        Existing(c, vm).remove()
        c.do(site, f"vm delete {vm}-copy")


def record_protect(c):
    """Writes $RECORD_TO/protect.tar.xz, as tests/compat/protect_test.c reads it."""
    g, top = Guest(c, "old", "raw,size=8M vhdx,size=8M,thin"), "/shared/record"
    c.shell(MAIN, f"mkdir -p {top}/target {top}/vol1/replicas")
    c.do(MAIN, f"backup-target add nas --location {top}/target")
    c.do(MAIN, "backup-job create nightly --target nas --vms old --schedule manual")
    repository = Repository(c, "chunks", "old", path=f"{top}/repository")

    def link_cut():
        c.do(MAIN, f"replica pair dr --fingerprint {'2' * 64}")
        fails(c, "old", "another fingerprint")
    # Each round is written while the link is cut, and so arrives as one cut.
    for number in range(1, ROUNDS + 1):
        g.write(6)
        for index, disk in enumerate(c.call(g.ready(), "guest_disks", "old", 60), 1):
            c.call(MAIN, "raw_make", disk)
            c.shell(MAIN, f"mv /run/image.raw {top}/round-{number}-{index}.raw")
        if number == ROUNDS:
            c.do(DR, "replica test old")  # keeps the last round in the journal
        else:
            c.do(MAIN, "backup-job run nightly")
            c.do(MAIN, "backup-job run chunks")
        c.pair(MAIN)
        c.do(MAIN, "replica enable old")
        g.replicated()
        time.sleep(11)  # points are 10 s apart
        link_cut()
    c.do(MAIN, "vm stop old")
    assert [p["id"] for p in c.do(DR, "replica points old")["points"]] == ["1", "2", "3", "latest"]
    c.shell(MAIN, f"cp /clusterstorage/vol1/.holdfast/track/* {top}/map")
    c.shell(DR, f"cp -r /clusterstorage/vol1/replicas/old-* {top}/vol1/replicas && "
                f"rm -r {top}/vol1/replicas/*/test")
    c.do(MAIN, f"backup-target hold chunks old --point {repository.points()[0]['id']}")
    c.do(MAIN, "backup-target verify chunks")  # leaves a note
    c.shell(MAIN, f"cp -r {SECRETS} {top} && rm {top}/repository/tmp/reserve")  # 4 MiB of noise
    target, = (t for t in c.do(MAIN, "backup-target list")["targets"] if t["name"] == "chunks")
    facts = {"rounds": ROUNDS, "points": [1, 2, 3], "uuid": c.vm(MAIN, "old")["uuid"],
             "repository": target, "key": repository.key,
             "replica": c.shell(DR, f"cd {top}/vol1 && echo replicas/*").strip()}
    with open(f"{c.backend.base}{top}/facts.json", "w", encoding="ascii") as file:
        json.dump(facts, file)
    shutil.make_archive(f"{os.environ['RECORD_TO']}/protect", "xztar", f"{c.backend.base}{top}")


def record_disks(c):
    """Writes $RECORD_TO/lun-head.xz, and disks.tar.xz as tests/compat/disks_test.py reads it."""
    to, top, volume = os.environ["RECORD_TO"], "/shared/record", "/clusterstorage/vol1"
    with open(f"{c.backend.base}/lun0", "rb") as lun, lzma.open(f"{to}/lun-head.xz", "wb") as head:
        head.write(lun.read(2 * MIB))
    c.shell(MAIN, f"mkdir -p {top}/chain {top}/backup")

    def write(g, name):
        """NAME.sha256 is the checksum of the disk as the guest reads it afterwards."""
        g.write(8)
        c.call(MAIN, "raw_make", *c.call(g.ready(), "guest_disks", g.name, 60))
        c.shell(MAIN, f"sha256sum < /run/image.raw > {top}/{name}.sha256")
    web, slim = Guest(c, "web", "img,size=4M"), Guest(c, "slim", "vhdx,size=4M,thin")
    for step in "first", "second":
        write(slim, f"slim-{step}")
        c.do(MAIN, f"vm checkpoint create slim {step}")
        web.write(8)
        c.do(MAIN, f"vm checkpoint create web {step}")
        write(web, "backup")
        c.do(MAIN, f"vm backup web {top}/backup")
    write(web, "chain")
    write(slim, "slim-last")
    for line in ("stop web slim --force", "clone web flat",
                 "disk convert flat flat.img vol1/thin.vhdx"):
        c.do(MAIN, f"vm {line}")
    c.shell(MAIN, f"cd {volume} && cp web.img* slim.vhdx* {top}/chain && cp thin.vhdx {top}")
    shutil.make_archive(f"{to}/disks", "xztar", f"{c.backend.base}{top}")

# SPDX-License-Identifier: GPL-2.0-or-later
"""With a release that has replicas: as the other site, and to record its reference files."""
import json
import os
import shutil
import time

from sites import backups
from sites.replicas import MIB, fails, replicated
from sites.world import DR, MAIN, Guest

ROUNDS = 4


def other_release(c):
    """The site "main" runs the release. Each site sends, receives, fails over and reverses."""
    assert c.status(MAIN)["level"] < c.status(DR)["level"], "needs --primary-release"
    g = replicated(c, "mixed")
    backups.job(c, "mixed")
    for size in 12, 48:
        before = g.acknowledged()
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


def record(c):
    """Writes $RECORD_TO/protect.tar.xz, as tests/compat/protect_test.c reads it."""
    g, top = Guest(c, "old", "raw,size=8M vhdx,size=8M,thin"), "/shared/record"
    c.shell(MAIN, f"mkdir -p {top}/target {top}/vol1/replicas")
    c.do(MAIN, f"backup-target add nas --location {top}/target")
    c.do(MAIN, "backup-job create nightly --target nas --vms old --schedule manual")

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
    facts = {"rounds": ROUNDS, "points": [1, 2, 3], "uuid": c.vm(MAIN, "old")["uuid"],
             "replica": c.shell(DR, f"cd {top}/vol1 && echo replicas/*").strip()}
    with open(f"{c.backend.base}{top}/facts.json", "w", encoding="ascii") as file:
        json.dump(facts, file)
    shutil.make_archive(f"{os.environ['RECORD_TO']}/protect", "xztar", f"{c.backend.base}{top}")

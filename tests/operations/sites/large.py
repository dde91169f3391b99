# SPDX-License-Identifier: GPL-2.0-or-later
"""Sizes that a shop has."""
import time

from cluster import wait_until
from sites import backups
from sites.replicas import sites_await
from sites.world import DR, MAIN, Existing, Guest

VMS = 12


def large_disk(c, gib=16, more=""):
    """Stamps all over a thin disk, which then grows by a sixteenth."""
    g, size = Guest(c, "huge", f"vhdx,size={gib}G,thin", more), gib << 30
    places = [*range(0, size // 512, size // 4096), size // 512 - 8192]

    def write(stamp):
        for sector in places:
            g.ask(3, 0, sector, 64, stamp)

    def holds(site, name, stamp):
        (_, runs), = c.call(g.ready(site, name), "guest_disks", name, 60, places)
        assert runs == [[sector, sector + 64, stamp] for sector in places]
        print(f"   {time.strftime('%T')} {name} on {site} has the stamps {stamp}")

    write(1)
    holds(MAIN, "huge", 1)
    c.do(MAIN, "replica enable huge")
    wait_until(5 * c.setup_s, "stuck", lambda: "" if c.replica(MAIN, "huge")["point_ms"]
               else "the first copy is not complete")
    read = g.replicated()["read_bytes"]
    backups.job(c, "huge", "--keep-last 1 --verify-every 1s")
    backups.back_up(c, "huge")
    write(2)
    c.volume_move(g.node())
    failures = c.shell(MAIN, "clusterctl events").count("csvd died")
    c.cycle(g.node())
    sites_await(c)
    g.ready()
    assert c.shell(MAIN, "clusterctl events").count("csvd died") <= failures
    c.do(MAIN, f"vm disk grow huge vol1/huge.vhdx {gib + gib // 16}G")
    assert g.replicated()["read_bytes"] - read < size / 14
    assert backups.back_up(c, "huge")["read_bytes"] < size / 14
    c.do(DR, "replica test huge --point 1")
    holds(DR, "huge-test", 1)
    c.do(DR, "replica test huge --stop")
    for line in "restore huge --target nas --as copy", "start copy":
        c.do(MAIN, f"vm {line}")
    holds(MAIN, "copy", 2)
    Existing(c, "copy").remove()
    write(3)
    c.do(MAIN, "replica failover huge")
    g.site = DR
    holds(DR, "huge", 3)
    assert g.replicated()["read_bytes"] < size / 100
    write(4)
    for line in "vm stop huge", "replica failover huge":
        c.do(DR, line)
    g.site = MAIN
    c.do(MAIN, "vm start huge")
    holds(MAIN, "huge", 4)
    c.do(MAIN, "backup-job delete huge")
    c.do(MAIN, "backup-target delete nas huge --all")
    g.remove()


def terabyte(c):
    """The growth gives the change map larger blocks."""
    large_disk(c, 1024, "--memory 5G")


def flood(c):
    """The guest outruns the link, and the journal needs further segments."""
    g, sectors = Guest(c, "flood", "raw,size=160M"), 160 << 11
    c.do(MAIN, "replica enable flood")
    g.replicated()
    for stamp, limit in enumerate(("none", "100K", "none", "100K"), 1):
        c.do(MAIN, f"replica pair dr --limit {limit}")
        for sector in range(0, sectors, 8192):
            g.ask(3, 0, sector, 8192, stamp)
        c.do(MAIN, "replica pair dr --limit none")
        g.replicated()
    for point in c.do(DR, "replica points flood")["points"]:
        c.do(DR, f"replica test flood --point {point['id']}")
        (_, runs), = c.call(g.ready(DR, "flood-test"), "guest_disks", "flood-test", 60)
        _, at, last = runs[0] if runs else (0, 0, 0)
        assert runs == [r for r in ([0, at, last], [at, sectors, last - 1])
                        if r[0] < r[1] and r[2] > 0], runs
        c.do(DR, "replica test flood --stop")
    assert runs == [[0, sectors, 4]] and "journal.0" not in str(c.call(DR, "files"))
    g.remove()


def many_vms(c):
    guests = [Guest(c, f"vm{n}", "raw,size=8M", "--tags shop") for n in range(VMS)]
    for g in guests:
        c.do(MAIN, f"replica enable {g.name}")
    written = [g.write(50 + n) for n, g in enumerate(guests)]
    backups.job(c, "shop", vms="*")
    c.do(MAIN, "backup-job run shop")
    assert [backups.by_qemu(g, backups.points(c, g.name)[-1]) for g in guests] == written
    c.do(MAIN, "backup-job delete shop")
    now_ms = int(c.shell(MAIN, "date +%s%3N"))
    c.until(lambda: all(r["point_ms"] > now_ms for r in c.do(MAIN, "replica status")["replicas"]))
    for node in c.nodes:
        c.power_off(node)
    c.do(DR, "replica failover --tags shop --force")
    assert [g.holds(DR) for g in guests] == written
    for node in c.nodes:
        c.power_on(node)
    c.do(DR, "replica reverse --all")
    c.until(lambda: all(r["state"] == "ok" for r in c.do(DR, "replica status")["replicas"]))
    c.do(DR, "replica failover --all --planned")
    assert [g.holds() for g in guests] == written
    for g in guests:
        c.do(MAIN, f"replica disable {g.name}")
    for g in guests:
        g.remove()


CHECKS = large_disk, terabyte, flood, many_vms

# SPDX-License-Identifier: GPL-2.0-or-later
"""Sizes that a shop has."""
import time

from cluster import wait_until
from sites import backups
from sites.replicas import sites_await
from sites.world import DR, MAIN, Existing, Guest

SECTORS = 1 << 31
PLACES = [SECTORS // 16 * n for n in range(16)] + [SECTORS - 8192]
VMS = 20


def terabyte(c):
    """A thin disk of 1 TiB, which then grows, so that the map needs larger blocks."""
    g = Guest(c, "huge", "vhdx,size=1T,thin")

    def write(stamp):
        for sector in PLACES:
            g.ask(3, 0, sector, 64, stamp)

    def holds(site, name, stamp):
        (_, runs), = c.call(g.ready(site, name), "guest_disks", name, 60, PLACES)
        assert runs == [[sector, sector + 64, stamp] for sector in PLACES]
        print(f"   {time.strftime('%T')} {name} on {site} has the stamps {stamp}")

    write(1)
    holds(MAIN, "huge", 1)
    c.do(MAIN, "replica enable huge")
    wait_until(5 * c.setup_s, "stuck", lambda: "" if c.replica(MAIN, "huge")["point_ms"]
               else "the first copy is not complete")
    read = g.replicated()["read_bytes"]
    backups.job(c, "huge")
    backups.back_up(c, "huge")
    write(2)
    c.cycle(g.node())
    sites_await(c)
    c.do(MAIN, "vm disk grow huge vol1/huge.vhdx 1100G")
    assert g.replicated()["read_bytes"] - read < 80 << 30
    assert backups.back_up(c, "huge")["read_bytes"] < 80 << 30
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
    assert g.replicated()["read_bytes"] < 1 << 30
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


CHECKS = terabyte, many_vms

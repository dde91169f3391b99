# SPDX-License-Identifier: GPL-2.0-or-later
"""Replicas and backups while the administrator repairs and upgrades the cluster."""
import os
import shutil
import signal

from agent import STORAGE
from sites import backups
from sites.replicas import MIB, fails, replicated, sites_await
from sites.repository import Repository
from sites.world import DR, MAIN, Guest

PROGRAMS = "/usr/sbin/clusterd /usr/libexec/holdfast/protect-worker /usr/libexec/holdfast/vmm"


def in_maintenance(c, line):
    c.do(MAIN, "volume mode vol1 maintenance")
    device = c.backend.running[MAIN][2].devices["hf-vol1-data"].dev
    c.shell(MAIN, f"mknod /dev/data b {os.major(device)} {os.minor(device)} && "
                  f"mount -m -t xfs -o nouuid /dev/data /run/data && (cd /run/data && {line}) && "
                  "umount /run/data && rm /dev/data")
    c.do(MAIN, "volume mode vol1 direct")


def copies(g):
    """The disks in the replica, which must equal those in a new backup."""
    c, test = g.c, f"{g.name}-test"
    g.replicated()
    c.do(DR, f"replica test {g.name}")
    disks = c.call(g.ready(DR, test), "guest_disks", test, 60)
    c.do(DR, f"replica test {g.name} --stop")
    backups.back_up(c, g.name)
    files = f"{backups.PLACE}/{g.name}/*/{backups.points(c, g.name)[-1]}-*.qcow2"
    assert c.call(MAIN, "image_disks", files, "qcow2") == disks
    return disks


def repaired_volume(c):
    """A block that the guest has never written changes without csvd, as in a repair."""
    g = replicated(c, "repaired", "raw,size=40M")
    backups.job(c, g.name)
    backups.back_up(c, g.name)
    for mib, starts in (35, True), (38, False):
        c.do(MAIN, "vm stop repaired")
        in_maintenance(c, f"echo x | dd of=repaired.raw bs=1M seek={mib} conv=notrunc")
        if starts:
            c.do(MAIN, "vm start repaired")
        (_, runs), = copies(g)
        assert runs[-1][0] == mib * MIB // 512
    c.until(lambda: not any(".holdfast/track/" in file for file in c.call(MAIN, "files")))
    g.remove()


def upgraded(c):
    """Both sites get new program files, as from the package, while the guest writes."""
    g = replicated(c, "upgraded")
    backups.job(c, g.name)
    backups.back_up(c, g.name)
    repository = Repository(c, "chunks", g.name)
    c.do(MAIN, "backup-job run chunks")
    c.do(MAIN, "vm restore upgraded --target chunks --as lazy --instant --copy off")
    read, nodes = g.replicated()["read_bytes"], (DR, *c.nodes)
    for node in nodes:
        c.shell(node, f"for f in {PROGRAMS}; do cp -p $f $f.new && mv $f.new $f || exit; done")
        c.call(node, "send_signal", "clusterd", signal.SIGTERM)
        sites_await(c, node)
    for name in "upgraded", "lazy":
        c.do(MAIN, f"vm update {name}")
    for node in nodes:
        c.until(lambda node=node: c.shell(node, "ls -l /proc/*/exe 2>&1 | grep deleted || true"),
                lambda old: not old)
    before = g.acknowledged()
    assert g.replicated()["read_bytes"] - read < 60 * MIB
    assert g.acknowledged() > before
    assert g.rest() == g.prefix(copies(g))
    assert g.holds(MAIN, "lazy") == repository.newest_holds(g)
    for line in "vm stop lazy --force", "vm delete lazy", "backup-job run chunks":
        c.do(MAIN, line)
    assert repository.newest_holds(g) == g.holds()
    rows = [row for row in c.status()["backups"] if row["name"] == g.name]
    assert len(rows) == 2 and all(row["read_bytes"] < 40 * MIB for row in rows), rows
    repository.remove()
    g.remove()


def upgrade(c, stage, nodes):
    """Replaces the programs and restarts the daemons. Running VMs keep their vmm."""
    if not os.path.exists(f"{c.backend.base}/shared/usr"):
        shutil.copytree(f"{stage}/usr", f"{c.backend.base}/shared/usr", symlinks=True)
    for node in nodes:
        c.shell(node, "cd /shared/usr && cp -a --remove-destination sbin lib* /usr && "
                      "cp --remove-destination bin/hfimg /usr/bin/hfimg-real")
        for program in "clusterd", "csvd":
            c.call(node, "send_signal", program, signal.SIGTERM)
            sites_await(c, node)


def level_raise(c, site):
    c.until(lambda: c.ctl(site, "cluster", "level", "--raise"), lambda reply: not reply.status)


def upgraded_chains(c):
    """The site "main" runs a release. A writing guest's checkpoints span the upgrade."""
    g, legacy = Guest(c, "chain"), Guest(c, "legacy")

    def checkpoint(verb, name, expected=None):
        c.do(MAIN, f"vm checkpoint {verb} chain {name}")
        files = c.shell(MAIN, f"ls {STORAGE}/vol1")
        assert expected is None or (files.count(".avhdx"), files.count(".aqcow")) == expected, files

    first = g.write(40)
    checkpoint("create", "release", (2, 0))
    g.write()
    upgrade(c, c.backend.stages[DR], c.nodes)
    checkpoint("create", "old-level", (4, 0))
    level_raise(c, MAIN)
    checkpoint("create", "old-vmm", (6, 0))
    checkpoint("delete", "old-level", (4, 0))
    c.do(MAIN, "vm update chain")
    checkpoint("create", "new-vmm", (4, 2))
    checkpoint("delete", "old-vmm", (2, 2))
    checkpoint("delete", "new-vmm", (2, 0))
    assert first < g.acknowledged() <= g.rest()
    c.do(MAIN, "vm stop chain --force")
    checkpoint("apply", "release")
    c.do(MAIN, "vm start chain")
    assert g.holds() == first
    g.write()
    checkpoint("delete", "release", (0, 0))
    assert g.acknowledged() <= g.rest()
    g.remove()
    # The release's vmm fails over through a saved VM, also between two sites at level 10.
    last = legacy.write(40)
    c.do(MAIN, "replica enable legacy")
    legacy.replicated()
    assert "`vm update`" in c.shell(MAIN, "clusterctl replica failover legacy")
    legacy.site = DR
    assert legacy.acknowledged() == legacy.holds() == last
    legacy.remove()


def from_release(c, stage):
    """The clusters run a release without replicas. A VM of that release gets one without a boot."""
    g = Guest(c, "veteran", "raw,size=64M vhdx,size=16M")
    g.write()
    upgrade(c, stage, (DR, *c.nodes))
    c.refused(MAIN, "replica enable veteran", "level")
    for site in MAIN, DR:
        level_raise(c, site)
    c.pair(MAIN, DR)
    c.do(MAIN, "replica enable veteran")
    fails(c, g.name, "earlier release")
    c.do(MAIN, "vm update veteran")
    before = g.acknowledged()
    g.replicated()
    c.do(MAIN, "replica failover veteran")
    g.site = DR
    last = g.rest()
    g.replicated()
    assert g.tested(MAIN) == last > before > 0
    g.remove()


CHECKS = repaired_volume, upgraded

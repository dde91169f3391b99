# SPDX-License-Identifier: GPL-2.0-or-later
"""A rolling upgrade from a release with fault tolerance (docs/design/log.md#upgrades).

The site "main" runs the release. Its guest is fault-tolerant, has a checkpoint and two backup jobs,
and writes throughout. A boot would end the writes, so their progress shows that there was none.
"""
from sites import backups, upkeep
from sites.backups import MIB
from sites.release import JSON_KEYS
from sites.replicas import sites_await
from sites.repository import Repository
from sites.world import DR, MAIN, Guest

VM, KEEP = "steady", "--keep-last 100"
VIEWS = ("status", "vm list", f"vm show {VM}", f"why vm {VM}", f"vm checkpoint list {VM}",
         "backup-job list")


class Rolling:
    def __init__(self, c):
        self.c, self.g, self.new = c, Guest(c, VM), []
        self.checkpointed = self.acknowledged = self.g.write(40)
        c.do(MAIN, f"vm checkpoint create {VM} release")
        backups.job(c, "images", KEEP, VM)
        self.repository = Repository(c, "chunks", VM, KEEP)
        for job in "images", "chunks":
            c.do(MAIN, f"backup-job run {job}")
        c.do(MAIN, f"vm set {VM} --fault-tolerance on")
        self.g.write()

    def pair(self):
        """The nodes of the primary and the standby, once the VM is protected."""
        vm = self.c.until(lambda: self.c.vm(MAIN, VM), lambda vm: vm["tolerance"]["protected"])
        return vm["node"], vm["tolerance"]["standby"]

    def age(self, node, program="vmm"):
        """Of a running program, or "". The upgrade has unlinked the release's file."""
        path = self.c.shell(node, f"readlink $(pgrep -x {program} | sed 's|.*|/proc/&/exe|'); true")
        return path and ("old" if node not in self.new or "deleted" in path else "new")

    def check(self, step):
        """The guest is protected and writes, and both jobs add an incremental backup."""
        c, g = self.c, self.g
        primary, standby = self.pair()
        self.acknowledged = c.until(g.acknowledged, lambda count: count > self.acknowledged + 5)
        for job in "images", "chunks":
            c.do(MAIN, f"backup-job run {job}")
        rows = c.do(MAIN, "backup-job list")["backups"]
        assert len(rows) == 2 and all(row["read_bytes"] < 40 * MIB for row in rows), rows
        assert backups.by_qemu(g, backups.points(c, VM)[-1]) >= self.acknowledged
        assert self.repository.newest_holds(g) >= self.acknowledged
        print(f"   {step}: {self.age(primary)} primary on {primary}, {self.age(standby)} standby "
              f"on {standby}, {self.acknowledged} writes")

    def install(self, node):
        upkeep.upgrade(self.c, self.c.backend.stages[DR], [node])
        self.new.append(node)
        self.c.until(lambda: self.age(node, "clusterd") == self.age(node, "csvd") == "new")
        sites_await(self.c, node)

    def takeover(self, *ages):
        """ages: of the primary's vmm, which is killed, and of the standby's."""
        primary, standby = self.pair()
        assert (self.age(primary), self.age(standby)) == ages, (primary, standby, self.new)
        self.acknowledged = self.g.acknowledged()
        self.c.shell(primary, f"kill -KILL $(cat /run/holdfast/vm/{VM}/vmm.pid)")
        self.c.until(self.g.node, lambda node: node == standby)
        self.check(f"takeover from {ages[0]} to {ages[1]}")

    def keys(self):
        self.pair()
        return {line: JSON_KEYS["keys"](self.c.do(MAIN, line)) for line in VIEWS}


def rolling_upgrade(c):
    level = c.status(MAIN)["level"]
    assert level < c.status(DR)["level"], "needs --primary-release"
    r = Rolling(c)
    g = r.g
    r.check("the release")
    release_keys = r.keys()

    # The standby's node is drained, and the third node stays paused, so the pair is mixed.
    primary, first = r.pair()
    third, = set(c.nodes) - {primary, first}
    c.do(MAIN, f"node pause {first} --drain")
    r.install(first)
    c.do(MAIN, f"node resume {first}")
    c.do(MAIN, f"node pause {third} --drain")
    c.refused(MAIN, "cluster level --raise", "level")
    r.check(f"{first} is upgraded")
    r.takeover("old", "new")
    c.do(MAIN, f"vm checkpoint create {VM} mixed")
    r.takeover("new", "old")

    # Without a drain, the primary keeps its old vmm, also at the new level. Its node is the owner.
    r.install(third)
    c.do(MAIN, f"node resume {third}")
    c.volume_move(primary)
    r.install(primary)
    r.check("all nodes are upgraded")
    assert c.status()["level"] == level
    upkeep.level_raise(c, MAIN)
    r.check("the level is raised")
    r.takeover("old", "new")
    for line, keys in r.keys().items():
        assert not (lost := JSON_KEYS["missing"](release_keys[line], keys)), (line, lost)

    c.do(MAIN, f"vm checkpoint delete {VM} mixed")
    r.check("a checkpoint is merged")
    assert g.rest() >= r.acknowledged
    for target in "nas", "chunks":
        oldest = backups.points(c, VM, target)[0]
        assert backups.copy_holds(g, f"--target {target} --point {oldest}") == r.checkpointed
    for line in f"stop {VM} --force", f"checkpoint apply {VM} release", f"start {VM}":
        c.do(MAIN, f"vm {line}")
    assert g.holds() == r.checkpointed
    r.repository.remove()
    c.do(MAIN, "backup-job delete images")
    g.remove()

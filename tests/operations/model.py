# SPDX-License-Identifier: GPL-2.0-or-later
"""What every disk, checkpoint, backup and export must contain. No I/O.

A written sector begins and ends with (stamp << 32 | sector number), and every write has its
own stamp. A Disk therefore describes all bytes of a disk as runs of sectors with one stamp.

The contents of a VM are a set of possible states, each a tuple with one Disk per virtual disk. The
set has more than one member after the guest wrote during a checkpoint, backup or crash, or after a
command with an unknown outcome. Reading the disks reduces the set to the state that was read.
"""
import dataclasses
from typing import NamedTuple

MIB = 2048  # sectors
BLOCK = 2 * MIB  # of an overlay and of a thin disk: the unit of trims
GARBAGE = -1  # in place of a stamp: the sector is neither zeros nor a pattern for its position
BURST_WRITES, BURST_STRIDE = 64, 397


class Violation(Exception):
    """Holdfast broke a rule. The shrinker keeps a shorter script if it fails with the same kind."""

    def __init__(self, kind, text):
        super().__init__(f"{kind}: {text}")
        self.kind = kind


class Disk(NamedTuple):
    sectors: int
    runs: tuple = ()  # sorted (first sector, end sector, stamp); all other sectors are zeros

    def written(self, sector, count, stamp):
        end = sector + count
        runs = [(a, min(b, sector), s) for a, b, s in self.runs if a < sector]
        runs += [(sector, end, stamp)] if stamp else []
        runs += [(max(a, end), b, s) for a, b, s in self.runs if b > end]
        return Disk(self.sectors, tuple(runs))

    def describe(self, sector):
        stamp = next((s for a, b, s in self.runs if a <= sector < b), 0)
        return {0: "zeros", GARBAGE: "foreign data"}.get(stamp, f"stamp {stamp}")

    def difference(self, seen):
        if seen.sectors != self.sectors:
            return f"{seen.sectors} sectors instead of {self.sectors}"
        edges = sorted({edge for run in self.runs + seen.runs for edge in run[:2]})
        sector = next(e for e in edges if self.describe(e) != seen.describe(e))
        return f"{seen.describe(sector)} instead of {self.describe(sector)} in sector {sector}"


def changed(contents, index, change):
    """The contents after change(disk) was applied to one disk of each state."""
    return frozenset((*state[:index], change(state[index]), *state[index + 1:])
                     for state in contents)


def burst_span(contents):
    return min(disk.sectors for state in contents for disk in state) // 8


def burst_prefixes(contents, stamp, span):
    """The contents after 0, 1, ... BURST_WRITES writes of a burst (guest/guest.c)."""
    prefixes, disks = [contents], len(next(iter(contents)))
    for i in range(BURST_WRITES):
        sector = (stamp + i * BURST_STRIDE) % span * 8
        prefixes.append(changed(prefixes[-1], i % disks,
                                lambda disk, at=sector, s=stamp + i: disk.written(at, 8, s)))
    return prefixes


def narrowed(contents, seen, what):
    """The contents after `seen` was read, which must be one of the possible states."""
    if seen in contents:
        return frozenset([seen])
    nearest = min(contents, key=lambda state: sum(len(set(a.runs) ^ set(b.runs))
                                                  for a, b in zip(state, seen)))
    if len(nearest) != len(seen):
        raise Violation("content", f"{what} has {len(seen)} disks instead of {len(nearest)}")
    text = "; ".join(f"disk {i} has {a.difference(b)}"
                     for i, (a, b) in enumerate(zip(nearest, seen)) if a != b)
    raise Violation("content", f"{what}: {text} (nearest of {len(contents)} possible states)")


def space_check(what, block_sectors, allocated, disks, zeroed):
    """An allocated block must have data in one of the disks, or touch a range in `zeroed`.

    Those are the (first sector, end sector) that were cleared by other means than a trim.
    """
    ranges = [run[:2] for disk in disks for run in disk.runs] + list(zeroed)
    needed = {block for first, end in ranges
              for block in range(first // block_sectors, (end - 1) // block_sectors + 1)}
    if wasted := sorted(set(allocated) - needed):
        raise Violation("space", f"{what} has {len(wasted)} allocated blocks without data, "
                                 f"the first at sector {wasted[0] * block_sectors}")


@dataclasses.dataclass
class Vm:
    contents: frozenset
    formats: tuple
    paths: tuple = None  # VOLUME/PATH of each disk; None until the cluster has chosen the names
    running: bool = False
    checkpoints: dict = dataclasses.field(default_factory=dict)  # name: contents
    # A checkpoint was applied, or an overlay grown. Overlays may outlast checkpoints until a stop.
    branched: bool = False

    @property
    def has_overlays(self):
        return bool(self.checkpoints) or self.branched


@dataclasses.dataclass
class Archive:
    """A backup or an export."""
    node: str
    file: str
    contents: frozenset


@dataclasses.dataclass
class Model:
    vms: dict = dataclasses.field(default_factory=dict)
    archives: dict = dataclasses.field(default_factory=dict)
    copied: frozenset = frozenset()  # image files that the test copied to a volume
    kept: frozenset = frozenset()  # files that the cluster may leave when their VM is deleted

    def copy(self):
        vms = {name: dataclasses.replace(vm, checkpoints=dict(vm.checkpoints))
               for name, vm in self.vms.items()}
        return Model(vms, dict(self.archives), self.copied, self.kept)

    def mismatch(self, status):
        """How `clusterctl status` differs from this model; "" if it does not."""
        listed = {vm["name"]: vm for vm in status["vms"]}
        if set(listed) != set(self.vms):
            return f"the VMs are {sorted(listed)} instead of {sorted(self.vms)}"
        for name, vm in self.vms.items():
            for what, seen, expected in (
                    ("state", listed[name]["state"], "running" if vm.running else "stopped"),
                    ("checkpoints", sorted(c["name"] for c in listed[name]["checkpoints"]),
                     sorted(vm.checkpoints)),
                    ("disks", disk_paths(listed[name]), vm.paths or disk_paths(listed[name]))):
                if seen != expected:
                    reason = listed[name]["reason"]
                    return f"VM {name} has {what} {seen} instead of {expected} ({reason})"
        return ""

    def merge(self, other):
        """Also allows the contents of another model that status cannot tell from this one."""
        for name, vm in self.vms.items():
            vm.contents |= other.vms[name].contents
            vm.branched |= other.vms[name].branched


def disk_paths(listed_vm):
    return tuple(f"{disk['volume']}/{disk['path']}" for disk in listed_vm["disks"])

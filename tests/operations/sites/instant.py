# SPDX-License-Identifier: GPL-2.0-or-later
"""Instant restores. A small --limit keeps the disks incomplete for as long as a check needs."""
import shutil
import signal
import time

from firmware import OVMF
from sites import backups
from sites.world import MAIN, Existing, Guest

BLOCK = 4096  # in sectors
SECTORS = 15 * BLOCK + 2048
STORAGE = "/clusterstorage/vol1"


class Model:
    """What a guest's first disk must hold."""

    def __init__(self, guest, stamps=None):
        self.g, self.c, self.stamps = guest, guest.c, list(stamps or [0] * SECTORS)

    def write(self, first, count, stamp):
        self.g.ask(3, 0, first, count, stamp)
        self.stamps[first:first + count] = [stamp] * count

    def discard(self, block):
        self.g.ask(8, 0, block * BLOCK, BLOCK)
        self.stamps[block * BLOCK:(block + 1) * BLOCK] = [0] * BLOCK

    def compare(self, runs, blocks):
        found = [0] * SECTORS
        for first, end, stamp in runs:
            found[first:end] = [stamp] * (end - first)
        for block in blocks:
            part = slice(block * BLOCK, (block + 1) * BLOCK)
            assert found[part] == self.stamps[part], f"block {block}: {runs}"

    def check(self, *blocks):
        (_, runs), *_ = self.c.call(self.g.ready(), "guest_disks", self.g.name, 120,
                                    [block * BLOCK for block in blocks], BLOCK)
        self.compare(runs, blocks)

    def finish(self):
        """Lets the copy end. qemu-img, which knows no backup, then judges the file."""
        c, name = self.c, self.g.name
        c.ctl(MAIN, "vm", "restore-set", name, "--limit", "none", "--copy", "on")
        c.until(lambda: record(c, name), lambda found: not found)
        self.write(9, 3, 99)
        c.do(MAIN, f"vm stop {name}")
        (_, runs), = c.call(MAIN, "image_disks", disk_file(c, name), "vhdx")
        self.compare(runs, range(16))


def record(c, name):
    return next((r for r in c.status()["restores"] if r["name"] == name), {})


def disk_file(c, name):
    return f"{STORAGE}/{c.vm(MAIN, name)['disks'][0]['path']}"


def explained(c, name, *facts):
    c.until(lambda: c.shell(MAIN, f"clusterctl why vm {name}"),
            lambda text: all(fact in text for fact in facts))


def target_fill(c, name, repository):
    """The target and the job have the VM's name."""
    place = f"{STORAGE}/{name}-target"
    c.shell(MAIN, f"mkdir {place}")
    c.do(MAIN, f"backup-target add {name} --location {'repo:' * repository}{place}")
    c.do(MAIN, f"backup-job create {name} --target {name} --vms {name} --schedule manual "
               "--keep-last 1")
    backups.back_up(c, name)


def backed_up(c, name, repository=False, disks="raw,size=31M"):
    """Each block but the third and fourth has data."""
    model = Model(Guest(c, name, disks))
    for block in {*range(16)} - {2, 3}:
        model.write(block * BLOCK + 8, 600, block + 1)
    target_fill(c, name, repository)
    return model


def restored(original, options):
    """On vol1, although a copy would go to the emptier volume that an earlier check has added."""
    name = original.g.name
    original.c.do(MAIN, f"vm restore {name} --target {name} --instant {options}"
                  + " --volume vol1" * ("--as" in options))
    return Model(Existing(original.c, "copy" if "--as" in options else name), original.stamps)


def clean_up(c, name):
    for vm in name, "copy":
        Existing(c, vm).remove()
    for line in f"backup-job delete {name}", f"backup-target remove {name} --force":
        c.do(MAIN, line)
    c.shell(MAIN, f"rm -r {STORAGE}/{name}-target")


def refusals_check(c, target):
    for line in ("checkpoint create copy one", "clone copy twin", "rename copy other",
                 "delete copy --keep-disks", "export copy /run/exported",
                 f"disk grow copy {disk_file(c, 'copy').removeprefix('/clusterstorage/')} 64M"):
        c.refused(MAIN, f"vm {line}", "instant restore")
    c.refused(MAIN, "replica enable copy", "instant restore")
    c.refused(MAIN, f"backup-target delete {target} {target} --all", "instant restore")
    convert = ["hfimg", "convert", disk_file(c, "copy"), "/run/converted.raw"]
    status, _, error = c.call(MAIN, "run", convert, 60)
    assert status and "instant restore" in error, error


def instant(c, repository=False):
    """One restore through the VM's whole life, and then one in place."""
    name = "vault" if repository else "plain"
    original = backed_up(c, name, repository, "raw,size=31M vhdx,size=32M,thin")
    copy = restored(original, "--as copy --copy off")
    copy.write(5 * BLOCK - 4, 20, 50)
    copy.write(6 * BLOCK, 100, 0)
    copy.discard(7)
    copy.check(0, 2, 15)
    assert "RESTORE" in c.shell(MAIN, "clusterctl status")
    assert (f'holdfast_restore_left_bytes{{vm="copy",target="{name}"}} {63 << 20}'
            in c.shell(MAIN, "clusterctl metrics"))
    c.refused(copy.g.node(), "vm backup copy /run/once", "instant restore")
    for line in "update", "pause", "resume", "save", "start":
        c.do(MAIN, f"vm {line} copy")
    copy.write(8 * BLOCK, 16, 51)
    c.do(MAIN, "vm stop copy")
    explained(c, "copy", "the copy continues when the VM runs")
    refusals_check(c, name)

    original.write(9 * BLOCK, 64, 60)
    c.do(MAIN, f"vm stop {name}")
    backups.back_up(c, name)
    assert len(backups.points(c, name, name)) == 2, "retention must keep the backup in use"
    c.do(MAIN, "vm start copy")
    copy.finish()
    c.announced(MAIN, "INSTANT_COMPLETE", name)
    c.do(MAIN, "vm checkpoint create copy one")

    before = disk_file(c, name)
    restored(original, "--replace --copy off").write(0, 64, 70)
    abandoned = disk_file(c, name)
    c.do(MAIN, f"vm stop {name} --force")
    c.refused(MAIN, f"vm restore {name} --target {name} --replace --only-disk 2", "instant restore")
    restored(original, "--replace").finish()
    c.shell(MAIN, f"test -e {before} && ! test -e {abandoned}")
    restored(original, "--replace --only-disk 1").finish()
    backups.back_up(c, name)
    assert len(backups.points(c, name, name)) == 1
    clean_up(c, name)


def instant_repository(c):
    instant(c, repository=True)


def target_away(copy, place):
    """The request of the guest outlasts the outage, and has no error."""
    c, node = copy.c, copy.g.ready()
    c.shell(MAIN, f"mkdir {place}.away && mv {place}/config {place}/data {place}.away")
    copy.g.ask(4, 11 * 512, 1, 12 * 512, 1)  # one write to block 11, after the reply
    explained(c, "copy", "gets no data from the backup", "is the share mounted")
    c.announced(MAIN, "INSTANT_STALLED")
    c.call(node, "send_signal", "protect-worker", signal.SIGKILL)
    c.shell(MAIN, f"cd {place} && mv {place}.away/data {place}.away/config . && rmdir {place}.away")
    assert copy.g.ask(6)[1] == 1
    copy.stamps[11 * BLOCK:11 * BLOCK + 8] = [11 * 512] * 8
    c.announced(MAIN, "INSTANT_CONTINUES")


def instant_faults(c):
    original = backed_up(c, "hit", repository=True)
    c.do(MAIN, "vm stop hit")
    copy = restored(original, "--as copy --copy off")
    copy.check(0)
    target_away(copy, f"{STORAGE}/hit-target")
    c.do(MAIN, "vm restore-set copy --copy on --limit 10K")
    node = copy.g.ready()
    c.call(node, "send_signal", "clusterd", signal.SIGKILL)
    assert not c.call(node, "guest", "copy", [2, 0, 15 * BLOCK, 8], 60)[0]
    c.settle(c.nodes, c.setup_s)
    for block, line in ((14, "vm migrate copy"), (13, "vm migrate copy --quick"),
                        (12, "node pause {} --drain")):
        copy.write(block * BLOCK + 4, 16, 40 + block)
        node = copy.g.node()
        c.do(MAIN, line.format(node))
    c.do(MAIN, f"node resume {node}")
    if copy.g.node() == MAIN:
        c.do(MAIN, "vm migrate copy")
    copy.write(10 * BLOCK + 4, 16, 60)
    copy.discard(9)
    copy.check(8)  # copied, but not flushed
    node = copy.g.node()
    c.power_off(node)
    c.until(copy.g.node, lambda now: now != node)
    assert record(c, "copy")["left_bytes"] > 0
    copy.check(10, 9, 8)
    c.power_on(node)
    c.settle(c.nodes, c.setup_s)

    c.shell(MAIN, f"cd {STORAGE} && "
                  "fallocate -l $(($(df -k --output=avail . | tail -1) - 80000))K ballast")
    explained(c, "copy", "volume vol1 is full")
    copy.write(7 * BLOCK, 16, 61)
    c.shell(MAIN, f"rm {STORAGE}/ballast")
    copy.finish()
    clean_up(c, "hit")


def instant_damage(c):
    """A directory shows damage only at the end; a repository loses one chunk."""
    original = backed_up(c, "sum")
    c.shell(MAIN, f"qemu-io -c 'write 9M 512' {STORAGE}/sum-target/sum/*/*.qcow2")
    restored(original, "--as copy")
    explained(c, "copy", "does not match its checksum")
    clean_up(c, "sum")
    assert not record(c, "copy")

    original = backed_up(c, "flip", repository=True)
    c.shell(MAIN, f"printf damage | dd conv=notrunc bs=1 seek=40 "
                  f"of=$(ls -S {STORAGE}/flip-target/data/*/* | head -n 1)")
    copy = restored(original, "--as copy")
    explained(c, "copy", "is damaged at")
    node = copy.g.ready()
    block, = (block for block in range(16)
              if c.call(node, "guest", "copy", [2, 0, block * BLOCK, 8], 60)[0])
    c.do(MAIN, "vm restore-set copy --salvage")
    c.announced(MAIN, "INSTANT_DAMAGED", "256 KiB")
    (_, runs), = c.call(node, "guest_disks", "copy", 60, [block * BLOCK], BLOCK)
    lost = block * BLOCK + 512 * (runs[0][0] % BLOCK < 512)
    copy.stamps[lost:lost + 512] = [0] * 512
    copy.finish()
    clean_up(c, "flip")


def instant_terabyte(c):
    """Prints the times; bench/backup has the figure."""
    places = [*range(1 << 27, 1 << 31, 1 << 28), (1 << 31) - 8192]
    original = backed_up(c, "tera", True, "vhdx,size=1024G,thin")
    for sector in places:
        original.g.ask(3, 0, sector, 64, 1)
    backups.back_up(c, "tera")
    since = time.monotonic()
    copy = restored(original, "--as copy")
    started = time.monotonic()
    copy.g.ask(3, 0, places[-1] + 64, 8, 2)
    written = time.monotonic()
    c.until(lambda: record(c, "copy"), lambda found: not found)
    print(f"   running after {started - since:.1f} s, first write after {written - since:.1f} s, "
          f"complete after {time.monotonic() - since:.1f} s")
    (_, runs), = c.call(copy.g.ready(), "guest_disks", "copy", 60, places)
    assert runs == [*([at, at + 64, 1] for at in places), [places[-1] + 64, places[-1] + 72, 2]]
    copy.check(*range(16))
    Existing(c, "copy").remove()

    copy = restored(original, "--as copy --copy off")
    c.do(MAIN, f"vm {'migrate' if c.nodes[1:] else 'update'} copy")  # tables are read on demand
    (_, runs), = c.call(copy.g.ready(), "guest_disks", "copy", 60, places)
    assert runs == [[at, at + 64, 1] for at in places]
    clean_up(c, "tera")


def instant_busy(c):
    """The guest writes all over its disk during the copy, a migration and a power cut."""
    original, span, stride, first = backed_up(c, "busy"), 7927, 1543, 1000
    copy = restored(original, "--as copy --limit 500K")
    if copy.g.node() != MAIN:
        c.do(MAIN, f"vm migrate copy --to {MAIN}")
    copy.g.ask(7, 400)
    copy.g.ask(4, first, span, span, stride)
    c.do(MAIN, "vm migrate copy")
    node = copy.g.node()
    flushed = c.until(lambda: copy.g.ask(5)[1], lambda count: count > 5)
    c.power_off(node)
    c.until(copy.g.node, lambda now: now != node)
    assert record(c, "copy")
    c.power_on(node)
    # The same sequence continues, so it also covers the writes that were not acknowledged.
    copy.g.ask(7, 1)
    later = first + flushed * stride
    copy.g.ask(4, later, 2000, span, stride)
    c.do(MAIN, "vm restore-set copy --limit none")
    assert copy.g.ask(6)[1] == 2000
    for stamp, count in (first, flushed), (later, 2000):
        for done in range(count):
            at = (stamp + done * stride) % span * 8
            copy.stamps[at:at + 8] = [stamp + done] * 8
    c.settle(c.nodes, c.setup_s)
    copy.finish()
    clean_up(c, "busy")


def instant_firmware(c):
    """Before a first boot, the vmm itself reads the disk. The guest need not execute."""
    shutil.copytree(OVMF, f"{c.backend.base}/shared/OVMF", dirs_exist_ok=True)
    for node in c.nodes:
        c.shell(node, f"mkdir -p {OVMF} && cp /shared/OVMF/*_4M* {OVMF}")
    c.shell(MAIN, f"head -c 1M /dev/urandom > {STORAGE}/efi.iso")
    c.do(MAIN, "vm create efi --os linux --memory 128M --tpm on --secure-boot on "
               "--disk vol1/efi.vhdx,size=8M,thin --cdrom vol1/efi.iso")
    c.do(MAIN, "vm start efi")
    keys = c.do(MAIN, "vm keys list efi")["keys"]
    c.do(MAIN, "vm stop efi --force")
    target_fill(c, "efi", True)
    c.do(MAIN, "vm delete efi")
    c.do(MAIN, "vm restore efi --target efi --instant")
    assert keys and c.do(MAIN, "vm keys list efi")["keys"] == keys
    c.shell(MAIN, f"cmp {STORAGE}/efi.iso {STORAGE}/restored/efi-*/*.iso")
    c.announced(MAIN, "INSTANT_COMPLETE", "efi")
    clean_up(c, "efi")


CHECKS = (instant, instant_repository, instant_faults, instant_damage, instant_terabyte,
          instant_busy, instant_firmware)

# SPDX-License-Identifier: GPL-2.0-or-later
"""New files that a node writes directly, and names and attributes that it caches."""
import contextlib
import random
import signal

from cluster import wait_until
from files.thin import ThinVm

MIB = 1 << 20
BACKUPS = "/clusterstorage/vol2/copies"
LONG_AGO = 1000


@contextlib.contextmanager
def traffic(d, *indexes):
    """A dictionary that afterwards has the growth of these nodes' counters."""
    def total():
        nodes = [d.access(index)["traffic"] for index in indexes]
        return {key: sum(node[key] for node in nodes) for key in nodes[0]}
    before, grown = total(), {}
    yield grown
    grown.update({key: value - before[key] for key, value in total().items()})


def secrets_leave(program):
    program.do("fill(old := rw('old'), 0, 40 << 20, b'S'), close(old), unlink('old')")


def new_file(d):
    """Unaligned buffers and lengths go direct too; gaps stay holes; others see each write."""
    writer, reader = d.start(1, 2)
    secrets_leave(writer)
    with traffic(d, 1) as grown:
        writer.do("fill(f, 0, 12000001, b'a')")
    assert grown["direct_bytes"] > 11 * MIB, grown
    reader.gives("stat('f').st_size", 12000001)
    writer.do("fill(f, 16 << 20, 5 << 20, b'b'), fill(f, 24 << 20, 5, b'c')")
    reader.gives("runs(f)", [(b"a", 12000001), (b"\0", 16 * MIB - 12000001), (b"b", 5 * MIB),
                             (b"\0", 3 * MIB), (b"c", 5)])
    assert reader("fstat(f).st_blocks") * 512 < 18 * MIB
    writer.do(f"fill(g := rw('g'), 0, 5 << 20, b'g'), utime(g, (0, {LONG_AGO})), close(g)")
    reader.gives("stat('g').st_mtime, stat('g').st_size", (LONG_AGO, 5 * MIB))
    writer.do("unlink('f'), unlink('g')")


def overtaking_writers(d):
    """After some small windows, four threads that overtake each other soon write directly again."""
    writer, reader = d.start(1, 2)
    writer.do("put := lambda k: fill(g, k << 20, 1 << 20, b'o', 0)")
    redirected = []
    for _ in range(6):
        with traffic(d, 1) as grown:
            writer.do("g := rw('g'), rest := iter(range(6, 64)), [put(k) for k in (1, 0, 3, 2)]")
            writer.do("[(put(k), fstat(g)) for k in (4, 5)]")  # each fstat ends a window
            writer.do("in_threads(4, lambda _: [put(k) for k in rest]), close(g)")
        redirected.append(grown["redirected_bytes"] // MIB)
        reader.gives("runs(g := rw('g'))", [(b"o", 64 * MIB)])
        reader.do("close(g), unlink('g')")
    print(f"  MiB of 64 through the owner: {redirected}")
    assert sum(redirected) < 64, redirected


def unaligned_buffers(d):
    """O_DIRECT from aligned and unaligned buffers: into a window, a layout, and to the owner."""
    writer, reader = d.start(1, 2)
    writer.do("close(f)")
    for byte, flags in (b"a", 0), (b"b", 0), (b"c", "O_APPEND"):
        writer.do(f"f := open('f', O_RDWR | O_DIRECT | {flags})")
        writer.do(f"[fill(f, i << 18, 1 << 18, {byte}, (0, 16, 512)[i % 3]) for i in range(48)]")
        writer.do("close(f)")
        reader.gives("runs(f)[-1]", (byte, 12 * MIB))
    writer.do("unlink('f')")


def large_writes(d):
    """Both halves of a split write land in their places, in a window and in a layout."""
    writer, reader = d.start(1, 2)
    for first in 1, 101:
        writer.do(f"data := b''.join(bytes([{first} + i]) * (300 << 10) for i in range(40))")
        with traffic(d, 1) as grown:
            writer.do("pwrite(g := rw('g'), data, 0), close(g)")
        assert grown["direct_bytes"] > 10 * MIB, grown
        reader.gives("runs(g := rw('g'))", [(bytes([first + i]), 300 << 10) for i in range(40)])
        reader.do("close(g)")
    writer.do("unlink('g')")


def copies(d):
    """Uploads, imports, clones from another volume and restores write directly, and once."""
    cluster, node = d.cluster, d.nodes[1]

    def ctl(line):
        cluster.must(node, *line.split())

    def counted(what, action):
        with traffic(d, 0, 1, 2) as grown:
            action()
        direct, redirected = grown["direct_bytes"] // MIB, grown["redirected_bytes"] // MIB
        print(f"  {what}: {direct} MiB direct, {redirected} MiB through the owner")
        assert direct >= 40 > 5 * redirected and direct + redirected < 60, grown

    def copy(line):
        before = d.provisioned()
        counted(line, lambda: ctl(f"vm {line} --volume vol1"))
        assert 48 <= (d.provisioned() - before) // MIB <= 52  # a full file has tables, too

    counted("upload", lambda: cluster.call(node, "upload", "vol1", "copies/uploaded", 12))
    cluster.shell(node, f"yes | head -c 48M > /run/copied.raw; mkdir {BACKUPS}")
    ctl(f"backup-target add copies --location {BACKUPS}")
    for name, flag in ("fixed", ""), ("thin", "--thin"):
        copy(f"import /run/copied.raw --name {name} {flag}")
        ctl(f"vm clone {name} {name}2 --volume vol2")
        copy(f"clone {name}2 {name}3")
        ctl(f"backup-job create {name} --target copies --vms {name} --schedule manual")
        ctl(f"backup-job run {name}")
        copy(f"restore {name} --target copies --as {name}4")
        ctl(f"backup-job delete {name}")
        for suffix in "", 2, 3, 4:
            ctl(f"vm delete {name}{suffix}")
    ctl("backup-target remove copies")
    cluster.shell(node, f"rm -r /run/copied.raw {BACKUPS} {d.path}/uploaded")


def random_writes(d):
    """Streams on three nodes, between reads, truncations and closes, against a copy in memory."""
    programs, rng, model, at = d.start(1, 2, 0), random.Random(1), bytearray(), 0
    program = programs[0]
    with traffic(d, 0, 1, 2) as grown:
        for step in range(240 // d.cluster.backend.patience):
            what, byte = rng.randrange(12), bytes([1 + step % 250])
            if what < 7:
                if what < 2 or at > 12 * MIB:
                    at = rng.randrange(0, 12 * MIB, rng.choice((1, 4096)))
                size = rng.choice((7, 4096, 70000, MIB, 2 * MIB + 1))
                program.do(f"fill(f, {at}, {size}, {byte})")
                model += bytes(max(0, at - len(model)))
                model[at:at + size] = byte * size
                at += size
            elif what < 9:
                runs = rng.choice(programs)("runs(f)")
                assert b"".join(byte * count for byte, count in runs) == model, (step, runs)
            elif what == 9:
                del model[rng.randrange(len(model) + 1):]
                rng.choice(programs).do(f"ftruncate(f, {len(model)})")
            else:
                program = rng.choice(programs)
                program.do("close(f), f := rw('f')")
    assert grown["commits"], grown
    program.do("unlink('f')")


def cached_names(d):
    """Each kind of change ends what both the changer and another node have cached."""
    owner, changer, watcher = d.start(0, 1, 2)
    look = "[attributes(name) for name in '. a b d d/a f g h i j'.split()]"
    for change in ("close(rw('a'))", "chmod('a', 0o600)", "write(f, b'x')", "link('a', 'b')",
                   "mkdir('d')", "rename('a', 'd/a')", "truncate('b', 9)", "unlink('d/a')",
                   "setxattr('b', 'user.a', b'')", "link('b', 'g')", "symlink('b', 'a')",
                   "rename('a', 'b')", "copy_file_range(f, rw('g'), 1, 0)", "rmdir('d')",
                   "posix_fallocate(f, 0, 9999)", "fill(f, 0, 1 << 20, b'x')"):
        for program in changer, watcher:
            program.do(look)
        changer.do(change)
        seen = [program(look) for program in (watcher, changer, owner)]
        assert seen[0] == seen[1] == seen[2], (change, seen)

    def too_many():
        """A stalled node misses a recall, and then gets no leases for CSV_LEASE_REFUSAL_MS."""
        with traffic(d, 1) as grown:
            changer.do("[close(rw(f'n{i}')) for i in range(100)]")
            changer.do("[call(f'n{i}') for call in (stat, unlink) for i in range(100)]")
        print(f"  {grown['requests']} requests for 100 files")
        return "" if grown["requests"] < 300 else str(grown)
    wait_until(120, "stuck", too_many)  # twice that time
    # A file whose close the owner had missed would have become an orphan.
    wait_until(d.cluster.setup_s, "leak", lambda: owner("listdir('../.holdfast/orphan')"))


def kept_lease(d):
    """A node that answers no recall delays a change only until its lease expires."""
    holder, changer = d.start(1, 2)
    holder.gives("stat('a')", "ENOENT")
    d.cluster.call(holder.node, "send_signal", "csvd", signal.SIGSTOP)
    changer.do("mkdir('a')")
    holder.begin("path.isdir('a')")
    d.cluster.call(holder.node, "send_signal", "csvd", signal.SIGCONT)
    holder.ends(True)


def uncommitted(d):
    """Open windows survive their owner. A crashed writer leaves new times and no foreign data."""
    crashing, writer, reader = d.start(0, 1, 2)
    secrets_leave(writer)
    writer.do("fill(f, 0, 5000000, b'a')")
    d.move_to(2)
    writer.do("fill(f, 5000000, 5000000, b'b')")
    d.move_to(0)
    crashing.do(f"fill(g := rw('g'), 0, 1 << 20, b'g'), utime(g, (0, {LONG_AGO}))")
    crashing.do("fill(h := rw('h'), 0, 5 << 20, b'h'), fsync(h), fill(h, 6 << 20, 1 << 20, b'i')")

    def redirected():
        crashing.do(f"utime(g, (0, {LONG_AGO}))")
        with traffic(d, 0) as grown:
            crashing.do("pwrite(g, b'G' * 4096, 4096)")
        return "" if grown["direct_bytes"] else "the overwrite is not direct"
    wait_until(d.cluster.setup_s, "stuck", redirected)
    writer.do("fill(f, 10000000, 5000000, b'c')")
    d.cluster.power_off(crashing.node)
    crashing.process.kill()
    reader.gives("runs(f)", [(byte, 5000000) for byte in (b"a", b"b", b"c")])
    reader.gives(f"pread(rw('g'), 1, 4096), stat('g').st_mtime > {LONG_AGO}", (b"G", True))
    runs = reader("runs(rw('h'))")
    assert runs[0] == (b"h", 5 * MIB) and {byte for byte, _ in runs} <= {b"h", b"i", b"\0"}, runs
    writer.do("fsync(f), unlink('f'), unlink('h')")
    d.cluster.power_on(crashing.node)
    d.settle()


def busy_streams(d):
    """Parallel writers lose nothing while another node lists their files and the owner changes."""
    *writers, watcher = d.start(0, 1, 1, 2)
    for i, writer in enumerate(writers):
        writer.do(f"name := 'w{i}', size := {(MIB, 300001, MIB // 2)[i]}, wrong := []")
        writer.begin("repeat(lambda: [g := rw(name), in_threads(3, lambda t: [fill(g, k * size, "
                     "size, bytes([1 + k]), 0) for k in range(t, 12, 3)]), fsync(g), "
                     "runs(g) == [(bytes([1 + k]), size) for k in range(12)] or "
                     "wrong.append(runs(g)), close(g), unlink(name)]) and wrong")
    watcher.begin("repeat(lambda: [path.exists(name) for name in listdir()]) > 0")
    for index in (1, 2, 0) * 3:
        goal = d.access(1)["traffic"]["commits"] + 8
        wait_until(d.cluster.setup_s, "stuck", lambda: "too few commits"
                   * (d.access(1)["traffic"]["commits"] < goal))
        d.move_to(index)
    d.cluster.shell(watcher.node, f"touch {d.path}/stop")
    watcher.ends(True)
    for writer in writers:
        writer.ends([])


def writer_crash(d):
    """An idle batch is committed unasked, a lost one is freed, and a VM's disk has a new time."""
    (writer, reader), vm = d.start(1, 2), ThinVm(d, "stamped", 1 << 30)
    vm.allocate(1)
    vm.ctl("stop")
    reader.do(f"utime('../stamped.vhdx', (0, {LONG_AGO}))")
    vm.ctl("start", "--to", writer.node)
    wait_until(d.cluster.setup_s, "stuck", lambda: "the disk has its old time"
               * (reader("stat('../stamped.vhdx').st_mtime") == LONG_AGO))
    vm.stop_and_compare()
    secrets_leave(writer)
    commits = d.access(1)["traffic"]["commits"]
    writer.do("fill(f, 0, 5 << 20, b'a')")
    wait_until(d.cluster.setup_s, "stuck", lambda: "no commit"
               * (d.access(1)["traffic"]["commits"] == commits))
    writer.do("fill(f, 5 << 20, 1 << 20, b'a')")
    d.cluster.power_off(writer.node)
    writer.process.kill()
    assert reader("runs(f)") in ([(b"a", 5 * MIB)], [(b"a", 6 * MIB)])
    assert reader("fstat(f).st_blocks") * 512 <= 6 * MIB
    d.cluster.power_on(writer.node)
    d.settle()


TESTS = (new_file, overtaking_writers, unaligned_buffers, large_writes, cached_names, kept_lease,
         uncommitted)
LONG = random_writes, copies, busy_streams, writer_crash

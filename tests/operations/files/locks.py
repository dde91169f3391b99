# SPDX-License-Identifier: GPL-2.0-or-later
"""fcntl() and flock() between nodes."""
import random

from files.program import Program


def ranges(d):
    a, b, same = d.start(1, 2, 1)
    a.do("lock(f, 'w', 10, 20), lock(f, 'u', 15, 5)")
    b.gives("lock(f, 'r', 29, 1)", "EAGAIN")
    b.gives("conflict(f, 'r', 15)", ("w", 20, 10, 0))
    same.gives("conflict(f, 'r')", ("w", 10, 5, a("getpid()")))
    b.do("lock(f, 'w', 15, 5), lock(f, 'w', 2**63 - 1, 1), flock(f, LOCK_EX | LOCK_NB)")
    assert {"node": a.node, "volume": "vol1", "path": "ranges/f", "inode": a("fstat(f).st_ino"),
            "pid": a("getpid()"), "command": "python3", "type": "fcntl", "mode": "write",
            "start": 20, "end": 29, "waiting": False} in d.locks(), d.locks()
    assert d.cluster.shell(b.node, "clusterctl volume locks").count("vol1/ranges/f") == 5
    a.do("close(rw('f'))")  # any descriptor of the process
    b.do("lock(f, 'w')")


def like_linux(d):
    """Random requests get the answers that three processes get from one kernel's own locks."""
    dice = random.Random(1)
    on_volume = d.start(0, 1, 2)
    local = [Program(d.cluster, d.nodes[0], "/run") for _ in on_volume]
    d.programs += local
    for program in on_volume + local:
        program.do("f := rw('f'), g := rw('f')")
    for _ in range(1500 // d.cluster.backend.patience):
        who, fd, kind = dice.randrange(3), dice.choice("fg"), dice.choice("rwu")
        span = f"{dice.randrange(24)}, {dice.randrange(6)}"
        line, = dice.choices([
            f"lock({fd}, '{kind}', {span})", f"lock({fd}, '{kind}', {span}, F_OFD_SETLK)",
            f"bool(conflict({fd}, '{dice.choice('rw')}', {span}))",
            f"flock({fd}, LOCK_NB | LOCK_{dice.choice(['SH', 'EX', 'UN'])})",
            f"[close({fd}), {fd} := rw('f')][0]"], [8, 4, 3, 3, 2])
        on_volume[who].gives(line, local[who](line))


def descriptions(d):
    """The lock of an open file description ends with its last descriptor, and at once."""
    a, b = d.start(1, 0)
    for take in "flock({}, LOCK_EX | LOCK_NB)", "lock({}, 'w', 0, 0, F_OFD_SETLK)":
        a.do(f"g := rw('f'), {take.format('g')}, h := dup(g), close(g)")
        b.gives(take.format("f"), "EAGAIN")
        a.do(f"[(close(h), h := rw('f'), {take.format('h')}) for _ in range(30)], close(h)")
        b.do(take.format("f"))


def waiting(d):
    a, b, c, crowd = d.start(1, 2, 0, 1)
    a.do("lock(f, 'w', 0, 1)")
    b.do("lock(f, 'w', 1, 1)")
    c.gives("signal.setitimer(signal.ITIMER_REAL, 0.2), wait(f, 'r')", "ETIME")
    for program, byte in (a, 1), (b, 0):
        program.begin(f"[wait_or_yield(f, {byte})]")
    assert sorted(a.result() + b.result()) == ["EDEADLK", "granted"]
    # More waiters than csvd has FUSE threads and RPC slots, on the holder's own node.
    a.do("flock(f, LOCK_EX)")
    crowd.begin("in_threads(40, lambda _: increment('f', 'flock'))")
    d.await_waiters(40)
    a.do("flock(f, LOCK_UN)")
    crowd.ends()
    b.gives("int(pread(f, 4096, 0))", 40)


def killed(d):
    holder, doomed, waiter = d.start(1, 2, 0)
    pids = [program("getpid()") for program in (holder, doomed)]
    holder.do("lock(f, 'w'), flock(f, LOCK_EX)")
    doomed.begin("wait(f, 'w')")
    waiter.begin("wait(f, 'w') or flock(f, LOCK_EX)")
    d.await_waiters(2)
    d.cluster.shell(doomed.node, f"kill -KILL {pids[1]}")
    d.await_waiters(1)
    d.cluster.shell(holder.node, f"kill -KILL {pids[0]}")
    waiter.ends()


def images(d):
    a, = d.start(1)
    d.cluster.shell(a.node, f"qemu-img create -f qcow2 {d.path}/f 1M")
    a.do("lock(f, 'r', 100, 105, F_OFD_SETLK), flock(f, LOCK_EX)")  # as a running QEMU, and hfimg
    for tool in "qemu-img", "hfimg":
        d.cluster.shell(d.nodes[2], f"! {tool} info {d.path}/f")
    a.do("close(f)")
    d.cluster.shell(d.nodes[2], f"qemu-img check {d.path}/f && hfimg info {d.path}/f")


TESTS = ranges, like_linux, descriptions, waiting, killed, images

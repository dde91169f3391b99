# SPDX-License-Identifier: GPL-2.0-or-later
"""Locks and requests through owner changes, power cuts, a killed csvd and a raised level."""
import signal

from cluster import wait_until
from files.thin import MIB, ThinVm


def owner_changes(d):
    """Counters and SQLite on two nodes lose no update through moves and a power cut."""
    holder, other = d.start(1, 2)
    holder.do("lock(f, 'w', 5, 5), flock(f, LOCK_SH), setxattr('f', 'user.kept', b'yes')")
    holder.do("write(rw('flock'), b'%4096d' % 0)")
    holder.do("write(rw('fcntl'), b'%4096d' % 0 * 256)")  # large enough for direct I/O
    holder.do("sql('db', 'create table t as select 0 as n')")
    inode = holder("fstat(f).st_ino")
    counters = {"increment('flock', 'flock')": "int(pread(rw('flock'), 4096, 0))",
                "increment('fcntl', 'fcntl')": "int(pread(rw('fcntl'), 4096, 0))",
                "sql('db', 'update t set n = n + 1')": "sql('db', 'select n from t')[0][0]"}
    writers = {step: d.start(1, 2) for step in counters}
    for step, pair in writers.items():
        for writer in pair:
            writer.begin(f"repeat(lambda: {step})")

    def behind(step, goal):
        for writer in writers[step]:
            assert not writer.answered(), f"{writer.node}: {step}: {writer.result()}"
        return "" if other(counters[step]) >= goal else f"{step} makes no progress"

    def still_held():
        other.gives("conflict(f, 'r')", ("w", 5, 5, 0))
        other.gives("flock(f, LOCK_EX | LOCK_NB)", "EAGAIN")
        other.gives("stat('f').st_ino, getxattr('f', 'user.kept')", (inode, b"yes"))
        for step, read in counters.items():
            goal = other(read) + 4
            wait_until(d.cluster.setup_s, "stuck", lambda: behind(step, goal))
    for index in (1, 2, 0) * (8 // d.cluster.backend.patience):
        d.move_to(index)
        still_held()
    d.cluster.power_off(d.nodes[0])
    still_held()
    other.do("rw('stop')")
    for step, pair in writers.items():
        counts = [writer.result() for writer in pair]
        print(f"  {step}: {counts}")
        other.gives(counters[step], sum(counts))
    other.gives("sql('db', 'pragma integrity_check')", [("ok",)])
    d.cluster.power_on(d.nodes[0])
    d.settle()


def fence(d):
    """A silent node keeps its lock; the fence releases it."""
    holder, waiter = d.start(1, 2)
    holder.do("lock(f, 'w')")
    d.cluster.call(holder.node, "send_signal", "csvd", signal.SIGSTOP)
    waiter.gives("signal.alarm(2), wait(f, 'w')", "ETIME")
    d.cluster.power_off(holder.node)
    holder.process.kill()
    waiter.do("wait(f, 'w')")
    report = d.cluster.must(waiter.node, "volume", "locks")
    assert holder.node in report["silent"], report
    d.cluster.power_on(holder.node)
    d.settle()


def requests_wait(d):
    """The stopped csvd keeps the volume in the state "releasing" for the growth."""
    c, client, vm = d.cluster, d.nodes[2], ThinVm(d, "waits", 64 * MIB)
    c.call(d.nodes[0], "send_signal", "csvd", signal.SIGSTOP)
    c.must(client, "--no-wait", "volume", "move", "vol1", client)
    c.must(client, "--no-wait", "vm", "disk", "grow", vm.name, vm.path, "128M")
    c.call(d.nodes[0], "send_signal", "csvd", signal.SIGCONT)
    d.settle()
    assert vm.shown()["disks"][0]["size"] == 128 * MIB
    vm.write(128 * MIB // 512 - 1, 1, 1)
    vm.ctl("stop")
    vm.ctl("delete")
    for node in d.nodes:
        c.must(client, "--no-wait", "volume", "move", "vol1", node)
        c.call(client, "console", {"do": "volume-mkdir", "volume": "vol1", "path": "waits"})
        d.settle()
        c.shell(node, "rmdir /clusterstorage/vol1/waits")


def csvd_killed(d):
    holder, waiter = d.start(1, 2)
    holder.do("lock(f, 'w')")
    d.cluster.call(d.nodes[0], "send_signal", "csvd", signal.SIGKILL)
    waiter.gives("lock(f, 'w')", "EAGAIN")
    d.settle()
    d.cluster.call(holder.node, "send_signal", "csvd", signal.SIGKILL)
    waiter.do("wait(f, 'w')")
    holder.gives("write(f, b'late')", "ENOTCONN")


def device_mapper(d, index):
    return d.cluster.backend.running[d.nodes[index]][2]


def await_why(d, kind, name, text):
    def complaint():
        seen = d.cluster.must(d.nodes[1], "why", kind, name)["text"]
        return "" if text in seen else seen
    wait_until(d.cluster.setup_s, "stuck", complaint)


def client_cannot_reclaim(d):
    """`why` names the node that a new owner waits for, and a start waits instead of failing."""
    c, client, vm = d.cluster, d.nodes[2], ThinVm(d, "awaits", 64 * MIB)
    vm.ctl("stop")
    d.start(2)
    c.call(client, "send_signal", "csvd", signal.SIGSTOP)
    d.move_to(1)
    await_why(d, "volume", "vol1", f"Waiting for node {client} to reclaim")
    c.must(d.nodes[1], "--no-wait", "vm", "start", vm.name, "--to", d.nodes[1])
    await_why(d, "vm", vm.name, f"clusterctl node cut {client}")
    c.call(client, "send_signal", "csvd", signal.SIGCONT)
    d.settle()
    assert (vm.shown()["state"], vm.shown()["failures"]) == ("running", 0), vm.shown()
    vm.ctl("stop")
    vm.ctl("delete")


def rebooted_client_cannot_attach(d):
    """After a power cut of the site, the old term record still lists a node that cannot attach."""
    c, broken = d.cluster, d.nodes[2]
    c.shell(broken, f"echo kept > {d.path}/file && sync")
    for node in d.nodes:
        c.power_off(node)
    c.backend.power_on(broken)
    device_mapper(d, 2).failing = {"hf-vol1-data"}
    c.connect(broken)
    for node in d.nodes[:2]:
        c.power_on(node)
    wait_until(c.setup_s, "stuck", lambda: "" if "kept" in c.shell(
        d.nodes[1], f"timeout 2 cat {d.path}/file; true") else "the volume serves no file")
    assert broken not in c.status()["volumes"][0]["attached"]
    device_mapper(d, 2).failing = set()
    d.settle()


def csvd_killed_while_redirected(d):
    """The next csvd replaces the disabled multipath map, which an outage needs to queue I/O."""
    assert d.access(2)["path_map"]
    d.csvd(2, "access", volume="vol1", order=1, fenced=True)
    d.cluster.call(d.nodes[2], "send_signal", "csvd", signal.SIGKILL)
    await_why(d, "node", d.nodes[2], "csvd died")
    d.settle()
    assert d.access(2)["path_map"], d.access(2)


def level_set(d, index, posix):
    """Repeats clusterd's `configure`, as it is at level 8 or at the cluster's level."""
    nodes = d.cluster.status()["nodes"]
    this = next(node for node in nodes if node["name"] == d.nodes[index])
    for node in nodes:
        subject = d.cluster.shell(node["name"], "openssl x509 -noout -subject -nameopt multiline "
                                                "-in /var/lib/holdfast/tls/csvd.pem")
        node["admission"] = int((subject.partition("serialNumber")[2] or "= 0").split()[1])
    d.csvd(index, "configure", node=this["id"], name=this["name"], address=this["address"],
           epoch=d.csvd(index, "status")["epoch"], nodes=nodes, posix=posix, write_same=posix,
           level=d.cluster.status()["level"] if posix else 8)
    wait_until(d.cluster.setup_s, "stuck", lambda: {"state": "direct", "cluster_locks": posix} != {
        key: value for key, value in d.access(index).items() if key in ("state", "cluster_locks")})


def level_raised(d):
    """Below level 9 locks are per node. Of two holders, one loses the file when the level rises."""
    for index in 1, 2:
        level_set(d, index, False)
    first, neighbour, second = d.start(1, 1, 2)
    first.do("lock(f, 'w'), pwrite(f, b'x', 1 << 20)")
    second.do("lock(f, 'w')")
    neighbour.gives("lock(f, 'r')", "EAGAIN")
    neighbour.gives("setxattr('f', 'user.a', b'')", "ENOTSUP")
    neighbour.gives("lseek(f, 0, SEEK_DATA), copy_file_range(f, rw('g'), 9, 0)", (0, 9))
    neighbour.begin("wait(f, 'w')")
    d.await_waiters(1)
    for index in 1, 2:
        level_set(d, index, True)
    second.gives("write(f, b'x')", "EIO")
    first.do("write(f, b'x'), close(f)")
    neighbour.ends()
    second.do("close(f)")
    wait_until(d.cluster.setup_s, "stuck", lambda: d.access(2)["opens"])
    second.gives("lock(rw('f'), 'w')", "EAGAIN")


TESTS = level_raised, owner_changes, requests_wait, fence, csvd_killed
NATIVE = csvd_killed_while_redirected, client_cannot_reclaim
LONG = (rebooted_client_cannot_attach,)

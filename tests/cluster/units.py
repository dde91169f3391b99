#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes whose process 1 is Debian's systemd, and the package with its units, on real clusterds and corosyncs.

usage: units.py PACKAGE [--old PACKAGE] [--logs DIR]      in the build folder; PACKAGE is a holdfast_*.deb (tests/package/package.sh makes it)

The package is installed by apt on two running systems (n1 begins with the old one). VMs have a slice of their own and outlive clusterd and csvd; an upgrade replaces both below
running VMs; a removal is refused while VMs run; a node that goes down moves its VMs away first, live, and says so on its console; it takes them back
after its boot. In the package LUNs, mounts and guests are those of cluster.py's world. What needs a kernel of its own (real LUNs, late ones, accounts
of memory) is in tests/lab/t-systemd.sh. Exit 77 names what is missing.
"""
import argparse
import glob
import os
import pty
import re
import shutil
import subprocess
import sys
import threading
import time
import tty

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import cluster  # noqa: E402
import oracle  # noqa: E402
import resources  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402

BEGAN = time.monotonic()
# What takes the place of the package's programs
PROGRAMS = {"usr/sbin/clusterd": "clusterd", "usr/libexec/holdfast/csvd": "libexec/csvd", "usr/libexec/holdfast/vmm": "libexec/vmm",
            "usr/libexec/holdfast/pulsed": "libexec/pulsed"}


class Node(worlds.Node):
    """A node that systemd brings up, and that can go down by itself."""

    def __init__(self, world, number, cgroup):
        super().__init__(world, number)
        self.cgroup, self.booted = f"{cgroup}/n{number}", 0
        os.makedirs(self.cgroup, exist_ok=True)
        self.master, self.slave = pty.openpty()
        tty.setraw(self.slave)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        with open(f"{self.world.shared}/logs/{self.name}.console.log", "ab", buffering=0) as log:
            while True:
                log.write(os.read(self.master, 4096))

    def console(self):
        with open(f"{self.world.shared}/logs/{self.name}.console.log", encoding="utf-8", errors="replace") as log:
            return log.read()

    def argv(self):
        enter = super().argv()
        enter[enter.index("enter")] = "systemd"
        return [*enter, os.ttyname(self.slave), self.cgroup]

    def boot(self):
        super().boot()
        self.booted += 1
        schedule.wait_for(f"{self.name} has booted", 120, self.is_running)

    def is_running(self):
        _, state = self.run("systemctl", "is-system-running")
        return state.strip() in ("running", "degraded") or f"{state}"

    def power_off(self):
        super().power_off()
        self.cgroup_clear()

    def cgroup_clear(self):
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            if folder != self.cgroup:
                os.rmdir(folder)

    def gone(self):
        """True once it has gone down by itself."""
        if self.process.poll() is None:
            return False
        self.process, self.pid = None, 0
        self.cgroup_clear()
        return True

    def must(self, *args, timeout=60):
        status, out = self.run("sh", "-c", 'exec "$@" 2>&1', "sh", *args, timeout=timeout)
        if status != 0:
            raise oracle.Violation(f"{self.name}: {' '.join(args)}: status {status}: {out}")
        return out

    def inner(self, name):
        """Pids of that program, as the node sees them."""
        found = []
        for pid in self.pids(name):
            with open(f"/proc/{pid}/status", encoding="utf-8") as file:
                found.append(int(re.search(r"(?m)^NSpid:\s+\d+\s+(\d+)", file.read()).group(1)))
        return found

    def main_pid(self, unit):
        return int(self.must("systemctl", "show", "--property=MainPID", "--value", unit))

    def journal(self, *args):
        return self.run("journalctl", "--no-pager", *args, timeout=60)[1]  # status 1: no such entry


def check(what, holds, *more):
    if not holds:
        raise oracle.Violation(f"not so: {what} {' '.join(str(one) for one in more)}")
    print(f"{time.monotonic() - BEGAN:4.0f} s ok: {what}", flush=True)


def package_make(build, package, target, version):
    """The package with the programs of this world, as that version; holdfast-console, which is here with any version of it."""
    tree = f"{target}.tree"
    worlds.sh("dpkg-deb", "-R", package, tree)
    for path, program in PROGRAMS.items():
        if os.path.exists(f"{tree}/{path}"):
            shutil.copy(f"{build}/tests/cluster/{program}", f"{tree}/{path}")
    control = f"{tree}/DEBIAN/control"
    with open(control, encoding="utf-8") as file:
        text = re.sub(r"(?m)^Version: .*", f"Version: {version}", file.read())
    text = re.sub(r"holdfast \(= [^)]*\)", "holdfast", text)
    text = re.sub(r", (libjs-chart\.js|node-qrcode-generator|node-xterm|novnc)\b", "", text)  # for browsers; these nodes have no apt source
    with open(control, "w", encoding="utf-8") as file:
        file.write(text)
    worlds.sh("dpkg-deb", "-Znone", "-b", tree, target, timeout=300)
    shutil.rmtree(tree)


def install(node, name):
    return node.must("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-y", "--no-install-recommends", "install", f"/shared/{name}", timeout=300)


def vm_at(node, name):
    view = {item["name"]: (item["state"], item["node"]) for item in node.ctl("status")[1].get("vms", ())}
    return view.get(name)


def installed(world):
    for node in world.nodes:
        node.boot()
        install(node, "before.deb" if node.number == 1 and os.path.exists(f"{world.shared}/before.deb") else "old.deb")
        # `systemctl edit` of an administrator: it starts with the variable of this world
        node.must("systemctl", "daemon-reload")
        state = node.must("systemctl", "show", "--property=ActiveState,SubState", "clusterd.service", "clusterd-drain.service").split()
        check(f"{node.name}: the package is installed by apt, clusterd runs", state.count("ActiveState=active") == 2, state)


def alone(node):
    """No other node can take its VM: the guest shuts down, and starts again with the node."""
    node.boot()
    install(node, "old.deb")
    schedule.must(node, "cluster", "create", "solo", "--address", f"10.99.0.{node.number}", "--token-ms", str(schedule.TOKEN_MS))
    schedule.must(node, "vm", "create", "solo", "--kernel", "/shared/kernel", "--memory", "128M")
    schedule.must(node, "vm", "start", "solo")
    seen = len(node.console())
    node.run("systemctl", "poweroff", timeout=60)
    schedule.wait_for(f"{node.name} is down", 200, node.gone)
    text = node.console()[seen:]
    check("without another node the guest shuts down", "the guests shut down" in text and f"nothing runs on {node.name} any more" in text, text)
    node.boot()
    schedule.wait_for("it runs again", 60, lambda: vm_at(node, "solo") == ("running", node.name))
    check("its guest had ended before its node", node.events("VM_STOPPED", name="solo", old="stopping", new="waiting"), node.events())
    node.power_off()


def set_up(world):
    first, second = world.nodes
    schedule.must(first, "cluster", "create", "demo", "--address", "10.99.0.1", "--token-ms", str(schedule.TOKEN_MS))
    token = first.ctl("cluster", "token", timeout=20)[1]["token"]
    schedule.must(second, "--timeout", "60", "cluster", "join", "10.99.0.1", "--token", token, "--address", "10.99.0.2", seconds=120)
    schedule.wait_for("both are up", 120, lambda: schedule.all_up(world))
    schedule.must(first, "volume", "add", "data", "--lun", worlds.LUN)
    for name in schedule.VMS:
        schedule.must(first, "vm", "create", name, "--kernel", "/shared/kernel", "--memory", "128M", "--disk", f"data/{name}.img,size=1M")
        schedule.must(first, "vm", "start", name, "--to", "n1")
        schedule.wait_for(f"{name} runs on n1", 60, lambda vm=name: vm_at(first, vm) == ("running", "n1"))


def places(world):
    first = world.nodes[0]
    for name, pids in first.vmms().items():
        with open(f"/proc/{pids[0]}/cgroup", encoding="ascii") as file:
            where = file.read().strip()
        check(f"VM {name} is in the slice of VMs", f"/holdfast.slice/holdfast-vms.service/holdfast-vm-{name}" in where, where)
    check("csvd is a unit", first.main_pid("holdfast-csvd.service") in first.inner("csvd"))
    node = first
    node.must("mount", "-t", "tmpfs", "tmpfs", "/clusterstorage/data")
    conflicts = node.must("systemctl", "show", "--property=Conflicts", "clusterstorage-data.mount")
    node.must("umount", "/clusterstorage/data")
    check("a shutdown does not begin by unmounting volumes", "umount.target" not in conflicts, conflicts)


def restarts(world):
    first = world.nodes[0]
    vmms, csvd, daemon = first.vmms(), first.main_pid("holdfast-csvd.service"), first.main_pid("clusterd.service")

    def left_over():
        return first.journal("-u", "clusterd.service", "--grep", "left-over process|remains running").count("process")
    before = left_over()  # of an upgrade from the package of before
    first.must("systemctl", "restart", "clusterd.service")
    schedule.wait_for("n1 answers again", 60, lambda: schedule.all_up(world))
    check("a restart of clusterd disturbs no VM and not csvd", (first.vmms(), first.main_pid("holdfast-csvd.service")) == (vmms, csvd))
    check("it is another clusterd", first.main_pid("clusterd.service") != daemon)
    check("nothing is in its way", left_over() == before)
    first.must("systemctl", "kill", "--signal=KILL", "holdfast-csvd.service")
    schedule.wait_for("csvd is started again", 60, lambda: first.main_pid("holdfast-csvd.service") not in (0, csvd))
    schedule.wait_for("the volume is back", 120, lambda: schedule.all_up(world))
    check("the VMs run on", first.vmms() == vmms)


def hang(world):
    first = world.nodes[0]
    vmms, daemon = first.vmms(), first.main_pid("clusterd.service")
    incarnations = [node["incarnation"] for node in first.ctl("status")[1]["nodes"]]
    first.must("systemctl", "kill", "--kill-whom=main", "--signal=STOP", "clusterd.service")
    schedule.wait_for("clusterd is replaced", 60, lambda: first.main_pid("clusterd.service") not in (0, daemon))
    schedule.wait_for("n1 answers again", 60, lambda: schedule.all_up(world))
    check("a clusterd that hangs costs no VM", first.vmms() == vmms)
    check("nor is its node evicted", incarnations == [node["incarnation"] for node in first.ctl("status")[1]["nodes"]])
    check("the journal says why", "Watchdog timeout" in first.journal("-u", "clusterd.service"))


def resource(world):
    first = world.nodes[0]
    schedule.must(first, "resource", "add", "ip", "--agent", "ocf:heartbeat:IPaddr2", "--param", "ip=10.99.0.80", "--param", "cidr_netmask=24",
                  "--monitor", "1")
    schedule.wait_for("the address is there", 90, lambda: resources.place(first) in ("n1", "n2") or resources.place(first))
    node = world.nodes[int(resources.place(first)[1:]) - 1]
    guard = node.main_pid("holdfast-resource@ip.service")
    check("a resource is a unit", guard and resources.has(node))
    node.must("systemctl", "restart", "clusterd.service")
    schedule.wait_for("the nodes are up", 60, lambda: schedule.all_up(world))
    check("a restart of clusterd does not disturb it", node.main_pid("holdfast-resource@ip.service") == guard and resources.has(node))
    node.must("systemctl", "kill", "--signal=KILL", "holdfast-resource@ip.service")
    schedule.wait_for("it is there again, with a new guard", 120, lambda: resources.place(first) in ("n1", "n2") and
                      world.nodes[int(resources.place(first)[1:]) - 1].main_pid("holdfast-resource@ip.service") not in (0, guard))
    schedule.must(first, "resource", "remove", "ip")


def unit_resource(world):
    """A unit of the host's as a resource: it runs on one node, and moves."""
    first = world.nodes[0]

    def active():
        return [node.name for node in world.nodes if node.run("systemctl", "is-active", "--quiet", "nap.service")[0] == 0]
    for node in world.nodes:
        node.must("sh", "-c", "printf '[Service]\\nExecStart=/bin/sleep infinity\\n' > /etc/systemd/system/nap.service && systemctl daemon-reload")
    schedule.must(first, "resource", "add", "nap", "--agent", "systemd:nap")
    check("a systemd unit as a resource runs on one node", len(active()) == 1, active())
    other = "n2" if active() == ["n1"] else "n1"
    schedule.must(first, "resource", "move", "nap", other)
    check("and moves", active() == [other], active())
    schedule.must(first, "resource", "remove", "nap")
    check("and is stopped when it is removed", not active(), active())


def metrics(world):
    first = world.nodes[0]
    first.must("systemctl", "start", "holdfast-metrics.socket")
    page = first.must("curl", "--silent", "--fail", "http://127.0.0.1:9889/metrics")
    check("the socket for Prometheus serves the metrics", "holdfast_vm_" in page, page[:300])
    first.must("systemctl", "stop", "holdfast-metrics.socket")


def beside_pacemaker(world):
    first = world.nodes[0]
    install(first, "pacemaker.deb")
    after = first.must("sh", "-c", "systemctl daemon-reload && systemctl show --property=After --value pacemaker.service").split()
    check("with holdfast-pacemaker, Pacemaker stops before the node is drained", "clusterd-drain.service" in after, after)
    first.must("dpkg", "--purge", "holdfast-pacemaker")


def fields(world):
    first = world.nodes[0]
    name = schedule.VMS[0]
    started = first.journal("-o", "cat", "-u", "clusterd.service", "HOLDFAST_OBJECT=vm", f"HOLDFAST_NAME={name}", "HOLDFAST_STATE=running")
    check("the journal finds a VM's events by its name", name in started, started)
    other = first.journal("-o", "cat", "HOLDFAST_OBJECT=vm", "HOLDFAST_NAME=nobody")
    check("and no others", name not in other, other)
    notices = first.journal("-o", "cat", "-u", "clusterd.service", "-t", "clusterd", "-p", "notice..notice", "--grep", "signal 15")
    check("a line has its priority, and neither date nor pid of its own", re.search(r"(?m)^signal 15: clusterd", notices), notices)


def console(world):
    first = world.nodes[0]
    install(first, "console.deb")

    def ask(path, *more):
        return first.run("curl", "--silent", "--insecure", f"https://127.0.0.1:7403/{path}", *more)[1]

    def login(password):
        return ask("api/v1/login", "-H", "Content-Type: application/json", "-d", f'{{"user":"alice","password":"{password}"}}')
    schedule.wait_for("the web console answers", 30, lambda: "<title>" in ask("") or ask(""))
    first.must("sh", "-c", "useradd -G holdfast-admin alice && echo alice:secret | chpasswd")
    schedule.wait_for("clusterd lets it in", 60, lambda: "holdfast-console" in first.run("stat", "-c", "%U", "/run/holdfast/console.sock")[1])
    said = login("secret")
    check("alice may log in to it", '"role":"admin"' in said, said)
    said = login("other")
    check("not with another password", "incorrect user name or password" in said, said)
    first.must("dpkg", "--purge", "holdfast-console")


def update(world):
    """It needs what clusterd may not: a program of the system changes."""
    first = world.nodes[0]
    schedule.must(first, "--timeout", "300", "cluster", "update", "--reboot", "never", "--command", 'for one in 1; do touch /usr/bin/new$one; done', seconds=400)
    check("an operator's command may change the system", all(node.run("test", "-e", "/usr/bin/new1")[0] == 0 for node in world.nodes))


def upgrade(world):
    first = world.nodes[0]
    vmms, csvd, daemon = first.vmms(), first.main_pid("holdfast-csvd.service"), first.main_pid("clusterd.service")
    said = install(first, "new.deb")
    check("an upgrade says what it does not replace", "VMs run on this node" in said, said)
    schedule.wait_for("clusterd and csvd are replaced", 60, lambda: first.main_pid("clusterd.service") not in (0, daemon)
                      and first.main_pid("holdfast-csvd.service") not in (0, csvd))
    schedule.wait_for("the cluster is whole", 120, lambda: schedule.all_up(world))
    check("the VMs run on", first.vmms() == vmms and vmms)
    status, said = first.run("sh", "-c", "dpkg -r holdfast 2>&1", timeout=120)
    check("a removal is refused while VMs run, with the words to say instead", status not in (0, None) and "clusterctl node pause NODE --drain" in said, said)
    check("and nothing was stopped", first.main_pid("clusterd.service") and first.vmms() == vmms)


def goes_down(world, how):
    first, second = world.nodes
    seen = len(first.console())
    first.run("systemctl", how, timeout=60)
    schedule.wait_for(f"n1 is down after `systemctl {how}`", 400, first.gone)
    text = first.console()[seen:]
    for name in schedule.VMS:
        check(f"VM {name} runs on n2", vm_at(second, name) == ("running", "n2"), vm_at(second, name))
    check("each moved live", all(second.events(name=name, old="running", new="live-migrating") for name in schedule.VMS), second.events())
    check("the console says what is going on", "moving VMs and volumes away from n1" in text and "still here: " in text and
          "nothing runs on n1 any more" in text, text)
    order = [text.find(f"Stopped {unit}") for unit in ("clusterd-drain", "clusterd.service", "holdfast-vms", "holdfast-csvd", "corosync", "target network-online")]
    check("first the drain, then clusterd, VMs, csvd, corosync, the network", order == sorted(order) and order[0] >= 0, order, text)
    oracle.writes_check(world.writes())


def comes_back(world):
    first, second = world.nodes
    first.boot()
    schedule.wait_for("n1 takes VMs again, and gets its own back", 240, lambda: schedule.all_up(world) and
                      all(vm_at(second, name) == ("running", "n1") for name in schedule.VMS))
    oracle.writes_check(world.writes())


def upgrade_old(world):
    """Below VMs that the package of before has started."""
    first = world.nodes[0]
    vmms, csvd = first.vmms(), first.inner("csvd")
    install(first, "old.deb")
    schedule.wait_for("csvd is replaced", 60, lambda: first.inner("csvd") not in ([], csvd))
    schedule.wait_for("the cluster is whole", 120, lambda: schedule.all_up(world))
    check("from the package of before: the VMs run on", vmms and first.vmms() == vmms)
    for name in schedule.VMS:
        for to in ("n2", "n1"):
            schedule.must(first, "vm", "migrate", name, "--to", to)
            schedule.wait_for(f"{name} runs on {to}", 60, lambda vm=name, node=to: vm_at(first, vm) == ("running", node))


def play(world, lonely):
    alone(lonely)
    installed(world)
    set_up(world)
    if os.path.exists(f"{world.shared}/before.deb"):
        upgrade_old(world)
    places(world)
    restarts(world)
    hang(world)
    resource(world)
    unit_resource(world)
    metrics(world)
    beside_pacemaker(world)
    fields(world)
    console(world)
    upgrade(world)
    goes_down(world, "poweroff")
    comes_back(world)
    update(world)


def inside(root, build, base, cgroup, package, before, logs):
    worlds.sh("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", base)
    world = worlds.World(f"{root}-systemd:{root}", build, base, 0)
    *world.nodes, lonely = nodes = [Node(world, number, cgroup) for number in (1, 2, 3)]
    if before:
        package_make(build, before, f"{world.shared}/before.deb", "0.9")
    for name in ("console", "pacemaker"):
        package_make(build, glob.glob(f"{os.path.dirname(package)}/holdfast-{name}_*.deb")[0], f"{world.shared}/{name}.deb", "1.0")
    package_make(build, package, f"{world.shared}/old.deb", "1.0")
    package_make(build, package, f"{world.shared}/new.deb", "1.1")
    try:
        play(world, lonely)
        return 0
    except (oracle.Violation, subprocess.SubprocessError, RuntimeError) as error:
        print(f"FAIL: {error}")
        for node in nodes:
            if node.up:
                with open(f"{world.shared}/logs/{node.name}.journal.log", "w", encoding="utf-8") as file:
                    file.write(node.run("journalctl", "--no-pager", "-o", "short-precise", timeout=60)[1])
        shutil.rmtree(logs, ignore_errors=True)
        shutil.copytree(f"{world.shared}/logs", logs)
        return 1
    finally:
        for node in nodes:
            node.power_off()


def cgroup_make():
    for root in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified"):
        if os.path.exists(f"{root}/cgroup.procs"):
            folder = f"{root}/holdfast-test-{os.getpid()}"
            os.mkdir(folder)
            return folder
    return cluster.skip("there is no cgroup v2")


def main():
    parser = argparse.ArgumentParser(description="the package on nodes with systemd")
    parser.add_argument("package", nargs="?")
    parser.add_argument("--old", default="", help="a package to begin with")
    parser.add_argument("--logs", default="cluster-logs/units")
    parser.add_argument("--inside", nargs=7, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        schedule.process_one()
        return inside(*options.inside)
    root, build = cluster.lab()
    if not os.path.isdir(f"{root}-systemd"):
        cluster.skip("no systemd over the lab's root tree (tests/lab/lab build-root --init systemd makes it)")
    if not options.package:
        cluster.skip("no package (tests/package/package.sh makes it)")
    cgroup = cgroup_make()
    try:
        return cluster.run_inside(__file__, root, build, "/mnt", cgroup, os.path.abspath(options.package),
                                  options.old and os.path.abspath(options.old), os.path.abspath(options.logs))
    finally:
        for folder in sorted(glob.glob(f"{cgroup}/**/", recursive=True), reverse=True):
            os.rmdir(folder)


if __name__ == "__main__":
    sys.exit(main())

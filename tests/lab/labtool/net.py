# SPDX-License-Identifier: GPL-2.0-or-later
"""The lab's networks: one network namespace, a bridge for each network, a tap for each NIC.

Everything lives inside the namespace and goes with it. The host side has an address on the
management and on the VM network only.
"""
import ctypes
import os
import signal
import time

from .config import MAX_NODES, NET_BASE, NETS, LabError, machines, run


def netns_exists(lab):
    return os.path.exists(f"/run/netns/{lab.ns}")


def nics(machine):
    return tuple(net for net in NETS if machine != "san" or net in ("mgmt", "storage", "storage2"))


def addressed(machine):
    """The networks in which the machine has an address."""
    return [net for net in nics(machine) if net in NET_BASE and net != "vm"]


def bridge_name(net):
    """The two switches are linked for the cluster network, and not for the storage."""
    return "br-cluster" if net == "cluster2" else f"br-{net}"


def tap_name(machine, net):
    return f"{machine}-{net}"


def mac(machine, net):
    number = 0 if machine == "san" else int(machine[1:])
    assert number <= MAX_NODES
    return f"52:54:00:77:{NETS.index(net):02x}:{number:02x}"


def create(lab, state):
    """Namespace, bridges and taps, by one batch of ip(8)."""
    run(["ip", "netns", "add", lab.ns])
    lines = ["link set lo up"]
    for net in NETS:
        bridge = bridge_name(net)
        if bridge != f"br-{net}":
            continue
        lines.append(f"link add {bridge} type bridge stp_state 0 forward_delay 0 mcast_snooping 0")
        if net in ("mgmt", "vm"):
            lines.append(f"addr add {NET_BASE[net]}.1/24 dev {bridge}")
            # Otherwise the bridge takes another port's address when a node's power is cut.
            lines.append(f"link set {bridge} address 02:77:00:00:00:01")
        lines.append(f"link set {bridge} up")
    for machine in () if state.get("namespaces") else machines(state):
        for net in nics(machine):
            tap = tap_name(machine, net)
            lines.append(f"tuntap add dev {tap} mode tap")
            lines.append(f"link set {tap} master {bridge_name(net)} up")
    run([*enter(lab), "sysctl", "-qw", "net.ipv6.conf.all.disable_ipv6=1",
         "net.ipv6.conf.default.disable_ipv6=1"], check=False)
    batch = lab.path("ip.batch")
    with open(batch, "w", encoding="utf-8") as f:
        f.write("\n".join(lines) + "\n")
    run(["ip", "-n", lab.ns, "-b", batch])


def enter(lab):
    """The prefix of a command line that runs in the lab's namespace."""
    return ["ip", "netns", "exec", lab.ns]


def join(path):
    """Moves this thread into the network namespace that the file stands for."""
    with open(path, "rb") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0) < 0:
            raise LabError(f"cannot enter {path}: {os.strerror(ctypes.get_errno())}")


def ancestors():
    """This process and those above it: never to be killed."""
    pid, out = os.getpid(), set()
    while pid > 0:
        out.add(pid)
        try:
            with open(f"/proc/{pid}/stat", encoding="utf-8") as f:
                pid = int(f.read().rpartition(")")[2].split()[1])
        except OSError:
            break
    return out


def processes(lab):
    """Processes that live in the lab's namespace, our own line excepted."""
    if not netns_exists(lab):
        return []
    done = run(["ip", "netns", "pids", lab.ns], check=False)
    # Called from inside the namespace, `ip` lists itself. That process has ended by now.
    return [int(p) for p in done.stdout.split()
            if p.isdigit() and int(p) not in ancestors() and os.path.exists(f"/proc/{p}")]


def destroy(lab):
    """End what still runs in the namespace, then the namespace with all its devices."""
    if not netns_exists(lab):
        return
    for sig, seconds in ((signal.SIGTERM, 2), (signal.SIGKILL, 10)):
        for pid in processes(lab):
            try:
                os.kill(pid, sig)
            except ProcessLookupError:
                pass
        end = time.monotonic() + seconds
        while processes(lab) and time.monotonic() < end:
            time.sleep(0.1)
    left = processes(lab)
    if left:
        raise LabError(f"processes {left} in {lab.ns} do not end")
    run(["ip", "netns", "del", lab.ns])

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fast failover on real pulsed, clusterd and corosync; run it in the build directory.

STEPS="harmless power_cut" selects steps, and TRIES=100 repeats each harmless fault.
FAULTS is a regular expression that selects among those faults.
STEADY_S=3600 makes the step `steady` last an hour.
"""
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import time

import cluster
import oracle
import power
import schedule
import world as worlds

PORT = 7405
OTHER_GROUP = """
import ctypes, struct, sys
cpg, handle = ctypes.CDLL("libcpg.so.4"), ctypes.c_uint64()
assert cpg.cpg_initialize(ctypes.byref(handle), bytes(16)) == 1
while cpg.cpg_join(handle, struct.pack("I128s", 4, b"crmd")) != 1:
    pass
print(flush=True)
sys.stdin.read()
"""


def check(what, holds, seen=""):
    if not holds:
        raise oracle.Violation(f"{what}: {seen}")
    print(f"ok: {what}")


def pulses(node):
    return node.ctl("status")[1]["pulses"]


def total(world, key):
    return sum(pulses(node)[key] for node in world.nodes if node.up)


def fast(world, node):
    return power.node_of(world.nodes[0], node.name)["fast_failover"]


def await_mode(world, mode="on"):
    """Until every node would be suspected, and would get the short delay."""
    def ready():
        for node in world.nodes:
            view = node.ctl("status")[1]
            seen = {(n["state"], n["fast_failover"]["mode"], n["fast_failover"]["confirmed"])
                    for n in view.get("nodes", ())}
            if (seen != {("up", mode, True)} or not view["pulses"]["ready"]
                    or len(view["pulses"]["heard"]) != len(world.nodes) - 1):
                return f"{node.name}: {seen} {view.get('pulses')}"
        return True
    schedule.wait_for(f"fast failover is {mode}", 120, ready)


def set_mode(world, mode):
    """The commit also shows that corosync has recovered from the last fault."""
    schedule.must(world.nodes[0], "cluster", "set", "--fast-failover", mode)
    await_mode(world, mode)


@contextlib.contextmanager
def undisturbed(what, nodes):
    def identity():
        return [(power.node_of(node, node.name)["incarnation"], node.events(new="marked"))
                for node in nodes]
    before, vmms = identity(), [node.vmms() for node in nodes]
    yield
    check(what, identity() == before and all(
        node.vmms().get(name) == pids for node, had in zip(nodes, vmms)
        for name, pids in had.items()),
          f"{before} {vmms}; now {identity()} {[node.vmms() for node in nodes]}")


def stall(node, seconds, name=None):
    node.signal(signal.SIGSTOP, name)
    time.sleep(seconds)
    node.signal(signal.SIGCONT, name)


def ports_block(ports):
    """Blocks the bridge's ports at once, and opens each after its seconds."""
    lines = "".join(f"link set dev v{node.number} nomaster\n" for node, _ in ports)
    with subprocess.Popen(["ip", "-batch", "-"], stdin=subprocess.PIPE, text=True) as bridge:
        print(lines, end="", file=bridge.stdin, flush=True)
        began = time.monotonic()
        for node, seconds in ports:
            time.sleep(max(0, began + seconds - time.monotonic()))
            print(f"link set dev v{node.number} master br0", file=bridge.stdin, flush=True)
    if bridge.returncode:
        raise oracle.Violation("the bridge's ports cannot be blocked")


def load():
    spinners = [subprocess.Popen(["sh", "-c", "while :; do :; done"])
                for _ in range(16 * os.cpu_count())]
    time.sleep(2)
    for spinner in spinners:
        spinner.kill()
    for spinner in spinners:
        spinner.wait()


def controller_failover(world):
    world.target.send_signal(signal.SIGSTOP)
    time.sleep(3)
    world.target.send_signal(signal.SIGCONT)


def restart(world, node):
    node.boot()
    schedule.wait_for(f"{node.name} is back", schedule.CONVERGE_S, lambda: schedule.back(world))


def cut(world, victim, meanwhile=lambda: None):
    """Cuts the power under a VM; the reasons of the node's events until the VM runs again."""
    first = world.nodes[0]
    if power.vms_at(first)["v0"][1] != victim.name:
        schedule.must(first, "vm", "migrate", "v0", "--to", victim.name, "--live")
    known = len(first.events(name=victim.name))

    def moved():
        state, node, _ = power.vms_at(first)["v0"]
        return state == "running" and node != victim.name or f"{state} on {node}"
    with undisturbed("the survivors keep their VMs, and mark no LUN",
                     [node for node in world.nodes if node is not victim]):
        victim.power_off()
        meanwhile()
        schedule.wait_for("v0 runs elsewhere", 60, moved)
    return {event["reason"] for event in first.events(name=victim.name)[known:]}


def observe(world):
    n1, _, n3 = world.nodes
    await_mode(world, "observe")
    advice = fast(world, n3)["advice"]
    lines = [line for line in n1.ctl("validate", timeout=200)[1]["lines"]
             if line["check"] == "fast-failover"]
    check("without separate adapters the default is observe; timing, why and validate say why",
          advice and advice in n1.ctl("why", "node", "n3")[1]["text"]
          and n1.ctl("timing")[1]["fast_failover"]["n3"]["advice"] == advice
          and len(lines) == 3 and advice in lines[2]["seen"], lines)
    status, answer = n1.ctl("cluster", "set", "--fast-failover", "yes")
    check("a wrong value is refused", status and "auto|off|observe|on" in answer["error"], answer)
    with undisturbed("observe counts a stalled host, and fences nobody", world.nodes):
        stall(n3, 2)
        schedule.wait_for("a mistake", 30, lambda: fast(world, n3)["mistakes"] == 1)
    check("corosync was left alone", total(world, "hurries") == 0)


def harmless(world):
    faults = {
        "a 2 s blip of one node's network": lambda node: ports_block([(node, 2)]),
        "a switch's reconvergence": lambda node: ports_block(list(zip(
            sorted(world.nodes, key=lambda other: other is node), (0.4, 0.8, 2)))),
        "a loaded host": lambda node: load(),
        "a 5 s stall of clusterd": lambda node: stall(node, 5, "clusterd"),
        "a controller failover": lambda node: controller_failover(world),
    }
    tries = int(os.environ.get("TRIES", 1))
    set_mode(world, "on")
    before, began = (total(world, "frozen_ms"), total(world, "hurries")), time.monotonic()
    for what, fault in faults.items():
        if not re.search(os.environ.get("FAULTS", ""), what):
            continue
        with undisturbed(f"{tries} times {what}: no fence and no reboot", world.nodes):
            for number in range(tries):
                fault(world.nodes[number % len(world.nodes)])
                set_mode(world, "on")
                time.sleep(1)  # knet can take a link down just after the fault has ended
                set_mode(world, "on")
                time.sleep(2)  # for two beats, which renew the long lease
    frozen, hurries = total(world, "frozen_ms") - before[0], total(world, "hurries") - before[1]
    check(f"in {time.monotonic() - began:.0f} s: frozen for {frozen} ms, {hurries} hurries",
          frozen == hurries == 0)


def steady(world):
    """Neither lease expires. An expiry of the long one is an event."""
    def counts():
        return (total(world, "frozen_ms"), total(world, "hurries"),
                sum(len(node.events(new="frozen")) for node in world.nodes))
    set_mode(world, "on")
    before, began, loads = counts(), time.monotonic(), []
    with undisturbed("bursts of load: no fence and no reboot", world.nodes):
        while time.monotonic() - began < int(os.environ.get("STEADY_S", 1)):
            load()
            time.sleep(8)
            loads.append(os.getloadavg()[0])
    frozen, hurries, freezes = (now - then for now, then in zip(counts(), before))
    check(f"in {time.monotonic() - began:.0f} s at a load of {sum(loads) / len(loads):.0f}: "
          f"frozen for {frozen} ms, {freezes} freeze events, {hurries} hurries",
          frozen == hurries == freezes == 0)


def pulsed_fails(world):
    node = world.nodes[1]
    set_mode(world, "observe")
    with undisturbed("pulsed is restarted, and one that hangs costs no VM", world.nodes):
        before = node.pids("pulsed")
        node.signal(signal.SIGKILL, "pulsed")
        schedule.wait_for("a new pulsed", 30, lambda: node.pids("pulsed") not in ([], before))
        node.signal(signal.SIGSTOP, "pulsed")
        schedule.wait_for("no short lease", 30, lambda: fast(world, node)["mode"] == "off")
        node.signal(signal.SIGCONT, "pulsed")
        schedule.must(node, "cluster", "rekey")
        await_mode(world, "observe")


def captured_pulse(sender):
    """One that is on its way to n1."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3)) as tap:
        tap.settimeout(30)
        tap.bind((f"v{sender.number}", 3))
        while True:
            payload = tap.recv(2000)[28:]
            if payload[:6] == b"HFP1" + bytes([sender.number, 1]):
                return payload


def power_cut(world):
    n1, _, n3 = world.nodes
    set_mode(world, "on")
    pulse, before = captured_pulse(n3), pulses(n1)

    def impersonate():
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
            for later in range(1, 41):
                forged = pulse[:30] + bytes([later]) + pulse[31:]
                for datagram in (pulse, forged, pulse[:later]):
                    sender.sendto(datagram, ("10.99.0.1", PORT))
                time.sleep(0.05)
    reasons = cut(world, n3, impersonate)
    after = pulses(n1)
    check("despite replayed and forged pulses, a power cut is suspected and gets the short delay",
          {"SUSPECTED", "HOLD_SHORT"} <= reasons and after["hurries"] == before["hurries"] + 1
          and after["rejected"] == before["rejected"] + 80, f"{reasons} {before} {after}")
    restart(world, n3)


def bystander(world):
    n1, n2, n3 = world.nodes
    set_mode(world, "on")
    earlier = len(n1.events(new="not quorate"))  # a join can interrupt the quorum

    def lost_quorum():
        return len(n1.events(new="not quorate")) > earlier
    cut(world, n3, lambda: stall(n2, 2, "corosync"))
    check("corosync is not hurried while it stalls on a survivor", not lost_quorum())
    restart(world, n3)
    set_mode(world, "on")

    def joins_lost():
        """knet's pings are shorter, so its link stays up."""
        worlds.sh("nft", "add table bridge joins; add chain bridge joins through "
                  "{ type filter hook forward priority 0; }; add rule bridge joins through "
                  "iifname v2 udp dport 5405 udp length > 100 drop")
        schedule.wait_for("the ring drops n2", 30, lost_quorum)
        worlds.sh("nft", "delete table bridge joins")
    cut(world, n3, joins_lost)
    print("ok: a node that the hurried ring dropped has returned")
    restart(world, n3)


def shared_corosync(world):
    n1, n2, n3 = world.nodes
    set_mode(world, "on")

    def forced():
        return n1.run("cat", "/var/log/corosync/corosync.log")[1].count("Forcing into GATHER")
    before = forced()
    with subprocess.Popen(n2.inside("python3", "-c", OTHER_GROUP), stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        cut(world, n3)
        check("corosync is not hurried once another node has Pacemaker's group",
              forced() == before, forced())
        schedule.wait_for("advice", 60, lambda: "Pacemaker" in fast(world, n1)["advice"])
    restart(world, n3)


def with_bmc(world):
    n1, _, n3 = world.nodes
    power.devices_add(world, {node: power.Bmc(world, node) for node in world.nodes})
    schedule.wait_for("the BMCs answer", 90, lambda: pulses(n1)["bmcs"] == ["n2", "n3"])
    set_mode(world, "on")
    before = fast(world, n3)["suspicions"]
    with undisturbed("a stalled host whose BMC reports power is left alone", world.nodes):
        stall(n3, 2.5)
        set_mode(world, "on")
    check("and is not suspected", fast(world, n3)["suspicions"] == before)
    reasons = cut(world, n3)
    check("a host whose BMC reports off is suspected", "SUSPECTED" in reasons, reasons)


STEPS = (observe, harmless, steady, pulsed_fails, power_cut, bystander, shared_corosync, with_bmc)


def story(world):
    schedule.TOKEN_MS = 3000
    schedule.set_up(world)
    schedule.must(world.nodes[0], "cluster", "set", "--quarantine-losses", "0")
    worlds.sh("ip", "addr", "add", "10.99.0.200/24", "dev", "br0")
    for step in STEPS:
        if step.__name__ in os.environ.get("STEPS", step.__name__).split():
            step(world)
    oracle.writes_check(world.writes())


def daemon_logs(world, logs):
    for node in world.nodes:
        with open(f"{logs}/{node.name}.pulsed.log", "w", encoding="utf-8") as file:
            file.write(node.run("cat", "/run/holdfast/pulsed.log",
                                "/var/log/corosync/corosync.log")[1])


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, prepare=power.prepare, more=daemon_logs))

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults that the random schedules do not have, one after the other, on five real clusterds and corosyncs.

usage: network.py [--logs DIR]      in the build folder

Operators work during each. Afterwards the cluster must settle, with one history and never two writers. STEPS="ring replay" in the environment
plays only those. The world is that of cluster.py. Exit 77 names what is missing.
"""
import os
import resource
import signal
import socket
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import cluster  # noqa: E402
import oracle  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402

NODES = 5
HOLD_S = 15  # longer than a lease, and several tokens
ETH_P_ALL = 3


def ring(world):
    """Each node hears only its two neighbours: each sees a majority, and no two the same."""
    for i, node in enumerate(world.nodes):
        world.cut(node, world.nodes[(i + 2) % NODES])
    time.sleep(HOLD_S)


def nested(world):
    """The network splits again while corosync forms the membership after the first split, and changes once more."""
    n1, n2, n3, n4, n5 = world.nodes
    for side, wait_s in (((n1,), schedule.TOKEN_MS / 1000 + 3), ((n2, n3), 3)):
        for node in side:
            for other in (other for other in world.nodes if other not in side):
                world.cut(node, other)
        time.sleep(wait_s)
    world.heal_network()
    for node in (n4, n5):
        world.cut(node, n3)
    time.sleep(HOLD_S)


def address(world):
    """A node loses the address of its only link, then the link goes down."""
    node = world.nodes[1]
    node.ip("addr", "del", f"10.99.0.{node.number}/24", "dev", "eth0")
    time.sleep(HOLD_S / 2)
    node.ip("link", "set", "eth0", "down")
    time.sleep(HOLD_S / 2)
    node.ip("link", "set", "eth0", "up")
    node.ip("addr", "add", f"10.99.0.{node.number}/24", "dev", "eth0")


def throttled(world):
    """A node gets 100 kB a second, while its corosync is killed again and again."""
    node = world.nodes[2]
    worlds.sh("nft", "add table bridge slow; add chain bridge slow through { type filter hook forward priority 0; }; "
              f"add rule bridge slow through oifname v{node.number} limit rate over 100 kbytes/second drop")
    for _ in range(3):
        time.sleep(HOLD_S / 3)
        node.signal(signal.SIGKILL, "corosync")
    worlds.sh("nft", "delete table bridge slow")


def replay(world):
    """What one node was sent comes again after its corosync's restart, to it and to another node."""
    node, other = world.nodes[3], world.nodes[4]
    frames = []
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as tap:
        tap.bind((f"v{node.number}", 0))
        tap.settimeout(30)
        while len(frames) < 500:
            frame, (_, _, way, *_) = tap.recvfrom(65536)
            if way == socket.PACKET_OUTGOING and frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_UDP and len(frame) <= 1514:
                frames.append(frame)
    node.signal(signal.SIGKILL, "corosync")
    schedule.wait_for("its corosync is back", schedule.CONVERGE_S, lambda: schedule.all_up(world))
    for to in (node, other):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as wire:
            wire.bind((f"v{to.number}", 0))
            for frame in frames:
                wire.send(readdressed(frame, to))
                time.sleep(0.005)


def readdressed(frame, to):
    """For that node; without a UDP checksum, which veth had left out."""
    head = bytearray(frame[14:34])
    head[10:12], head[19] = b"\0\0", to.number
    total = sum(int.from_bytes(head[i:i + 2], "big") for i in range(0, len(head), 2))
    head[10:12] = (0xffff - total % 0xffff).to_bytes(2, "big")
    return bytes.fromhex(worlds.mac(to.number).replace(":", "")) + frame[6:14] + head + frame[34:40] + b"\0\0" + frame[42:]


def names(world):
    """A node has another host name, and the nodes' names lead nowhere; its daemons start anew."""
    node = world.nodes[4]
    status = node.run("sh", "-c", "hostname elsewhere && echo '192.0.2.1 n1 n2 n3 n4 n5' > /etc/hosts && : > /etc/resolv.conf")[0]
    if status != 0 or not node.signal(signal.SIGKILL, "corosync") or not node.signal(signal.SIGKILL, "clusterd"):
        raise oracle.Violation("the names were not changed")
    schedule.wait_for("it is back", schedule.CONVERGE_S, lambda: schedule.all_up(world))
    node.run("hostname", node.name)


def memory(world):
    """One clusterd gets no more memory from the kernel, then is killed as the kernel would kill it."""
    node = world.nodes[0]
    for pid in node.pids("clusterd"):
        resource.prlimit(pid, resource.RLIMIT_AS, (1, 1))
    time.sleep(HOLD_S)
    node.signal(signal.SIGKILL, "clusterd")


def story(world):
    schedule.set_up(world)
    schedule.must(world.nodes[0], "cluster", "set", "--quarantine-losses", "0")
    history = []
    for seed, fault in enumerate((names, replay, memory, throttled, address, nested, ring)):
        if fault.__name__ not in os.environ.get("STEPS", fault.__name__).split():
            continue
        began = time.monotonic()
        world.note(f"FAULT {fault.__name__}")
        operators = schedule.Operators(world, seed)
        try:
            fault(world)
        finally:
            operators.stop()
        history += operators.history
        world.heal()
        schedule.wait_for(f"{fault.__name__}: all nodes are up", schedule.CONVERGE_S, lambda: schedule.all_up(world))
        schedule.start_all(world)
        schedule.wait_for(f"{fault.__name__}: everything settles", schedule.CONVERGE_S, lambda: schedule.settled(world))
        accepted, refused, _ = oracle.writes_check(world.writes())
        entries = oracle.logs_check([f"{world.base}/{node.name}/state/state.db" for node in world.nodes])
        print(f"ok: {fault.__name__} ({time.monotonic() - began:.0f} s): {accepted} writes, {refused} refused; "
              f"{operators.acknowledged} changes acknowledged; {entries} entries equal", flush=True)
    oracle.history_check(history, {item["name"] for item in world.nodes[0].ctl("status")[1]["vms"]})


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, NODES))

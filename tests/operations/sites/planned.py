# SPDX-License-Identifier: GPL-2.0-or-later
"""Planned failovers into a waiting vmm: the pause target, other features, and lost processes."""
import shutil
import signal
import time

from firmware import OVMF
from sites.cuts import DISKS, start
from sites.lies import changed
from sites.relay import Relay
from sites.replicas import MIB, owner_after_cut, replicated, sites_await
from sites.world import DR, MAIN, Existing, Guest

OUTPUT = 0x400000  # guest/guest.c
# Gives the guest a write buffer of 4 MiB that does not compress.
SCRAMBLE = f"""
import os, sys
vmm = "/proc/" + open(f"/run/holdfast/vm/{{sys.argv[1]}}/vmm.pid").read().strip()
ram = next(int(line.split("-")[0], 16) for line in open(vmm + "/maps")
           if "guest-memory" in line and int(line.split()[2], 16) == 0)
os.pwrite(os.open(vmm + "/mem", os.O_WRONLY), os.urandom(4 << 20), ram + {OUTPUT})
"""


def moves(g, options="", words="the guest was paused for"):
    result = g.c.shell(g.site, f"clusterctl replica failover {g.name} {options}")
    print(f"   {result.strip().splitlines()[-1]}")
    assert words in result
    g.site = g.other
    g.replicated()


def has_vmm(c, site, name):
    return c.shell(site, f"grep -ls 'vm/{name}/confi[g]' /proc/[0-9]*/cmdline || true").strip()


def keeps_writing(g):
    """A guest that has booted has no burst."""
    before = g.acknowledged()
    assert before > 0
    g.c.until(g.acknowledged, lambda count: count > before)


def refused_under(g, limit, options, request, words):
    """The guest repeats the request for as long as the failover takes."""
    c, since = g.c, time.monotonic()
    generation = c.vm(MAIN, g.name)["generation"]
    c.do(MAIN, f"replica pair dr --limit {limit}")
    start(c, MAIN, f"replica failover {g.name} {options}")
    while not (result := c.call(MAIN, "collect", 0.3)):
        g.ask(*request)
    print(f"   after {time.monotonic() - since:.0f} s: {result}")
    assert result[0] and "--shutdown" in str(result) and words in str(result)
    c.do(MAIN, "replica pair dr --limit none")
    g.replicated()
    assert c.vm(MAIN, g.name)["generation"] == generation
    c.until(lambda: not has_vmm(c, DR, g.name))


def pause_target(c):
    g = Guest(c, "busy", "raw,size=16M")
    assert not c.call(g.ready(), "run", ["python3", "-c", SCRAMBLE, g.name], 60)[0]
    g.ask(3, 0, 8192, 8192, 1)
    g.ask(7, 20)
    g.ask(4, 1, 1 << 30, 8, 1)
    c.do(MAIN, "replica enable busy")
    g.replicated()
    for options, words in (("--max-pause 5ms", "allowed: 100 ms to 30 s"),
                           ("--max-pause soon", "max_pause_ms"),
                           ("--max-pause 2s --shutdown", "either")):
        c.refused(MAIN, f"replica failover busy {options}", words)
    c.refused(DR, "replica failover busy --shutdown --force", "at the primary site")
    for limit in "500K", "3M":  # the guest writes in bursts, so only throttling shows the excess
        refused_under(g, limit, "--max-pause 400ms", (2, 0, 8192, 8192), "of memory")
    refused_under(g, "3M", "--max-pause 400ms", (3, 0, 16384, 8192, 2), "")
    c.do(MAIN, "replica pair dr --limit 2M")
    since = time.monotonic()
    moves(g, "--max-pause 30s")
    assert 8 * MIB / (time.monotonic() - since) < 2.1 * MIB  # a slow machine only stays below
    c.do(MAIN, "replica pair dr --limit none")
    keeps_writing(g)
    pause_ms = c.replica(DR, "busy")["pause_ms"]
    assert pause_ms == c.replica(MAIN, "busy")["pause_ms"] > 0
    assert (f'failover_pause_seconds{{vm="busy",peer="main",direction="outgoing"}} '
            f'{pause_ms / 1000:g}\n' in c.shell(DR, "clusterctl metrics"))
    g.remove()


def planned_shutdown(c):
    """A failover that is refused leaves the guest running; one that fails later restarts it."""
    with Relay(c) as relay:
        g = replicated(c, "halted", DISKS)
        c.do(DR, "replica test halted")
        c.refused(MAIN, "replica failover halted --shutdown", "a test failover is running")
        c.do(DR, "replica test halted --stop")
        keeps_writing(g)
        relay.rules["finish"] = changed(payload=b"{}")
        c.refused(MAIN, "replica failover halted --shutdown", "starting here again")
        for _ in MAIN, DR:
            g.write()
            safe = g.acknowledged()
            moves(g, "--shutdown", "is starting there")
            assert g.ask(5) == [0, 0] and g.holds() >= safe
        g.remove()


def planned_features(c):
    c.shell(MAIN, "qemu-img create -f vpc -o force_size,subformat=fixed "
                  "/clusterstorage/vol1/older.vhd 8M")
    g = replicated(c, "older", "vhd")
    moves(g)
    moves(g)
    assert 0 < g.acknowledged() <= g.rest()
    g.remove()
    g = replicated(c, "varied", DISKS)
    for number in range(3):
        c.do(g.site, f"vm checkpoint create varied c{number}")
        g.ask(8, 1, 10240, 2048)
        moves(g)
        keeps_writing(g)
    assert "save/varied" not in str(c.call(DR, "files"))
    # The receiver's node runs the VM, so the sender looks for one that can.
    for node in c.nodes[:-1]:
        c.do(MAIN, f"node pause {node}")
    moves(g)
    assert g.node() == c.nodes[-1]
    moves(g)
    c.trust(DR, "main", [MAIN])
    c.refused(DR, "replica failover varied --max-pause 1s", "a node that can run the VM")
    moves(g, words="a pause target needs the address")
    c.pair(DR)
    for node in c.nodes[:-1]:
        c.do(MAIN, f"node resume {node}")
    keeps_writing(g)
    last = g.rest()
    g.replicated()
    assert g.tested(DR) == last
    g.remove()


def planned_firmware(c):
    shutil.copytree(OVMF, f"{c.backend.base}/shared/OVMF", dirs_exist_ok=True)
    for node in *c.nodes, DR:
        c.shell(node, f"mkdir -p {OVMF} && cp /shared/OVMF/*_4M* {OVMF}")
    c.do(MAIN, "vm create sealed --os linux --memory 128M --tpm on --secure-boot on "
               "--disk vol1/sealed.vhdx,size=8M,thin")
    c.do(MAIN, "vm start sealed")
    c.do(MAIN, "replica enable sealed")
    g = Existing(c, "sealed")
    g.replicated()
    moves(g)
    moves(g)
    g.remove()


def planned_abandoned(c):
    """A cancellation, bad records in both directions, and a forced failover instead of a claim."""
    with Relay(c) as relay:
        g = replicated(c, "undecided", DISKS)
        for step, lie, words in (
                ("memory", changed(offset=7), "at offset 7"),
                ("memory", lambda r, to: to.send(r._replace(payload=b"x" * len(r.payload))), ""),
                ("memory reply", changed(payload=b"C" * 100), "malformed reply"),
                ("memory reply", changed(payload=b"C" * 10000), "unexpected record"),
                ("finish", changed(payload=b'{"do": "claim"}'), "unexpected message")):
            relay.rules[step] = lie
            c.refused(MAIN, "replica failover undecided", words)
            keeps_writing(g)
            c.until(lambda: not has_vmm(c, DR, g.name))
        with relay.held("finish reply", lambda: start(c, MAIN, "replica failover undecided")):
            c.refused(DR, "vm start undecided", "is a replica", code="WRONG_SITE")
            c.do(MAIN, f"task cancel {c.status(MAIN)['jobs'][0]['id']}")
            keeps_writing(g)
        c.until(lambda: not has_vmm(c, DR, g.name))
        sites_await(c)
        safe, relay.rules["claim"] = g.acknowledged(), changed(payload=b"{}")
        c.refused(MAIN, "replica failover undecided", "the VM has left")
        assert has_vmm(c, DR, g.name)
        c.do(DR, "replica failover undecided --force")
        g.site = DR
        assert g.holds() >= safe
        g.remove()


def last_end(c, site):
    return max((event["id"] for event in c.do(site, "events")["events"]
                if event.get("reason") == "ARRIVAL_ENDED"), default=0)


def kills(c, victim, survives):
    """survives(program, step): the guest must keep its memory."""
    with Relay(c) as relay:
        g = replicated(c, "cut", DISKS)
        for program in "vmm", "protect-worker", "clusterd":
            for step in "memory reply", "finish", "finish reply", "claim":
                safe, node = g.acknowledged(), victim(g)
                with relay.held(step, lambda: start(c, g.site, "replica failover cut")):
                    before = last_end(c, node)
                    c.call(node, "send_signal", program, signal.SIGKILL)
                    if (program, step, node) == ("vmm", "finish", g.other):
                        c.until(lambda: last_end(c, node) != before)
                g.site = owner_after_cut(c, g)
                print(f"   {time.strftime('%T')} {program} of {node} is killed at '{step}': "
                      f"the guest {'continues' if g.acknowledged() > 0 else 'boots'} at {g.site}")
                if survives(program, step):
                    keeps_writing(g)
                assert g.rest() >= safe
                c.until(lambda: not has_vmm(c, g.other, "cut"))
                g.write()
                g.replicated()
        assert g.tested(g.other) >= safe
        g.remove()


def kills_source(c):
    kills(c, Guest.node, lambda program, step: program != "vmm" or step == "claim")


def kills_destination(c):
    kills(c, lambda g: g.other,
          lambda program, step: program != "vmm" or step in ("memory reply", "finish"))


CHECKS = (pause_target, planned_shutdown, planned_features, planned_firmware, planned_abandoned,
          kills_source, kills_destination)

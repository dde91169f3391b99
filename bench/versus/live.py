# SPDX-License-Identifier: GPL-2.0-or-later
"""Live migration between two processes on the node.  QEMU's travels by multifd, without its cap.

Ours travels by TLS and QEMU's in the clear, as each does by default. The first rows show what of the difference is TLS.
"""
import json
import os
import shlex
import sys

from benchlab import SOURCE
from versus import peers

sys.path.insert(0, os.path.join(SOURCE, "tests/contract/vmm"))
from certificates import certificates  # noqa: E402

TITLE = "Live migration of a guest of 1 GiB; the gap is the longest time without an answer to ping"
LOADS = (("idle", ""), ("dirties 4 MiB/s", "32 4"), ("dirties 32 MiB/s", "32 32"))  # MiB, and MiB a second


def prepared(bench):
    certificates(bench.work.name)
    for node in ("n1", "n2"):
        bench.sh(f"mkdir -m 700 {bench.dir}/tls-{node}")
        for name in ("ca.pem", "migration.pem", "migration.key"):
            bench.sh(f"chmod 600 {bench.put(f'{bench.work.name}/tls-{node}/{name}', f'tls-{node}/{name}')}")
    for path in (f"{peers.BUILD}/vmm/tunnel/vmm-tunnel", f"{peers.LAB}/vmm/vmmctl", f"{SOURCE}/bench/versus/mover"):
        bench.put(path)
    bench.sh(f"echo qemu:{os.urandom(32).hex()} > {bench.dir}/keys.psk")
    return bench.started(memory=1024)


def move(bench, guest, how, load, tls=False, compress=False):
    """Milliseconds: in all, and the gap."""
    old, command = guest.dir, guest.process()
    order = {"peer": guest.which, "how": how, "old": old, "new": guest.dir, "command": command, "generation": guest.generation,
             "address": guest.address, "load": load, "tls": tls, "compress": compress, "ping": ["ping"]}
    return bench.sh(f"{bench.dir}/mover {shlex.quote(json.dumps(order))}", seconds=900).split()


def rows(bench, what, measured, gap_goal=0.5):
    return bench.rows(measured, (f"{what}: total", "ms", False, 0.8), (f"{what}: gap", "ms", False, gap_goal))


def measure(bench):
    guests = prepared(bench)
    # The idle cases come first: what a load has written stays in the guest's memory.
    cases = [("idle, both in the clear", "", [], False), ("idle, both by TLS", "", peers.PEERS, False), ("idle, ours with LZ4", "", ["vmm"], True)]
    cases += [(what, load, ["vmm"], False) for what, load in LOADS]
    return [row for what, load, tls, compress in cases
            for row in rows(bench, what, lambda which, load=load, tls=tls, compress=compress: move(bench, guests[which], "live", load, which in tls, compress))]

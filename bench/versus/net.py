# SPDX-License-Identifier: GPL-2.0-or-later
"""TCP between a host on the bridge and the guest; QEMU with vhost-net.  The second rows are explained in docs/decisions/vhost.md."""

TITLE = "Network, TCP between the node and a guest with 2 vCPUs, or 1 on a node with one processor"
SECONDS = 3
TRIPS = 300


def rows(bench, label, **machine):
    guests = bench.started(cpus=min(2, int(bench.sh("nproc"))), **machine)

    def flows(which):
        return [bench.sh(f"{bench.dir}/flow {guests[which].address} {what}") for what in (f"to {SECONDS}", f"from {SECONDS}", f"trips {TRIPS}")]

    found = bench.rows(flows, (f"{label}to the guest", "MB/s", True, 1.0), (f"{label}from the guest", "MB/s", True, 1.0),
                       (f"{label}round trip", "us", False, 1.0))
    for guest in guests.values():
        guest.stop()
    return found


def measure(bench):
    return rows(bench, "") + rows(bench, "ours without vhost-net: ", vhost=False)

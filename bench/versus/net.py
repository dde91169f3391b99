# SPDX-License-Identifier: GPL-2.0-or-later
"""TCP between a host on the bridge and the guest; QEMU with vhost-net."""

TITLE = "Network, TCP between the node and a guest of 2 vCPUs"
SECONDS = 3
TRIPS = 300


def measure(bench):
    guests = bench.started(cpus=2)

    def flows(which):
        return [bench.sh(f"{bench.dir}/flow {guests[which].address} {what}") for what in (f"to {SECONDS}", f"from {SECONDS}", f"trips {TRIPS}")]

    return bench.rows(flows, ("to the guest", "MB/s", True, 1.0), ("from the guest", "MB/s", True, 1.0), ("round trip", "us", False, 1.0))

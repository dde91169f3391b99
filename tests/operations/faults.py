# SPDX-License-Identifier: GPL-2.0-or-later
"""A fault during a command: fault=KIND:VICTIM:DELAY.

KIND is a program to kill, or a power cut. VICTIM is the node that runs the step's VM, or that owns
a volume. DELAY counts milliseconds from the start of the command.
"""
import signal
import time

from cluster import VOLUMES, wait_until

KINDS = ("vmm", "vmm", "clusterd", "clusterd", "csvd", "csvd", "power")
VICTIMS = ("vm", "vm", *VOLUMES)


class Fault:
    def __init__(self, context):
        self.cluster = context.cluster
        self.kind, victim, delay_ms = context.step.fault.split(":")
        self.delay_s = int(delay_ms) / 1000
        self.node = context.owner(victim) if victim in VOLUMES else (
            context.vm_node or context.step.node or context.owner(VOLUMES[0]))

    def inject(self):
        if self.kind == "power":
            self.cluster.power_off(self.node)
            self.cluster.power_on(self.node)
        else:
            killed = self.cluster.call(self.node, "send_signal", self.kind, signal.SIGKILL)
            time.sleep(0.1)  # the status must not be read before the process has died
            if killed:
                wait_until(self.cluster.patience_s, "stuck", lambda: "; ".join(
                    f"VM {name} is listed as running or migrating after its vmm was killed"
                    for name in self.unnoticed(killed)))

    def unnoticed(self, killed):
        """The VMs that have no vmm on the victim, but may be listed as running there.

        A migration can still commit to a destination whose vmm has died.
        """
        listed = {vm["name"] for vm in self.cluster.status(self.node)["vms"]
                  if (vm["state"], vm["node"]) == ("running", self.node)
                  or vm["state"].endswith("migrating")}
        alive = self.cluster.call(self.node, "send_signal", "vmm", 0)
        return listed.intersection(killed).difference(alive)

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Debian's Pacemaker on two nodes with systemd, the packages and a witness.

usage: pacemaker.py PACKAGE [--logs DIR]

Run it in the build directory. validate asks for the right quorum policy; a live node that
Pacemaker has fenced stays out until it is unfenced; after a power cut the survivor keeps its own
VM and starts the other. The nodes are those of reboots.py; tests/lab/t-pacemaker-two.sh has the
same steps with real LUNs and guests.
"""
import sys

import oracle
import power
import quorum
import reboots
from reboots import PATIENCE_S
from schedule import must, wait_for
from units import check

FENCE = """<primitive id="storage" class="stonith" type="fence_holdfast">
<instance_attributes id="si"><nvpair id="sl" name="pcmk_host_list" value="n1 n2"/>
</instance_attributes>
<meta_attributes id="sm"><nvpair id="sp" name="provides" value="unfencing"/></meta_attributes>
</primitive>"""
VM = """<primitive id="{0}" class="ocf" provider="holdfast" type="hyperv-vm">
<instance_attributes id="{0}i"><nvpair id="{0}n" name="name" value="{0}"/></instance_attributes>
<operations><op id="{0}m" name="monitor" interval="20s" timeout="60s"/>
<op id="{0}a" name="start" interval="0" timeout="120s"/>
<op id="{0}o" name="stop" interval="0" timeout="180s"/></operations></primitive>"""
LOCATIONS = """<constraints><rsc_location id="l1" rsc="v0" node="n1" score="100"/>
<rsc_location id="l2" rsc="v1" node="n2" score="100"/></constraints>"""


class Pair(reboots.Pair):
    def option(self, name, value):
        self.n1.must("crm_attribute", "--type", "crm_config", "--name", name, "--update", value)

    def verdicts(self):
        lines = self.n1.ctl("validate", timeout=PATIENCE_S)[1]["lines"]
        return [line["state"] for line in lines if line["check"] == "pacemaker"]

    def verdicts_become(self, state):
        wait_for(f"validate says {state}", 60,
                 lambda: (seen := self.verdicts()) == [state, state] or str(seen))

    def runs(self, name, node):
        wait_for(f"{name} runs on {node}", PATIENCE_S,
                 lambda: reboots.all_run(self.n1, "vms", (name,), (node,)))

    def pacemaker_start(self, *nodes):
        for node in nodes:
            node.must("sh", "-c", "systemctl unmask pacemaker && systemctl restart pacemaker",
                      timeout=PATIENCE_S)
        wait_for("Pacemaker runs on both nodes", PATIENCE_S,
                 lambda: self.n1.run("crm_mon", "-1", "--as-xml")[1].count('online="true"') == 2)

    def set_up(self):
        n1 = self.n1
        self.cluster_create("holdfast", "holdfast-pacemaker")
        for name in ("v0", "v1"):
            must(n1, "vm", "create", name, "--kernel", "/shared/kernel", "--memory", "128M",
                 "--disk", f"data/{name}.img,size=1M", "--managed-by", "pacemaker")
        check("without Pacemaker validate has no line on it", not (seen := self.verdicts()), seen)
        self.pacemaker_start(*self.world.nodes)
        self.verdicts_become("failed")
        self.option("no-quorum-policy", "ignore")
        self.verdicts_become("ok")
        print("ok: validate refuses the default policy, and accepts no-quorum-policy=ignore")
        self.option("stonith-action", "off")
        n1.must("cibadmin", "--replace", "-o", "resources", "--xml-text",
                f"<resources>{FENCE}{VM.format('v0')}{VM.format('v1')}</resources>")
        n1.must("cibadmin", "--replace", "-o", "constraints", "--xml-text", LOCATIONS)
        self.runs("v0", "n1")
        self.runs("v1", "n2")

    def fence_live_node(self):
        n1, n2 = self.n1, self.n2
        incarnation = power.node_of(n1, "n2")["incarnation"]
        n1.must("stonith_admin", "--fence", "n2", "--timeout", "120", timeout=PATIENCE_S)
        self.runs("v1", "n1")
        # A fenced Pacemaker stops corosync, and clusterd starts corosync again.
        wait_for("n2 has rejoined", PATIENCE_S, lambda: quorum.votes(n2, 3, 3))
        seen = power.node_of(n1, "n2")
        check("n2 is a member, and stays out", seen["corosync"] and seen["keep_out"] and
              (seen["state"], seen["incarnation"]) == ("down", incarnation), seen)
        attached = n1.ctl("status")[1]["volumes"][0]["attached"]
        check("n2 has no volume", attached == ["n1"], attached)
        self.pacemaker_start(n2)
        self.runs("v1", "n2")
        print("ok: Pacemaker has unfenced n2 when it joined")

    def play(self, steps):
        n1 = self.n1
        self.set_up()
        first = power.vms_at(n1)["v0"]
        self.fence_live_node()
        wait_for("3 votes", PATIENCE_S, lambda: quorum.votes(n1, 3, 3))
        self.n2.power_off()
        self.runs("v1", "n1")
        said = n1.must("crm_mon", "-1")
        check("Pacemaker has no quorum", "WITHOUT quorum" in said, said)
        check("the survivor's own VM has never stopped", power.vms_at(n1)["v0"] == first)
        oracle.writes_check(self.world.writes())


if __name__ == "__main__":
    sys.exit(reboots.main(__file__, Pair))

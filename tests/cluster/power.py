#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Real clusterds power off a dead node: by the distribution's fence_ipmilan and a BMC in software (ipmi_sim) for each node.

usage: power.py [--logs DIR]      in the build folder

A node loses its power while its BMC answers; while no LUN answers the others; while the BMC is dead, too; and an operator has one
fenced. Each time its VMs run elsewhere once, and `why node` names the proof. The world is that of cluster.py. Exit 77 names what is missing.
"""
import glob
import os
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import cluster  # noqa: E402
import oracle  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402

LAN = """name "n{n}"
set_working_mc 0x20
startlan 1
  addr 10.99.0.{ip} 623
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcd0{n}
endlan
chassis_control "{dir}/power"
user 2 true "fencer" "s3cret" admin 10 md5
"""
COMMANDS = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n"
# The node is its process 1.
POWER = """#!/bin/sh
pid=$(cat {dir}/pid)
case "$*" in
*"get power") grep -qs '^State:.[^Z]' "/proc/$pid/status" && echo power:1 || echo power:0 ;;
*"set power 0") kill -KILL "$pid" 2>/dev/null ;;
esac
exit 0
"""


class Bmc:
    def __init__(self, world, node):
        self.node, self.dir, self.ip = node, f"{world.base}/bmc{node.number}", 100 + node.number
        os.makedirs(f"{self.dir}/state")
        for name, text in (("lan.conf", LAN), ("commands", COMMANDS), ("power", POWER)):
            with open(f"{self.dir}/{name}", "w", encoding="ascii") as file:
                file.write(text.format(n=node.number, ip=self.ip, dir=self.dir))
        os.chmod(f"{self.dir}/power", 0o755)
        worlds.sh("ip", "addr", "add", f"10.99.0.{self.ip}/24", "dev", "br0")
        self.process = None
        self.start()

    def start(self):
        self.plug()
        log = open(f"{self.dir}/log", "ab")
        self.process = subprocess.Popen(["ipmi_sim", "-n", "-c", f"{self.dir}/lan.conf", "-f", f"{self.dir}/commands", "-s", f"{self.dir}/state"],
                                        stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        log.close()

    def stop(self):
        self.process.kill()
        self.process.wait()

    def plug(self):
        """The machine that is on now."""
        with open(f"{self.dir}/pid", "w", encoding="ascii") as file:
            file.write(f"{self.node.pid}\n")


def vms_at(node):
    return {item["name"]: (item["state"], item["node"], item["generation"]) for item in node.ctl("status")[1].get("vms", ())}


def starts(node):
    """How often each VM has come to run, as the log says."""
    count = {}
    for event in node.ctl("events")[1].get("events", ()):
        if event["object"] == "vm" and event["old"] == "starting" and event["new"] == "running":
            count[event["name"]] = count.get(event["name"], 0) + 1
    return count


def node_of(view_from, name):
    return next((item for item in view_from.ctl("status")[1].get("nodes", ()) if item["name"] == name), {})


def fault(world, bmcs, what, victim, act, proofs, after=None):
    """act() ends the victim; its VMs then run on others, started once each."""
    rest = [node for node in world.nodes if node is not victim]
    witness = rest[0]
    mine = [name for name, (_, where, _) in vms_at(witness).items() if where == victim.name]
    if not mine:
        schedule.must(witness, "vm", "migrate", "v0", "--to", victim.name, "--live")
        mine = ["v0"]
    before, began = starts(witness), time.monotonic()
    act()

    def proven():
        return node_of(witness, victim.name).get("proof") in proofs or f"proof: {node_of(witness, victim.name)}"

    def moved():
        view = vms_at(witness)
        left = {name: view.get(name) for name in mine if view.get(name, ("", victim.name, 0))[0] != "running" or view[name][1] == victim.name}
        return not left or f"{left}"
    schedule.wait_for(f"{what}: a proof", 60, proven)
    proof_s = time.monotonic() - began
    if after:
        after()
    schedule.wait_for(f"{what}: {mine} run elsewhere", 90, moved)
    now = starts(witness)
    more = {name: now[name] - before[name] for name in mine}
    if any(count != 1 for count in more.values()):
        raise oracle.Violation(f"{what}: started so often: {more}")
    print(f"ok: {what}: {node_of(witness, victim.name)['proof']} after {proof_s:.1f} s, {' '.join(mine)} run after {time.monotonic() - began:.1f} s")
    why = witness.ctl("why", "node", victim.name)[1].get("text", "")
    for line in [line for line in why.splitlines() if "power" in line][:3]:
        print("   " + line)
    sys.stdout.flush()
    # Until then a fence agent may still be running, and would power the node off again.
    schedule.wait_for(f"{victim.name} is down", 60, lambda: node_of(witness, victim.name).get("state") in ("down", "joining", "up"))
    victim.power_off()
    victim.boot()
    bmcs[victim].plug()
    schedule.wait_for(f"{victim.name} is back", schedule.CONVERGE_S, lambda: schedule.back(world))


def devices_add(world, bmcs):
    """The cluster knows each BMC as fence device bmcN."""
    first = world.nodes[0]
    with open(f"{world.shared}/secret", "w", encoding="ascii") as file:
        file.write("password=s3cret\n")
    for node in world.nodes:
        schedule.must(first, "fence", "device", "add", f"bmc{node.number}", "--agent", "fence_ipmilan", "--node", node.name, "--parameter",
                      f"ip=10.99.0.{bmcs[node].ip}", "--parameter", "lanplus=1", "--parameter", "cipher=3", "--parameter", "username=fencer",
                      "--secret-file", "/shared/secret")
    os.unlink(f"{world.shared}/secret")


def devices(world, bmcs):
    devices_add(world, bmcs)
    for node in world.nodes:
        schedule.must(world.nodes[1], "fence", "device", "test", f"bmc{node.number}")
    for node in world.nodes:
        mode = node.run("stat", "-c", "%a", "/var/lib/holdfast/fence/bmc1.secret")[1].strip()
        if mode != "600":
            raise oracle.Violation(f"{node.name} has no secret of bmc1, or others can read it: {mode}")
        if node.run("grep", "-rqs", "s3cret", "/var/lib/holdfast/state.db", "/var/lib/holdfast/state.db-wal")[0] != 1:
            raise oracle.Violation(f"the password is in the log of {node.name}")
    print("ok: each node has the secrets, and the log has none")


def validated(world, bmcs):
    """validate asks each device now; a dead one can be removed."""
    n1, _, n3 = world.nodes

    def verdicts():
        return {line["node"]: line["state"] for line in n1.ctl("validate", timeout=200)[1]["lines"] if line["check"] == "fence device"}
    schedule.wait_for("validate finds every BMC well", 120, lambda: set((seen := verdicts()).values()) == {"ok"} or str(seen))
    bmcs[n3].stop()
    if (seen := verdicts()) != {"n1": "ok", "n2": "ok", "n3": "failed"}:
        raise oracle.Violation(f"n3's BMC is dead, and validate says {seen}")
    schedule.must(n1, "fence", "device", "remove", "bmc3")
    if (seen := verdicts()) != {"n1": "ok", "n2": "ok", "n3": "warning"}:
        raise oracle.Violation(f"n3 has no fence device, and validate says {seen}")
    if "fence_ipmilan" not in str(n1.ctl("fence", "agents", timeout=60)[1]):
        raise oracle.Violation("fence agents does not name fence_ipmilan")
    print("ok: validate finds a BMC that has died")


def agent_link(build):
    """The program that runs fence agents is where this test's clusterd looks for it."""
    agent = f"{build}/tests/cluster/libexec/fence-agent"
    if not os.path.lexists(agent):
        os.symlink("../../../fencing/agent/fence-agent", agent)


def story(world):
    n1, n2, n3 = world.nodes
    schedule.set_up(world)
    bmcs = {node: Bmc(world, node) for node in world.nodes}
    devices(world, bmcs)
    fault(world, bmcs, "power cut, the BMC answers", n1, n1.power_off, ("power-off", "preempt-and-abort"))

    def no_luns():
        world.storage(drop=1 << n1.number | 1 << n3.number)
        n2.power_off()
        # n2 might only be behind a dead switch, and its VMs could not start elsewhere.
        schedule.wait_for("n2 is awaited", 60, lambda: node_of(n1, "n2").get("reason_code") == "AWAITED_OUTAGE")
        schedule.must(n1, "node", "cut", "n2", "--no-wait")
    fault(world, bmcs, "power cut, and no LUN answers", n2, no_luns, ("power-off",), world.storage)

    def no_bmc():
        bmcs[n3].stop()
        n3.power_off()
    fault(world, bmcs, "power cut, the BMC is dead, too", n3, no_bmc, ("preempt-and-abort",))
    bmcs[n3].start()

    def operator():
        plan = n2.ctl("node", "fence", "n1", "--plan", timeout=60)[1]
        if not plan.get("finished") or not os.path.exists(f"/proc/{n1.pid}"):
            raise oracle.Violation(f"node fence --plan: {plan}")
        status, answer = n2.ctl("node", "fence", "n1", timeout=90)
        if status != 0 or os.path.exists(f"/proc/{n1.pid}"):
            raise oracle.Violation(f"node fence: {status} {answer}; its process 1 is {'' if os.path.exists(f'/proc/{n1.pid}') else 'not '}there")
    fault(world, bmcs, "an operator has it fenced", n1, operator, ("power-off", "preempt-and-abort", "own-word"))
    oracle.writes_check(world.writes())
    validated(world, bmcs)


def bmc_logs(base, logs):
    for log in glob.glob(f"{base}/bmc*/log"):
        shutil.copy(log, f"{logs}/{os.path.basename(os.path.dirname(log))}.log")


def prepare(root, build):
    if not shutil.which("ipmi_sim"):
        cluster.skip("needs ipmi_sim (package openipmi)")
    if not os.path.exists(f"{root}/usr/sbin/fence_ipmilan"):
        cluster.skip("no lab root tree with fence_ipmilan (tests/lab/lab build-root makes it)")
    agent_link(build)


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, prepare=prepare, more=lambda _, logs: bmc_logs("/mnt", logs)))

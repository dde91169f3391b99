# SPDX-License-Identifier: GPL-2.0-or-later
"""What an operator sees and controls of a merge, and the sizes of images that existed."""
import json

from agent import STORAGE
from cluster import wait_until
from files.thin import MIB, ThinVm
from operations import MACHINE

OVERLAY_MIB = 120  # two minutes at the lowest limit; the tests lift the limit long before


def checkpointed(d, name):
    vm = ThinVm(d, name, 1 << 30)
    vm.ctl("checkpoint create", "a")
    for mib in range(0, OVERLAY_MIB, 2):
        vm.write(mib * 2048, 4096, 1 + mib)
    return vm


def await_merge(vm, state, below=None):
    """Returns the bytes that are left, once they are fewer than `below`."""
    merge = {}

    def complaint():
        merge.update(vm.shown()["merge"])
        assert merge["mbps"] == 1, merge
        fewer = below is None or merge.get("left", below) < below
        return "" if merge["state"] == state and fewer else merge["text"]

    wait_until(vm.cluster.setup_s, "stuck", complaint)
    return merge["left"]


def limit_and_cancel(vm):
    vm.ctl("checkpoint delete", "a", "--limit", "1M", "--no-wait")
    await_merge(vm, "running", OVERLAY_MIB * MIB)
    for words in "status", "why vm {}", "vm show {}", "vm checkpoint list {}":
        text = vm.cluster.shell(vm.client, f"clusterctl {words.format(vm.name)} | grep 'MiB left'")
        print(f"  {text.strip()}")
    vm.cluster.shell(vm.client, "clusterctl metrics | grep '^holdfast_vm_merge_left_bytes'")
    for limit, status in ("5", 2), ("fast", 2), ("100T", 1):
        reply = vm.cluster.ctl(vm.client, "vm", "checkpoint", "merge", vm.name, "--limit", limit)
        assert reply.status == status, reply
    vm.ctl("cancel")
    return await_merge(vm, "cancelled")


def finish(vm):
    vm.ctl("checkpoint merge", "--limit", "0")
    wait_until(vm.cluster.setup_s, "stuck", lambda: vm.shown()["layers"]["files"])
    assert vm.shown()["merge"] is None


def live_merge(d):
    vm = checkpointed(d, "merging")
    left = limit_and_cancel(vm)
    vm.allocate(2)
    vm.ctl("checkpoint merge", "--no-wait")
    vm.ctl("migrate", "--to", d.nodes[2])
    left = await_merge(vm, "running", left)
    vm.allocate(2)
    d.cluster.power_off(d.nodes[2])
    d.cluster.power_on(d.nodes[2])
    d.cluster.settle(d.nodes, d.cluster.setup_s, merging=True)
    await_merge(vm, "running", min(left, vm.shown()["merge"]["left"]))
    finish(vm)
    vm.stop_and_compare()


def stopped_merge(d):
    vm = checkpointed(d, "resting")
    vm.ctl("stop")
    limit_and_cancel(vm)
    vm.ctl("checkpoint merge", "--no-wait")
    await_merge(vm, "running")
    finish(vm)
    vm.ctl("start")
    vm.stop_and_compare()


def existing_sizes(d):
    """Imported, cloned and attached thin disks count, and so do those of a configuration."""
    def missing(disks):
        return before + disks * (50 << 30) - d.provisioned()

    c, directory = d.cluster, d.path.removeprefix(f"{STORAGE}/")
    before = d.provisioned()
    c.shell("n1", f"cd {d.path} && for name in a b c; do hfimg create $name.vhdx 50G; done")
    importing = "vm", "import", f"{d.path}/a.vhdx", "--name", "e1", "--volume", "vol1", "--thin"
    attaching = "vm", "create", "e2", *MACHINE, "--disk", f"{directory}/a.vhdx"
    c.must("n1", "cluster", "set", "--overcommit-percent", "200")
    for words in (*importing, "--plan"), attaching:
        assert c.ctl("n1", *words).body.get("code") == "EDQUOT", words
    c.must("n1", "cluster", "set", "--overcommit-percent", "0")
    for count, words in enumerate((importing, attaching, ("vm", "clone", "e1", "e3")), 1):
        c.must("n1", *words)
        assert not missing(count), words
    assert c.must("n1", "vm", "show", "e3")["vm"]["tables_mib"] > 0
    kernel = c.must("n1", "vm", "show", "e2")["vm"]["kernel"]
    document = {"format": "holdfast-config", "version": 1, "vms": [
        {"name": name, "memory_mib": 64, "cpus": 1, "kernel": kernel,
         "disks": [{"volume": "vol1", "path": f"{d.path.rsplit('/', 1)[1]}/{name}.vhdx"}]}
        for name in "bc"]}
    c.shell("n1", f"echo '{json.dumps(document)}' > /run/sizes.json && "
                  "clusterctl config import /run/sizes.json && clusterctl vm start b")
    wait_until(c.setup_s, "stuck", lambda: missing(5))
    c.must("n1", "vm", "stop", "b", "--force")
    for name in "e1", "e2", "e3", "b", "c":
        c.must("n1", "vm", "delete", name)


TESTS = existing_sizes, stopped_merge, live_merge

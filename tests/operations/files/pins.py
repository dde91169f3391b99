# SPDX-License-Identifier: GPL-2.0-or-later
"""A migration's pause opens only the active file of a disk."""
import signal

from agent import STORAGE
from cluster import NodeError, wait_until
from files.thin import ThinVm

CHECKPOINTS = 7


def chain(d, name):
    """Each file has data in the disk's first sectors."""
    vm = ThinVm(d, name, 1 << 30)
    for number in range(CHECKPOINTS):
        vm.write(number * 8, 8, number + 1)
        vm.ctl("checkpoint create", f"c{number}")
    return vm


def contents(d, vm):
    return d.cluster.call(vm.node, "guest_disks", vm.name, 120, [0], 64)


def active(d, index):
    try:
        volumes = d.csvd(index, "status")["volumes"]
    except NodeError:
        return None  # csvd is restarting
    return sum(disk["active"] for volume in volumes for disk in volume["disks"])


def await_claims(d, index):
    wait_until(d.cluster.setup_s, "stuck",
               lambda: "" if active(d, index) == CHECKPOINTS + 1 else "files are not claimed")


def merge_and_compare(vm):
    """qemu-img follows the chain after a live merge, and after that of a stopped VM."""
    vm.ctl("checkpoint delete", "c0")
    vm.ctl("checkpoint delete", f"c{CHECKPOINTS - 2}")
    vm.ctl("stop")
    vm.ctl("checkpoint delete", "c2")
    vm.cluster.call(vm.client, "raw_make", vm.disk)
    vm.cluster.shell(vm.client, "qemu-img compare -f raw /run/image.raw "
                                f"{STORAGE}/{vm.path}.{CHECKPOINTS}.aqcow >&2")
    vm.ctl("start")
    for checkpoint in vm.ctl("checkpoint list")["checkpoints"]:
        vm.ctl("checkpoint delete", checkpoint["name"])
    vm.stop_and_compare()


def await_log(vm, text):
    wait_until(vm.cluster.setup_s, "stuck", lambda: f"no '{text}' in the log" * (
        text not in vm.cluster.shell(vm.node, f"cat /run/holdfast/vm/{vm.name}/vmm.log")))


def pinned(d):
    vm = chain(d, "pinned")
    before, vm.node = contents(d, vm), d.nodes[2]
    for words in ("migrate", "--to", vm.node), ("update",):
        vm.ctl(*words)
        assert contents(d, vm) == before
        await_log(vm, f"claiming {CHECKPOINTS} ")
        await_claims(d, 2)
    merge_and_compare(vm)


def quick_chain(d):
    """A quick migration, and a live one to a node that cannot pin files."""
    vm = chain(d, "quick")
    before = contents(d, vm)
    for index, method, mode in (2, "--live", "redirected"), (1, "--quick", "direct"):
        d.cluster.must(vm.client, "volume", "mode", "vol1", mode)
        vm.node = d.nodes[index]
        vm.ctl("migrate", "--to", vm.node, method)
        await_log(vm, "opened after the pause")
        assert contents(d, vm) == before
    merge_and_compare(vm)


def backing_away(d):
    """A guest whose backing files cannot be opened runs, pauses with a reason, and continues."""
    vm = chain(d, "away")
    before = contents(d, vm)
    mapper = backing_jam(d, 1)
    vm.node = d.nodes[2]
    vm.ctl("migrate", "--to", vm.node, "--quick", "--no-wait")
    wait_until(d.cluster.setup_s, "stuck", lambda: "no file is open" * (active(d, 2) != 1))
    vm.write(0x1000, 8, 99)
    await_log(vm, "waits for its backing files")
    mapper.failing = set()
    d.settle()
    assert contents(d, vm) == before
    merge_and_compare(vm)


def table_memory(d):
    """The vmm's cgroup allows what placement counts, also after a checkpoint."""
    vm = ThinVm(d, "tables", 4 << 40)
    vm.ctl("checkpoint create", "c")
    limit = d.cluster.shell(vm.node, "cat /sys/fs/cgroup/holdfast-vm-tables/memory.max")
    assert int(limit) >> 20 == 64 + 4 + 1024 + vm.shown()["tables_mib"], (limit, vm.shown())
    vm.ctl("stop")
    vm.ctl("delete")


def backing_jam(d, index):
    """That node can no longer stop the devices of the backing files."""
    mapper = d.cluster.backend.running[d.nodes[index]][2]
    mapper.failing = {disk["map"] for disk in d.access(index, False)["disks"]
                      if f".{CHECKPOINTS}." not in disk["path"]}
    assert len(mapper.failing) == CHECKPOINTS
    return mapper


def late_claims(d):
    """The source cannot give up its backing files, and the guest runs at the destination anyway."""
    vm, source, target = chain(d, "late"), 1, 2
    before = contents(d, vm)
    for victim in None, 1, 0:  # no fault; the destination's csvd; the owner's
        mapper = backing_jam(d, source)
        vm.node = d.nodes[target]
        vm.ctl("migrate", "--to", vm.node)
        assert contents(d, vm) == before
        vm.allocate(1)
        assert active(d, target) == 1
        if victim is not None:
            d.cluster.call(d.nodes[victim], "send_signal", "csvd", signal.SIGKILL)
        mapper.failing = set()
        d.settle()
        assert contents(d, vm) == before
        await_claims(d, target)
        source, target = target, source
    merge_and_compare(vm)


NATIVE = late_claims,
LONG = pinned, quick_chain, backing_away, table_memory

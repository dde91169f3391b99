# SPDX-License-Identifier: GPL-2.0-or-later
"""A migration's pause opens only the active file of a disk."""
import signal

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
    for number in range(CHECKPOINTS):
        vm.ctl("checkpoint delete", f"c{number}")
    vm.stop_and_compare()


def pinned(d):
    vm = chain(d, "pinned")
    before, vm.node = contents(d, vm), d.nodes[2]
    vm.ctl("migrate", "--to", vm.node)
    assert contents(d, vm) == before
    await_claims(d, 2)
    d.cluster.shell(vm.node, f"grep 'claiming {CHECKPOINTS} ' /run/holdfast/vm/pinned/vmm.log")
    merge_and_compare(vm)


def late_claims(d):
    """The source cannot give up its backing files, and the guest runs at the destination anyway."""
    vm, source, target = chain(d, "late"), 1, 2
    before = contents(d, vm)
    for victim in None, 1, 0:  # no fault; the destination's csvd; the owner's
        mapper = d.cluster.backend.running[d.nodes[source]][2]
        mapper.failing = {disk["map"] for disk in d.access(source, False)["disks"]
                          if f".{CHECKPOINTS}." not in disk["path"]}
        assert len(mapper.failing) == CHECKPOINTS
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
LONG = pinned,

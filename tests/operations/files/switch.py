# SPDX-License-Identifier: GPL-2.0-or-later
"""The disks at the switch of a live migration (docs/design/migration.md#disks)."""
import signal

from cluster import NodeError, wait_until
from files.pins import active, await_log, contents
from files.thin import ThinVm

READ_TSC = 0xd  # a request of guest/guest.c that needs no disk


def control(vm, node, verb, **args):
    request = {"id": 1, "do": verb, **args}
    return vm.cluster.call(node, "control", f"vm/{vm.name}/control", request)


def await_migration(vm, node, what, reached):
    def problem():
        try:
            return "" if reached(control(vm, node, "status").get("migration", {})) else what
        except NodeError as error:
            return str(error)
    wait_until(vm.cluster.setup_s, "stuck", problem)


def fails(call):
    """The error's text."""
    try:
        call()
    except NodeError as error:
        return str(error)
    raise AssertionError("the request succeeded")


def held_migration(d, vm, meanwhile):
    """The source cannot stop its device. The guest runs at the destination, but cannot write."""
    source = d.nodes.index(vm.node)
    target = 3 - source
    mapper = d.cluster.backend.running[vm.node][2]
    mapper.failing = {disk["map"] for disk in d.access(source, False)["disks"]}
    vm.node = d.nodes[target]
    vm.ctl("migrate", "--to", vm.node, "--live", "--no-wait")
    await_migration(vm, vm.node, "the guest is paused", lambda m: m.get("downtime_us"))
    d.cluster.call(vm.node, "guest_requests", [[vm.name, READ_TSC]], 120)
    vm.blocks += 1
    assert "timed out" in fails(lambda: vm.write(vm.sector(vm.blocks), 1, vm.blocks, 0.3))
    assert active(d, target) == 0 and vm.shown()["state"] == "live-migrating"
    meanwhile()
    mapper.failing = set()
    d.settle()
    vm.allocate(1)


def runs_before_recall(d):
    vm = ThinVm(d, "early", 1 << 30)
    vm.allocate(2)
    held_migration(d, vm, lambda: None)
    assert control(vm, vm.node, "status")["migration"]["disks_held_us"]
    vm.stop_and_compare()


def held_faults(d):
    """The held write survives a long wait, and the end of the daemons that it waits for."""
    def kill(node, program):
        d.cluster.call(node, "send_signal", program, signal.SIGKILL)

    vm = ThinVm(d, "held", 1 << 30)
    held_migration(d, vm, lambda: await_log(vm, "volume's owner: the guest is paused"))
    held_migration(d, vm, lambda: kill(vm.node, "csvd"))
    held_migration(d, vm, lambda: kill(vm.node, "clusterd"))
    held_migration(d, vm, lambda: kill(d.nodes[0], "csvd"))
    vm.stop_and_compare()


def uncommitted(d):
    """A destination that resumes without the commit gets no disk, and the source continues."""
    vm, target = ThinVm(d, "uncommitted", 1 << 30), d.nodes[2]
    vm.write(0, 8192, 1)  # also fills memory, so the copy takes seconds
    before, generation = contents(d, vm), vm.shown()["generation"]
    d.cluster.must(vm.client, "cluster", "set", "--migration-mbps", "3")
    for victim in None, vm.node, d.nodes[0]:
        vm.ctl("migrate", "--to", target, "--live", "--no-wait")
        await_migration(vm, vm.node, "the copy has not begun",
                        lambda m: m.get("phase") == "copying")
        d.cluster.call(target, "send_signal", "clusterd", signal.SIGSTOP)
        await_migration(vm, target, "not ready", lambda m: m.get("phase") == "ready")
        sealed = control(vm, target, "status")["generation"]
        assert "Permission denied" in fails(
            lambda: control(vm, target, "resume", generation=sealed, migrated=True))
        assert (active(d, 1), active(d, 2)) == (1, 0)
        d.cluster.call(target, "send_signal", "vmm", signal.SIGKILL)
        d.cluster.shell(target, f"flock /run/holdfast/vm/{vm.name}/lock true")
        if victim:
            d.cluster.call(victim, "send_signal", "csvd", signal.SIGKILL)
        d.cluster.call(target, "send_signal", "clusterd", signal.SIGCONT)
        d.settle()
        vm.allocate(1)
        assert (vm.shown()["generation"], contents(d, vm)) == (generation, before)
    d.cluster.must(vm.client, "cluster", "set", "--migration-mbps", "0")
    vm.stop_and_compare()


NATIVE = runs_before_recall,
LONG = held_faults, uncommitted

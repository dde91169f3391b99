# SPDX-License-Identifier: GPL-2.0-or-later
"""LIO on a device-mapper thin pool that fills. Only on the lab's nodes.

LIO reports the full pool as a communication failure, so the nodes see a path that fails writes.
"""
import contextlib
import time

from cluster import NodeError, wait_until
from files.thin import ThinVm
from lab import lab

LUN_BYTES = 1 << 30
EXPORT = f"""
modprobe -a loop dm_thin_pool
truncate -s 8M /root/metadata; truncate -s 512M /root/data
echo "0 1048576 thin-pool $(losetup -f --show /root/metadata) $(losetup -f --show /root/data) \
    128 0 1 error_if_no_space" | dmsetup create --noudevsync pool
dmsetup mknodes
for n in 0 1; do
    dmsetup message pool 0 create_thin $n
    echo "0 {LUN_BYTES // 512} thin /dev/mapper/pool $n" | dmsetup create --noudevsync thin$n
done
dmsetup mknodes
cd /sys/kernel/config/target; device=$PWD/core/iblock_1/thin
mkdir -p $device
echo udev_path=/dev/mapper/thin0 > $device/control
echo abcdef > $device/wwn/vpd_unit_serial
echo 1 > $device/enable
cd iscsi/iqn*/tpgt_1
mkdir lun/lun_7; ln -s $device lun/lun_7/lun
for acl in acls/*; do mkdir $acl/lun_7; ln -s $PWD/lun/lun_7 $acl/lun_7/lun; done
"""
FILL = """blkdiscard -fz /dev/mapper/thin1 || dmsetup status pool | grep out_of_data_space"""
FREE = """dmsetup remove --noudevsync thin1; dmsetup message pool 0 delete 1
dmsetup suspend --noudevsync pool; dmsetup resume --noudevsync pool"""


def on_target(script):
    lab("exec", "san", "--", "sh", "-ec", script)


def thin_pool(d):
    """Another LUN takes the pool's space. The guest pauses, and continues with all its data."""
    cluster = d.cluster
    on_target(EXPORT)
    for node in cluster.nodes:
        cluster.shell(node, "iscsiadm -m session --rescan")
    lun, = (x["id"] for x in cluster.must("n1", "lun", "list")["luns"] if x["size"] == LUN_BYTES)
    cluster.must("n1", "volume", "remove", "vol1")
    cluster.must("n1", "volume", "add", "vol1", "--lun", lun)
    d.settle()
    d.cluster.ctl("n1", "volume", "move", "vol1", d.nodes[0])  # refused if it is there
    vm = ThinVm(d, "pooled", 1 << 30)
    vm.allocate(2)
    generation = vm.shown()["generation"]
    on_target(FILL)
    with contextlib.suppress(NodeError):  # the guest does not answer
        vm.allocate(100, 15)
    wait_until(120, "stuck", lambda: "" if vm.shown()["paused"] else "not paused")
    time.sleep(60)  # beyond the timeouts for a redirection and an eviction
    print(vm.shown()["reason"])
    on_target(FREE)
    cluster.settle(cluster.nodes, 120)
    assert vm.shown()["generation"] == generation
    vm.allocate(5)
    vm.stop_and_compare()

#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Process 1 of a native node: builds the node's root directory, then keeps clusterd running.

usage: node.py NAME ROOT STAGE BUILD BASE DEVICE...   in new mount, PID, network, IPC and UTS
namespaces. ROOT is the lab's root tree, STAGE holds the installed programs, and each DEVICE is the
device number of a LUN.
"""
import contextlib
import ctypes
import os
import subprocess
import sys
import time
import uuid

PIVOT_ROOT, MNT_DETACH = 155, 2
# A KVM without VT-x or AMD-V emulates each instruction of the guest, and is far slower than kvm.c.
with open("/proc/cpuinfo", encoding="ascii") as cpuinfo:
    HAS_KVM = os.path.exists("/dev/kvm") and {"vmx", "svm"} & set(cpuinfo.read().split())
CHARACTER_DEVICES = {"null": (1, 3), "zero": (1, 5), "random": (1, 8), "urandom": (1, 9),
                     "fuse": (10, 229), "net/tun": (10, 200),
                     # preload.c answers for a /dev/kvm that is the null device
                     "kvm": (10, 232) if HAS_KVM else (1, 3)}
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "LANG": "C",
               "HOLDFAST_RESET_FILE": "/run/reset"}  # never the host's /proc/sysrq-trigger
# The existing namespace tests know how to run corosync without an init system.
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../cluster"))
from node import SERVICE, write  # noqa: E402


def mount(*arguments):
    os.makedirs(arguments[-1], exist_ok=True)
    subprocess.run(["mount", "-n", *arguments], check=True)


def bind(source, target):
    """A file."""
    if not os.path.exists(target):
        write(target, "")
    subprocess.run(["mount", "-n", "--bind", source, target], check=True)


def lun_add(root, index, dev):
    """The device node of a LUN, and the sysfs attributes by which Holdfast identifies the LUN."""
    name, naa = f"sd{chr(ord('a') + index)}", f"6001405{index + 1:025x}"
    os.mknod(f"{root}/dev/{name}", 0o60600, dev)
    with open(f"{root}/dev/{name}", "rb") as device:
        sectors = device.seek(0, os.SEEK_END) // 512
    page = bytes.fromhex(f"0083001401030010{naa}")
    os.makedirs(f"{root}/dev/disk/by-id", exist_ok=True)
    os.symlink(f"../../{name}", f"{root}/dev/disk/by-id/wwn-0x{naa}")
    for attribute, value in (("device/type", "0\n"), ("device/vpd_pg83", page),
                             ("device/vendor", "TEST\n"), ("device/model", "target\n"),
                             ("device/rescan", ""), ("device/state", "running\n"),
                             ("device/timeout", "30\n"), ("queue/write_cache", "write through\n"),
                             ("size", f"{sectors}\n"), ("queue/logical_block_size", "512\n")):
        write(f"{root}/sys/block/{name}/{attribute}", value)
    os.makedirs(f"{root}/sys/class/block", exist_ok=True)
    os.symlink(f"../../block/{name}", f"{root}/sys/class/block/{name}")


def root_build(name, lower, stage, build, base, luns):
    home, root = f"{base}/{name}", f"{base}/{name}/root"
    for directory in ("upper", "work", "usr-upper", "usr-work"):
        os.makedirs(f"{home}/{directory}", exist_ok=True)
    mount("-t", "overlay", "overlay", "-o",
          f"lowerdir={lower},upperdir={home}/upper,workdir={home}/work", root)
    mount("-t", "overlay", "overlay", "-o", f"lowerdir={stage}/usr:{lower}/usr,"
          f"upperdir={home}/usr-upper,workdir={home}/usr-work", f"{root}/usr")
    if os.path.isdir(f"{stage}/etc"):
        subprocess.run(["cp", "-an", f"{stage}/etc", root], check=True)
    for directory in ("run", "sys", "dev", "dev/shm", "clusterstorage"):
        mount("-t", "tmpfs", "tmpfs", f"{root}/{directory}")
    mount("-t", "proc", "proc", f"{root}/proc")
    mount("-t", "sysfs", "-o", "ro", "sysfs", f"{root}/sys/real")
    os.mkdir(f"{root}/sys/class")
    os.symlink("../real/class/net", f"{root}/sys/class/net")
    os.makedirs(f"{root}/sys/devices/virtual/block")
    mount("--bind", f"{base}/shared", f"{root}/shared")
    os.mkdir(f"{root}/dev/net")
    for device, numbers in CHARACTER_DEVICES.items():
        os.mknod(f"{root}/dev/{device}", 0o20666, os.makedev(*numbers))
    os.chmod(f"{root}/dev/null", 0o666)  # for daemons with a user of their own
    write(f"{root}/dev/mapper/control", "")
    os.symlink(f"/shared/{name}.dm.sock", f"{root}/dev/mapper/socket")
    for index, dev in enumerate(luns):
        lun_add(root, index, dev)
    write(f"{home}/boot_id", f"{uuid.uuid4()}\n")
    bind(f"{home}/boot_id", f"{root}/proc/sys/kernel/random/boot_id")
    bind(f"{base}/{name}.log", f"{root}/var/log/clusterd.log")
    if os.path.exists(f"{root}/proc/sysrq-trigger"):
        bind("/dev/null", f"{root}/proc/sysrq-trigger")
    for link, target in (("fd", "/proc/self/fd"), ("stdin", "fd/0"), ("stdout", "fd/1"),
                         ("stderr", "fd/2")):
        os.symlink(target, f"{root}/dev/{link}")
    libraries = ["preload.so"]
    if os.path.exists(f"{base}/calendar"):
        libraries.append("calendar.so")
        bind(f"{base}/calendar", f"{root}/usr/lib/operations-calendar")
    for library in libraries:
        with open(f"{build}/tests/operations/{library}", "rb") as file:
            write(f"{root}/usr/lib/operations-{library}", file.read())
    write(f"{root}/etc/ld.so.preload", " ".join(f"/usr/lib/operations-{x}" for x in libraries))
    write(f"{root}/etc/hosts", "127.0.0.1 localhost\n")
    write(f"{root}/usr/local/sbin/service", SERVICE)
    os.chmod(f"{root}/usr/local/sbin/service", 0o755)
    for directory in ("etc/corosync", "var/lib/corosync", "var/log/corosync", "run/lock",
                      "run/lab"):
        os.makedirs(f"{root}/{directory}", exist_ok=True)
    subprocess.run(["hostname", name], check=True)
    # The vmm creates a mount namespace, which a chroot does not allow.
    libc = ctypes.CDLL(None, use_errno=True)
    os.chdir(root)
    if libc.syscall(PIVOT_ROOT, b".", b".") < 0 or libc.umount2(b".", MNT_DETACH) < 0:
        raise OSError(ctypes.get_errno(), "pivot_root")
    os.chdir("/")


def main(name, lower, stage, build, base, *luns):
    os.umask(0o022)
    root_build(name, lower, stage, build, base, map(int, luns))
    print("ready", flush=True)
    sys.stdin.read()  # until the network is configured
    os.dup2(2, 1)
    while True:
        while os.path.exists("/run/lab/no-clusterd"):  # as on a node of the lab
            with contextlib.suppress(ChildProcessError):
                os.waitpid(-1, os.WNOHANG)
            time.sleep(0.1)
        clusterd = os.posix_spawn("/usr/sbin/clusterd", ["clusterd"], ENVIRONMENT)
        while (ended := os.wait())[0] != clusterd:
            pass
        print(f"-- clusterd ended with status {ended[1]}", flush=True)
        time.sleep(0.2)


if __name__ == "__main__":
    main(*sys.argv[1:])

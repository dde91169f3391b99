#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Process 1 of a node: makes its root and keeps clusterd running, as systemd would.

node.py enter ID ROOT BUILD BASE   in fresh mount, pid, net, ipc and uts namespaces: builds the root tree (an overlay of the lab's) and goes on in it
node.py run ID                     inside
node.py systemd ID ROOT BUILD BASE CONSOLE CGROUP   the same as enter, but process 1 is Debian's systemd (units.py), with that terminal and
                                   that cgroup as its own
"""
import ctypes
import os
import signal
import subprocess
import sys
import time
import uuid

HERE = os.path.dirname(os.path.abspath(__file__))

PIVOT_ROOT, MNT_DETACH, NEW_CGROUP = 155, 2, 0x02000000  # x86-64, as the lab's tree is
NOT_HERE = "sys_time sys_module sys_rawio syslog mac_admin mac_override audit_control audit_read".split()
UNITS = "clusterd.service holdfast-csvd.service".split()
MASKED = """dev-hugepages.mount dev-mqueue.mount iscsid.service iscsid.socket lvm2-lvmpolld.socket lvm2-monitor.service mdadm-shutdown.service
multipathd.service multipathd.socket open-iscsi.service sanlock.service wdmd.service systemd-binfmt.service systemd-modules-load.service
systemd-networkd.service systemd-networkd.socket systemd-networkd-wait-online.service systemd-sysctl.service
systemd-udevd.service systemd-udevd-control.socket systemd-udevd-kernel.socket systemd-udev-trigger.service
blk-availability.service dm-event.socket console-getty.service""".split()

SERVICE = """#!/bin/sh
# What `service corosync start|restart|stop` does where there is no init. Without the capability corosync has no real-time priority: dozens
# of them on one machine would leave nothing to anybody else, nor to each other while one is at work.
[ "$1" = corosync ] || exit 1
pid=$(cat /run/corosync.pid 2>/dev/null)
if [ "$2" != start ] && [ -n "$pid" ] && kill "$pid" 2>/dev/null; then
	n=0
	while kill -0 "$pid" 2>/dev/null && [ $n -lt 100 ]; do sleep 0.1; n=$((n + 1)); done
	kill -9 "$pid" 2>/dev/null
fi
[ "$2" = start ] && [ -n "$pid" ] && kill -0 "$pid" 2>/dev/null && exit 0
rm -f /run/corosync.pid
[ "$2" = stop ] && exit 0
exec setpriv --bounding-set -sys_nice /usr/sbin/corosync
"""


def sh(*args):
    subprocess.run(args, check=True, stdin=subprocess.DEVNULL)


def write(path, data):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb" if isinstance(data, bytes) else "w") as file:
        file.write(data)


def disk_of_sysfs(base):
    """The one LUN, as the kernel would show it."""
    naa = bytes.fromhex("60014050000000000000000000000001")
    page = bytes([0, 0x83, 0, 4 + len(naa), 0x01, 0x03, 0, len(naa)]) + naa
    disk = base + "/devices/block/sda"  # clusterd.service may write only below /sys/devices
    write(disk + "/device/type", "0\n")
    write(disk + "/device/vpd_pg83", page)
    write(disk + "/device/vendor", "TEST\n")
    write(disk + "/device/model", "target\n")
    write(disk + "/size", f"{64 << 21}\n")
    write(disk + "/queue/logical_block_size", "512\n")
    write(disk + "/queue/write_cache", "write through\n")
    write(disk + "/device/rescan", "")
    os.makedirs(base + "/class", exist_ok=True)
    os.symlink("devices/block", base + "/block")
    os.symlink("../block", base + "/class/block")


def root_make(number, lower, build, base):
    home, root = f"{base}/n{number}", f"{base}/n{number}/root"
    for name in ("upper", "work", "root", "state"):
        os.makedirs(f"{home}/{name}", exist_ok=True)
    sh("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={lower},upperdir={home}/upper,workdir={home}/work", root)
    for name in ("shared", "hf", "hf-src", "var/lib/holdfast", "clusterstorage", "etc/corosync", "var/lib/corosync", "var/log/corosync"):
        os.makedirs(f"{root}/{name}", exist_ok=True)
    for name in ("run", "tmp", "sys", "dev", "var/lib/corosync"):
        sh("mount", "-t", "tmpfs", "tmpfs", f"{root}/{name}")
    # nodes of its own, not the host's: a chmod in here stays in here
    for name, major, minor in (("null", 1, 3), ("zero", 1, 5), ("full", 1, 7), ("random", 1, 8), ("urandom", 1, 9), ("tty", 5, 0)):
        sh("mknod", "-m", "666", f"{root}/dev/{name}", "c", str(major), str(minor))
    os.makedirs(f"{root}/dev/shm")
    for name in ("dev/shm", "tmp"):
        os.chmod(f"{root}/{name}", 0o1777)
    os.makedirs(f"{root}/run/lock", exist_ok=True)
    disk_of_sysfs(f"{root}/sys")
    sh("mount", "-t", "proc", "proc", f"{root}/proc")
    sh("mount", "--bind", f"{base}/shared", f"{root}/shared")
    sh("mount", "--bind", f"{base}/shared/volumes", f"{root}/clusterstorage")
    sh("mount", "--bind", f"{home}/state", f"{root}/var/lib/holdfast")
    sh("mount", "--bind", build, f"{root}/hf")
    sh("mount", "--bind", HERE, f"{root}/hf-src")
    write(f"{home}/boot_id", str(uuid.uuid4()) + "\n")
    write(f"{root}/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"10.99.0.{i} n{i}\n" for i in range(1, 17)))
    write(f"{root}/etc/iscsi/initiatorname.iscsi", f"InitiatorName=iqn.2026-11.test:n{number}\n")
    sh("hostname", f"n{number}")
    return home, root


def enter(number, lower, build, base):
    home, root = root_make(number, lower, build, base)
    sh("mount", "--bind", f"{home}/boot_id", f"{root}/proc/sys/kernel/random/boot_id")
    write(f"{root}/usr/local/sbin/service", SERVICE)
    os.chmod(f"{root}/usr/local/sbin/service", 0o755)
    os.chroot(root)
    os.chdir("/")
    os.execv("/usr/bin/python3", ["python3", "/hf-src/node.py", "run", str(number)])


def systemd(number, lower, build, base, console, cgroup):
    libc = ctypes.CDLL(None, use_errno=True)
    with open(f"{cgroup}/cgroup.procs", "w", encoding="ascii") as file:
        file.write("0")
    if libc.unshare(NEW_CGROUP) < 0:
        raise OSError(ctypes.get_errno(), "unshare")
    home, root = root_make(number, lower, build, base)
    # it is root on this machine: what is the kernel's it can neither write nor, without these capabilities, ask for
    for path in ("sys", "sysrq-trigger", "irq", "bus"):
        if os.path.exists(f"{root}/proc/{path}"):
            sh("mount", "--bind", f"{root}/proc/{path}", f"{root}/proc/{path}")
            sh("mount", "-o", "remount,bind,ro", f"{root}/proc/{path}")
    sh("mount", "--bind", f"{home}/boot_id", f"{root}/proc/sys/kernel/random/boot_id")
    os.makedirs(f"{root}/sys/fs/cgroup")
    sh("mount", "-t", "cgroup2", "cgroup2", f"{root}/sys/fs/cgroup")
    os.makedirs(f"{root}/dev/pts")
    sh("mount", "-t", "devpts", "-o", "newinstance,ptmxmode=0666,mode=620", "devpts", f"{root}/dev/pts")
    os.symlink("pts/ptmx", f"{root}/dev/ptmx")
    for name, target in (("fd", "/proc/self/fd"), ("stdin", "fd/0"), ("stdout", "fd/1"), ("stderr", "fd/2")):
        os.symlink(target, f"{root}/dev/{name}")
    write(f"{root}/dev/console", "")
    sh("mount", "--bind", console, f"{root}/dev/console")
    write(f"{root}/etc/hostname", f"n{number}\n")
    write(f"{root}/etc/machine-id", f"{number:032x}\n")
    write(f"{root}/etc/boot_id", f"{uuid.uuid4()}\n")  # a unit may have a /proc of its own
    # the fake disks are in /sys/block itself, not in /sys/devices, where the unit may write
    for unit in UNITS:
        write(f"{root}/etc/systemd/system/{unit}.d/test.conf", f"[Service]\nEnvironment=HF_TEST_NODE={number}\n"
              + ("BindReadOnlyPaths=/etc/boot_id:/proc/sys/kernel/random/boot_id\nReadWritePaths=/sys/block\n" if unit == "clusterd.service" else ""))
    # a guard never resets this machine
    write(f"{root}/etc/systemd/system/holdfast-resource@.service.d/test.conf", "[Service]\nExecStart=\nExecStart=/usr/libexec/holdfast/resource-guard "
          f"/run/holdfast/resource/%i /run/holdfast/lease /shared/reset.{number} $GUARD\n")
    for unit in MASKED:
        link = f"{root}/etc/systemd/system/{unit}"
        if not os.path.lexists(link):
            os.symlink("/dev/null", link)
    # as a container's manager would: services make mount namespaces of their own, which only a real root can become
    os.chdir(root)
    if libc.syscall(PIVOT_ROOT, b".", b".") < 0 or libc.umount2(b".", MNT_DETACH) < 0:
        raise OSError(ctypes.get_errno(), "pivot_root")
    os.chdir("/")
    sh("mount", "--make-rshared", "/")
    terminal = os.open("/dev/console", os.O_RDWR | os.O_NOCTTY)
    for fd in (0, 1, 2):
        os.dup2(terminal, fd)
    os.execve("/usr/bin/setpriv", ["setpriv", "--bounding-set", ",".join(f"-{name}" for name in NOT_HERE), "--inh-caps", "-all", "/sbin/init"],
              {"container": "holdfast-test", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})


def run(number):
    """Waits for the network, then clusterd for ever; adopts and reaps what is left by its parents."""
    env = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOLDFAST_LIBEXEC_DIR": "/hf/tests/cluster/libexec",
           "HF_TEST_NODE": str(number), "HOLDFAST_DEBUG": "1", "LANG": "C",
           # never the machine's own
           "HOLDFAST_RESET_FILE": f"/shared/reset.{number}"}
    env["HOLDFAST_HISTORY_INTERVAL_MS"] = os.environ.get("HOLDFAST_HISTORY_INTERVAL_MS", "")
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    while not os.path.exists(f"/shared/go.{number}"):
        time.sleep(0.02)
    log = os.open(f"/shared/logs/n{number}.clusterd.log", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    daemon, since = None, 0.0
    while True:
        while True:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG)
            except ChildProcessError:
                break
            if pid == 0:
                break
            if daemon and pid == daemon:
                os.write(log, f"-- clusterd ended with status {status}\n".encode())
                daemon = None
        if not daemon and time.monotonic() - since >= 1:
            since = time.monotonic()
            daemon = os.fork()
            if daemon == 0:
                os.dup2(log, 1)
                os.dup2(log, 2)
                signal.signal(signal.SIGTERM, signal.SIG_DFL)
                os.execve("/hf/tests/cluster/clusterd", ["clusterd"], env)
        time.sleep(0.05)


if __name__ == "__main__":
    if sys.argv[1] == "enter":
        enter(int(sys.argv[2]), *sys.argv[3:6])
    elif sys.argv[1] == "systemd":
        systemd(int(sys.argv[2]), *sys.argv[3:8])
    else:
        run(int(sys.argv[2]))

# SPDX-License-Identifier: GPL-2.0-or-later
"""Debian's own systemd for the nodes: a layer over the root tree, made once of the packages that the tree lacks.

The tree itself stays as it is: all other tests boot it with a process 1 that costs an emulated node no seconds.
"""
import hashlib
import os

from . import debian
from . import root as roottree
from .config import HERE, run, say

PACKAGES = "apt curl libpam-systemd libwebsockets17 systemd systemd-sysv".split()
# Of the tree's packages, what a node of Holdfast would not have, or what only costs time at a boot
MASKED = """
apt-daily-upgrade.timer apt-daily.timer corosync-qdevice.service corosync-qnetd.service dpkg-db-backup.timer
e2scrub_all.timer e2scrub_reap.service fio.service fstrim.timer ipmievd.service logd.service nfs-blkmap.service
nfs-client.target nfs-server.service pacemaker.service pcsd-ruby.service pcsd.service rpcbind.service rpcbind.socket ssh.service tgt.service
getty@tty1.service
""".split()
INSTALL = """
set -e
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/tree"
mount -t proc proc "$2/tree/proc"
mount --bind /dev "$2/tree/dev"
mount -t tmpfs tmpfs "$2/tree/run"
printf '#!/bin/sh\\nexit 101\\n' > "$2/tree/usr/sbin/policy-rc.d"
chmod 755 "$2/tree/usr/sbin/policy-rc.d"
mkdir "$2/tree/run/new"
cp "$2"/cache/archives/*.deb "$2/tree/run/new/"
chroot "$2/tree" env PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -ec '
	# systemd-sysv is only unpacked once systemd is configured
	dpkg --install /run/new/*.deb || dpkg --install /run/new/*.deb
	eval "$1"
	rm -f /etc/machine-id /usr/sbin/policy-rc.d' sh "$3" < /dev/null
"""


def install(root, work, packages, commands=""):
    """Installs the packages over the tree, and runs the commands there. Returns the layer, a directory in work."""
    roottree.remove_tree(work)
    for part in ("upper", "work", "tree"):
        os.makedirs(os.path.join(work, part))
    debian.download(root, work, packages)
    run(["unshare", "--mount", "--pid", "--fork", "--kill-child=KILL", "--propagation", "private",
         "sh", "-c", INSTALL, "sh", root, work, commands])
    return os.path.join(work, "upper")


def directory_path(root, name, packages):
    """Another list of packages makes another layer."""
    return f"{root}-{name}-{hashlib.sha256(' '.join(sorted(packages)).encode()).hexdigest()[:8]}"


def directory(lab, root, name, packages):
    """Another layer, as a directory, for native nodes."""
    def make(path):
        say(f"making the layer {name} over the root tree (once)")
        roottree.remove_tree(path)
        os.rename(install(root, path + ".work", packages), path)
        roottree.remove_tree(path + ".work")

    return roottree.made(lab, directory_path(root, name, packages), make)


def image(lab, root, packages=()):
    """The layer as a read-only disk image, to be laid over that of the root tree."""
    name = "-".join([root, "systemd", *packages])

    def make(path):
        say("making the layer with systemd over the root tree (once)")
        work = name + ".new"
        upper = install(root, work, [*PACKAGES, *packages],
                        f"systemctl mask {' '.join(MASKED)}; systemctl enable systemd-networkd.service")
        roottree.remove_tree(name)
        size = int(run(["du", "-sm", upper]).stdout.split()[0])
        with open(path, "wb") as f:
            f.truncate((size * 5 // 4 + 32) << 20)
        run(["mke2fs", "-q", "-t", "ext4", "-F", "-L", "lab-systemd", "-m", "0", "-O", "^has_journal",
             "-E", "nodiscard,root_owner=0:0", "-d", upper, path])
        os.rename(upper, name)  # for nodes in namespaces (tests/cluster/units.py)
        roottree.remove_tree(work)

    return roottree.made(lab, name + ".ext4", make)

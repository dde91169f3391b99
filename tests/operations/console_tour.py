#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Every page and dialog of the console in Chromium: in a new cluster, then in a small office's.

usage: console_tour.py STAGE      in the build directory; screenshots go to console-shots/tour
"""
import shlex
import shutil
import sys

import native.backend
from cluster import Cluster
from guest_os import UEFI_STAND_IN
from native import launch
from native.backend import Native
from operations import MACHINE
from web_console import browse_again, console_start

# A second address, two unused NICs and a bridge, as a server has.
HARDWARE = """set -e
ip link add eno2 type veth peer name eno3
ip link set eno2 up; ip link set eno3 up
[ -d /sys/class/net/vmbr0 ] || ip link add vmbr0 up type bridge
ip addr add 10.98.0.{number}/24 dev eth0
"""
FILES = """set -e
cd /clusterstorage/vol1
mkdir iso /shared/nas
for iso in debian-13-netinst windows-server-2025 virtio-win; do truncate -s 4M iso/$iso.iso; done
truncate -s 8M debian-13-genericcloud.raw
head -c 32M /dev/urandom > files.img
"""
OFFICE = f"""network create dmz --vni 30
acl create web --rules 'deny in tcp port 22'
vm create erp MACHINE --net vmbr0 --disk vol1/erp.img,size=16M --disk vol2/erp.vhdx,size=1G,thin
vm set erp --display-name Buchhaltung --tags finance,prod --description '<b>Runs</b> the accounts'
vm create files MACHINE --net vmbr0 --disk vol1/files.img --tags prod
vm create web --os linux --display --net vmbr0 --disk vol1/web.img,size=8M --anti-affinity front
vm create debian-template MACHINE --disk vol1/debian-template.img,size=8M --template on
vm create dc1 --os windows-server-2025 --net vmbr0 --disk vol1/dc1.vhdx,size=64G,thin \
    --cdrom vol1/iso/windows-server-2025.iso
vm start erp
vm start files
vm start web
vm checkpoint create erp before-update --description 'Before the update to version 12'
backup-target add nas --location repo:/shared/nas
backup-job create production --target nas --tags prod --schedule 'mon-fri 22:00' --keep-weekly 4
backup-job run production
backup-job run production
replica pair dr --address 127.0.0.1 --fingerprint {"1" * 64}
fence device add pdu --agent fence_dummy --node n3
notify add mail:ops@localhost
role grant holdfast-operator operator --tags prod
token create monitoring viewer 90"""


def office_build(c):
    c.shell("n1", FILES)
    for line in OFFICE.replace("MACHINE", " ".join(MACHINE)).splitlines():
        c.must("n1", *shlex.split(line))


def play(c):
    shots = "--shots", "console-shots/tour"
    c.form()
    for node in c.nodes:
        c.shell(node, HARDWARE.format(number=node[1:]) + UEFI_STAND_IN)
    spki = console_start(c, "n1")
    browse_again(c, "n1", spki, *shots, "log_in", "tour_empty")
    c.volumes_add()
    office_build(c)
    browse_again(c, "n1", spki, *shots, "log_in", "tour_full", "blocked_action", "keyboard_only",
                 "running_clone", "task_everywhere", "efforts")


def main():
    options = launch.isolated(sys.argv[1], 10000,
                              missing=not shutil.which("chromedriver") and "no Chromium")
    native.backend.LUNS = 3  # one stays unused
    c = Cluster(Native(options), f"{options.build}/tests/operations/guest.bzImage")
    try:
        play(c)
    finally:
        c.logs("operations-logs/console-tour")
        c.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())

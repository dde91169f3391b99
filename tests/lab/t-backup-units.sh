#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 10 minutes
# Backup workers inherit the restrictions of clusterd.service. Each kind runs once under systemd.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
trap '[ $? = 0 ] || on n1 journalctl --no-pager -n 60; "$LAB" down; rm -rf "$W"' EXIT

lab up --nodes 1 --luns 1 --memory 3G --init systemd --package libguestfs-xfs || fail "up"
units_install n1
cluster_make n1
volume_make
push n1 "$BUILD_DIR/tests/operations/agent.bzImage" /srv/kernel || fail push
# That guest answers as an agent if its disk begins with "boot".
on n1 sh -ec 'mkdir /srv/tree /srv/nas; echo precious > /srv/tree/file; mke2fs -q -t ext4 -d /srv/tree /srv/web.raw 16M
	printf boot | dd of=/srv/web.raw conv=notrunc status=none; dd if=/srv/web.raw of=/clusterstorage/vol1/web.raw bs=1M conv=fsync' || fail "the disk"

while read -r -u 3 -a words; do
	ctl n1 --timeout 900 "${words[@]}" || fail "${words[*]}"
	say "ok: ${words[*]}"
done 3<< 'COMMANDS'
vm create web --kernel /srv/kernel --memory 64M --guest-agent on --disk vol1/web.raw
backup-target add nas --location repo:/srv/nas
backup-job create nightly --target nas --vms web --schedule manual
backup-job run nightly
backup-target verify nas
backup-target prune nas
vm restore web --target nas --as copy
backup-job test nightly web
backup-export start web
backup-export stop web
backup-file list web --target nas
backup-file extract web /disk1/file /var/tmp --target nas
COMMANDS
is precious "$(on n1 cat /var/tmp/file)" "the extracted file"
is $((3 << 30)) "$(on n1 sh -c 'find /sys/fs/cgroup -path "*backup-files-0/memory.max" | xargs -r cat')" "the session's memory limit"

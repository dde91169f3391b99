#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own tiny
# lab-long: 6 minutes
# A node with systemd and Debian's open-iscsi boots before its array, whose portals return one after the other. No command is needed.
# sanlock ran before the installation, under a random host name, so the join after the power cut takes two minutes.
# LATE_S keeps the array away for so many seconds after the warning.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.60 FIRST=10.77.2.2 SECOND=10.77.2.3
guests_need
trap '"$LAB" down; rm -rf "$W"' EXIT

warning() { node_field n1 warning 2> /dev/null; }
warns() { warning | grep -q "$1"; }
is_well() { [ "$(warning)" = null ]; }
finding() { ctl n1 validate --json | jq -r --arg s "$1" '[.lines[] | select(.check == "host" and .subject == $s) | .state] | join(" ")'; }
sessions() { on n1 sh -c 'grep -lx LOGGED_IN /sys/class/iscsi_session/*/state 2> /dev/null | grep -c .'; }

"$LAB" down
lab up --nodes 1 --luns 1 --init systemd || fail "up"
tar -c -C "$INSTALLED" --exclude=usr/share . | on n1 tar -x -C / --keep-directory-symlink --no-overwrite-dir || fail "installation"
on n1 sh -c 'systemd-tmpfiles --create holdfast.conf && systemctl daemon-reload && systemctl enable --now clusterd.service' || fail "clusterd"
wait_for 120 "clusterd runs" on n1 sh -c "$UNCONFIGURED"
guests_push n1
cluster_make n1
portal_add $SECOND n1
volume_make
stamper_create web $GUEST || fail "vm create"
ctl n1 vm start web || fail "vm start"

say "the node boots while no portal answers"
# iscsid gives a login up after one try of 15 s, instead of eight.
on n1 sh -c 'iscsiadm -m node -o update -n node.session.initial_login_retry_max -v 1 && sync' || fail "iscsiadm"
lab power-off n1 || fail "power-off"
on san ip -4 address flush dev eth1 || fail "the portals stay"
lab power-on n1 --no-wait || fail "power-on"
wait_for 600 "status names the missing logins" warns "no iSCSI login to .* at $FIRST:3260.* at $SECOND:3260"
is active "$(on n1 systemctl is-active open-iscsi.service)" "open-iscsi.service has not waited until the logins failed"
wait_for 60 "an event reports them" has_event n1 HOST_WARNING n1
mentions $FIRST:3260 "$(ctl n1 why volume vol1)"
throughout "${LATE_S:-30}" "the array stays away for longer than iscsid tries" warns $FIRST

say "the first portal returns, after an iscsiadm was killed with open-iscsi's lock"
wait_for 60 "the lock is free" on n1 ln /run/lock/iscsi/lock /run/lock/iscsi/lock.write
throughout 30 "iscsid gives up its last try" warns $FIRST
on san ip address add $FIRST/24 dev eth1 || fail "the first portal"
wait_for 600 "the VM runs" guest_answers $GUEST
is 1 "$(sessions)" "one session"
is warning "$(finding "iSCSI logins")" "validate misses the second one"

say "the second portal returns, and requires mutual CHAP"
chap_set() { on n1 iscsiadm -m node -p $SECOND -o update -n "node.session.auth.$1" -v "$2" || fail iscsiadm; }
chap_set authmethod CHAP && chap_set username n1 && chap_set password a-wrong-secret
chap_set username_in san && chap_set password_in secret-of-the-san
on san sh -ec 'cd /sys/kernel/config/target/iscsi/*:san/tpgt_2
	for pair in userid=n1 password=secret-of-the-node userid_mutual=san password_mutual=secret-of-the-san; do
		printf %s "${pair#*=}" > "auth/${pair%=*}"
	done
	echo 1 > attrib/authentication' || fail "the target's secrets"
on san ip address add $SECOND/24 dev eth1 || fail "the second portal"
wait_for 300 "status names the wrong secret" warns "$SECOND:3260.*CHAP"
chap_set password secret-of-the-node
wait_for 300 "the warning ends" is_well
is 2 "$(sessions)" "one session for each portal"

say "clusterd's unit has a read-only /sys/kernel"
is ok "$(finding settings)" "all settings are made"
on n1 grep -q '^ShmemHugePages: *[1-9]' /proc/meminfo || fail "the VM has no huge pages"
on n1 sh -c 'echo never > /sys/kernel/mm/transparent_hugepage/shmem_enabled' || fail "shmem_enabled"
is warning "$(finding settings)" "validate sees that huge pages are off"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own tiny
# lab-long: 9 minutes
# docs/guide/connections.md on nodes with systemd, against LIO, Linux's NFS server and Samba; and the support report of both nodes.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/witness.sh"
GUEST=10.77.3.60 SAN=10.77.2.2 ARRAY=iqn.2003-01.org.example:array NAS=/mnt/holdfast/nas
CHAP='planted-chap#1=' MUTUAL=planted-mutual-2 SMB='planted smb,3$'
guests_need
trap '"$LAB" down; rm -rf "$W"' EXIT

guide() { guide_run connections.md "$1" "s/PORTAL\([12]\)/$SAN:326\1/g; s|NFS-SERVER:/EXPORT|$SAN:/|; s|SMB-SERVER/SHARE|$SAN/backup$|; s/ACCOUNT/root/"; }
state() { ctl n1 "$1" list --json | jq -r --arg n "$2" '.objects[] | select(.name == $n) | [.nodes[].state] | join(" ")'; } # state KIND NAME
state_is() { [ "$(state "$1" "$2")" = "$3" ]; }
records() { on "$1" iscsiadm -m node | sort; }
records_are() { [ "$(records "$1")" = "$2" ]; }
array() { on san sh -ec "cd /sys/kernel/config/target; t=iscsi/$ARRAY/tpgt_1; $1" || fail "the array"; }
lun_add() {
	array "truncate -s 32M /run/lun$1; d=core/iblock_1/lun$1; mkdir -p \$d \$t/lun/lun_$1; echo udev_path=\$(losetup -f --show /run/lun$1) > \$d/control
		echo 00000000-0000-0000-0000-0000$1 > \$d/wwn/vpd_unit_serial; echo 1 > \$d/enable; ln -s \$PWD/\$d \$t/lun/lun_$1/lun
		for acl in \$t/acls/*; do mkdir \$acl/lun_$1; ln -s \$PWD/\$t/lun/lun_$1 \$acl/lun_$1/lun; done"
}

"$LAB" down
lab up --nodes 2 --luns 1 --init systemd || fail "up"
for node in n1 n2; do  # every argument that clusterd gives these programs
	on $node sh -ec 'mkdir -p /usr/local/sbin; for name in iscsiadm systemd-run; do
		printf "#!/bin/sh\necho \"\$*\" >> /run/arguments\nexec %s \"\$@\"\n" "$(command -v $name)" > /run/wrapper
		install -m 755 /run/wrapper /usr/local/sbin/$name; done' || fail "the wrappers"
done
units_install n1 n2
on n2 systemctl enable -q clusterd || fail "systemctl enable"
packages_add cifs-utils n1 n2
share_serve
smb_serve $'[backup$]\npath = /var/lib/smb-witness\nread only = no'
printf '%s\n%s\n' "$SMB" "$SMB" | on san smbpasswd -s root || fail smbpasswd
printf '\xef\xbb\xbf%s\r\n' "$CHAP" | on n1 tee /root/chap-secret > /dev/null
echo "$MUTUAL" | on n1 tee /root/mutual > /dev/null
echo "$SMB" | on n1 tee /root/smb-password > /dev/null
cluster_make n1
volume_make
by_hand=$(records n1)
initiator=$(ctl n1 lun initiators --json | jq -r '.initiators.n1[0].name')
array "modprobe loop; mkdir -p \$t/np/$SAN:3261 \$t/np/$SAN:3262; echo 1 > \$t/attrib/authentication
	for acl in \$t/acls/$initiator \$t/acls/${initiator%1}2; do mkdir \$acl; printf shop > \$acl/auth/userid; printf '$CHAP' > \$acl/auth/password; done"
lun_add 1
array "echo 1 > \$t/enable"

say "bad input, and servers that refuse"
bad 1 "portals" iscsi add x --portals 10.77.2.300
bad 1 "password-file" iscsi add x --portals $SAN --user shop
bad 1 "options" share add x --source $SAN:/ --options password=planted-mount
bad 1 "CHAP secret" iscsi add wrong --portals $SAN:3261 --user shop --password-file /root/mutual
bad 1 "refuses the user or the password" share add typo --source "\\\\$SAN\\backup\$" --user root --password-file /root/mutual
bad 1 "not mounted" import list /mnt/holdfast/typo
on n1 touch /mnt/holdfast/typo/file && fail "a file has landed on the node's own disk"
wait_for 60 "status names both" eval 'node_field n1 warning | grep "iSCSI login.*share typo"'
ctl n1 iscsi remove wrong && ctl n1 share remove typo || fail remove
wait_for 60 "the record is gone" records_are n1 "$by_hand"
wait_for 60 "the directory is gone" on n1 test ! -e /mnt/holdfast/typo

guide "Connect an iSCSI array"
guide "Mount a share"
say "a node that joins later"
ctl n2 cluster join "$(cluster_address n1)" --token "$(ctl n1 cluster token)" --address "$(cluster_address n2)" || fail join
for object in "iscsi san" "share nas" "share exports"; do
	# shellcheck disable=SC2086 # two words
	wait_for 180 "both nodes have $object" state_is $object "up up"
done
on n2 touch /mnt/holdfast/exports/by-n2 && on n1 test -e /mnt/holdfast/exports/by-n2 -a -s $NAS/config && on n2 test -s $NAS/config || fail "the shares' files"
mentions 'holdfast_storage_connected{kind="iscsi",name="san"} 1' "$(ctl n2 metrics)"

say "a new and a grown LUN"
lun_add 2
array 'truncate -s 64M /run/lun1; losetup -c $(losetup -n -O NAME -j /run/lun1)'
found=$(guide "Find new and grown LUNs")
echo "$found"
is "2 2" "$(grep -c ' new$' <<< "$found") $(grep -c '64 MiB .*was 32 MiB' <<< "$found")" "both nodes find both"

say "what is in use stays"
guests_push n1 n2
ctl n1 volume add raw --pass-through --lun "$(awk '/ new$/ { print $2; exit }' <<< "$found")" || fail "volume add --pass-through"
bad 1 "volume raw" iscsi remove san --force
bad 1 "backup-target nas" share remove nas
ctl n1 iscsi add old --portals $SAN || fail "a target that was set up by hand"
is 3 "$(records n1 | wc -l)" "no second record for that target"
bad 1 "volume vol1" iscsi remove old

say "mutual CHAP and a bound NIC, for the next boot"
array "for acl in \$t/acls/*; do printf array > \$acl/auth/userid_mutual; printf $MUTUAL > \$acl/auth/password_mutual; done"
ctl n1 iscsi set san --portals $SAN:3261 --interfaces n2=eth2 --mutual-user array --password-file /root/chap-secret --mutual-password-file /root/mutual || fail "iscsi set"
is 2 "$(on n1 iscsiadm -m session | grep -c $ARRAY)" "the session of the dropped portal stays while a volume has its LUN"

say "no secret is an argument, or in a report"
stamper_create web $GUEST && ctl n1 vm start web --to n2 || fail "the VM"
ctl n1 vm create other --memory 64M --kernel /lab-boot/vmlinuz-guest --append 'ro rd.token=planted-5' || fail "vm create"
ctl n1 notify add https://chat.example/planted-6 || fail "notify add"
on n2 systemd-run -q --unit=holdfast-other sh -c 'echo mysql://root:planted-7@db password="planted 8"' || fail "a log line"
say "the report"
ctl n1 report --to /root/report.tar.gz || fail report
say "its contents"
on n1 cat /root/report.tar.gz | tar -xz -C "$W" --one-top-level=report --strip-components=1 || fail "the archive"
for file in validation.txt iscsi.txt network.txt server.txt nodes/n2/{network.txt,server.txt,kernel-log.txt,vm/web.log}; do
	[ -s "$W/report/$file" ] || fail "the report lacks $file"
done
jq -e .vms "$W/report/config.json" > /dev/null && grep -q 'mysql://root:' "$W/report/nodes/n2/journal.txt" || fail "the report's contents"
lacks 'planted[- ][0-9cms]' "the report has no secret" eval "cat \$(find $W/report -type f)"
for node in n1 n2; do
	on $node grep -q share-mount /run/arguments && on $node grep -q op=new /run/arguments || fail "no arguments were recorded"
	lacks 'planted[- ][cms]' "$node has no secret in arguments or logs" on $node sh -c 'cat /run/arguments /var/lib/holdfast/state.db* | tr -d "\\0"; journalctl; clusterctl config export'
done
prints_nothing "n2 keeps no report" on n2 ls /run/holdfast/reports
ctl n1 vm stop web --force || fail "vm stop"

say "a boot while the NAS refuses"
on san exportfs -ua || fail exportfs
ctl n1 node pause n2 --drain || fail drain
on n2 sync
lab power-off n2 && lab power-on n2 || fail "the reboot"
wait_for 300 "n2 has its session again" state_is iscsi san "up up"
is 1 "$(on n2 iscsiadm -m session | grep -c $ARRAY)" "the former sessions have not returned"
mentions "holdfast-eth2" "$(on n2 iscsiadm -m session -P 1)"
wait_for 120 "n2 reports the share" eval 'node_field n2 warning | grep "share nas: not mounted"'
on n2 test -e $NAS/SHARE-NOT-MOUNTED || fail "the directory looks empty"
on san exportfs -ra || fail exportfs
wait_for 180 "the share is back" state_is share nas "up up"

say "the removal"
ctl n1 volume remove raw && ctl n1 iscsi remove san && ctl n1 backup-target remove nas --force && ctl n1 share remove nas || fail remove
for node in n1 n2; do
	wait_for 120 "$node has only its own record" records_are $node "$by_hand"
	wait_for 60 "$node has no directory" on $node test ! -e $NAS
done
on san test -s /var/lib/witness/config || fail "the repository is gone"
say ok

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 29 minutes
# A database server's week: import, checkpoint, live migration, backup, SAN outage, drain, power cut, restore.
# The guest is Debian with systemd, ext4 and PostgreSQL under pgbench; its data disk is a dynamic VHDX. A client outside the cluster
# records every acknowledged commit. None may be missing, and pg_amcheck and e2fsck must be clean, in the VM and in its restored backup.
# WEEK_OUTAGE_S sets the length of the SAN outage (default 90).
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.90 VOLUME_DIR=/clusterstorage/vol1
NETNS=$(lab netns) writer='' admin=n1
cluster_with_volume n1 n2 n3

diagnose() {
	local node
	tail -n 5 "$W/errors"
	for node in n1 n2 n3; do
		echo "--- $node"
		timeout 60 "$LAB" exec "$node" -- sh -c 'tail -n 25 /var/log/clusterd.log /run/holdfast/vm/*/serial.log /run/holdfast/vm/*/vmm.log'
	done
	timeout 60 "$LAB" exec "$admin" -- sh -c 'clusterctl status; clusterctl events | tail -n 40'
}
finish() {
	local status=$?
	[ -z "$writer" ] || kill "$writer"
	[ $status = 0 ] || diagnose
	rm -rf "$W"
}
trap finish EXIT

ledger() { ip netns exec "$NETNS" "$LAB_DIR/guest/ledger" $GUEST "$@"; }
must() { ctl "$admin" "$@" || fail "clusterctl $*"; }
# guest_run COMMAND: prints the output of a shell command that runs as user postgres; fails if the command does
guest_run() { ledger sql "CREATE TEMP TABLE output (line text); COPY output FROM PROGRAM '$1'; SELECT line FROM output"; }
database_up() { ledger sql 'SELECT 1' > /dev/null 2>&1; }
boot_id() { guest_run 'cat /proc/sys/kernel/random/boot_id'; }
serials() { guest_run 'cat /sys/block/vda/serial; echo; cat /sys/block/vdb/serial; echo' | xargs; }
node_keys() { ctl "$admin" node list --json | jq -c '[.nodes[] | [.name, .state, .pr_key]]'; }
acknowledged_over() { [ "$(wc -l < "$W/acknowledged")" -gt "$1" ]; }
commits_continue() { wait_for 900 "commits continue" acknowledged_over $(($(wc -l < "$W/acknowledged") + 5)); }

undisturbed() {  # undisturbed STEP: the guest has not rebooted and has had no disk error
	commits_continue
	is "$boot" "$(boot_id)" "the boot id after $1"
	is 0 "$(guest_run 'dmesg > /tmp/dmesg && { grep -cE "I/O error|EXT4-fs error" /tmp/dmesg || true; }')" "disk errors after $1"
}

database_check() {  # database_check FILE: the commits that must be there
	cp "$1" "$W/expected"
	ledger check "$W/expected" || fail "committed transactions are missing"
	is t "$(ledger sql 'SELECT count(*) > 0 AND sum(delta) = ALL (
		SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(tbalance) FROM pgbench_tellers
		UNION SELECT sum(bbalance) FROM pgbench_branches) FROM pgbench_history')" "pgbench's balances agree"
	guest_run '/usr/lib/postgresql/15/bin/pg_amcheck --heapallindexed postgres >&2' || fail "pg_amcheck"
	say "ok: pg_amcheck is clean"
}

filesystems_check() {  # filesystems_check VM: it is shut down, then e2fsck reads both disks on the volume's owner
	local owner path format offset n=0
	must vm stop "$1" --timeout 900
	owner=$(owner_of vol1 "$admin")
	for path in $(ctl "$admin" vm show "$1" --json | jq -r '.vm.disks[].path'); do
		path=$VOLUME_DIR/$path format=${path##*.} offset=0
		if [ "$format" = vhdx ]; then
			on "$owner" qemu-img convert -f vhdx -O raw "$path" /run/check.img || fail "qemu-img cannot read $path"
			path=/run/check.img
		fi
		# The first disk's root file system is its second partition.
		[ $((n += 1)) != 1 ] || offset=$((512 * $(on "$owner" od -An -tu4 -j470 -N4 "$path")))
		on "$owner" e2fsck -fn "$path?offset=$offset" || fail "e2fsck of disk $n of $1"
	done
	is 2 $n "file systems of $1 that e2fsck finds clean"
}

: > "$W/acknowledged"
: > "$W/errors"
disks=$("$LAB_DIR/guest/mkpostgres") || fail mkpostgres
# The nodes see this directory as /lab/disks.
cp -r "$disks" "${LAB_CACHE:-$LAB_DIR/../../build/lab}/run/${LAB_NAME:-holdfast}/share/disks" || fail "copy of the disks"

say "import: the system disk by vm import, the data disk as a copied dynamic VHDX"
must vm import /lab/disks/system.vhdx --volume vol1 --name db --memory 224M --disk-bus virtio --net vmbr0,model=virtio --timeout 900
on "$(owner_of vol1)" dd if=/lab/disks/data.vhdx of=$VOLUME_DIR/data.vhdx bs=4M conv=fsync status=none || fail "copy of data.vhdx"
must vm disk add db vol1/data.vhdx
must vm start db --to n1 --timeout 900
wait_for 1200 "PostgreSQL accepts connections" database_up
ip netns exec "$NETNS" "$LAB_DIR/guest/ledger" $GUEST write "$W/acknowledged" 2> "$W/errors" &
writer=$!
boot=$(boot_id)
[ -n "$boot" ] || fail "no boot id"
disk_serials=$(ctl n1 vm show db --json | jq -r '.vm.disks[].serial' | xargs)
is "$disk_serials" "$(serials)" "the disks' serial numbers"
ledger sql "CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 4000); CHECKPOINT" || fail "bulk load"
[ "$(on n1 stat -c %s $VOLUME_DIR/data.vhdx)" -gt "$(stat -c %s "$disks/data.vhdx")" ] || fail "data.vhdx has not grown"
undisturbed "the VHDX has grown"

say "checkpoint"
must vm checkpoint create db monday --timeout 900
undisturbed "the checkpoint"

say "live migration"
must vm migrate db --to n2 --live --timeout 900
undisturbed "the migration"

say "backup, then the checkpoint is deleted"
cp "$W/acknowledged" "$W/before-backup"
backup=$(ctl n2 vm backup db /root/backups --json | jq -er .file) || fail "vm backup"
must vm checkpoint delete db monday --timeout 900
undisturbed "the backup and the merge"

say "SAN outage"
keys=$(node_keys)
lab pause san || fail "pause"
sleep "${WEEK_OUTAGE_S:-90}"
lab unpause san || fail "unpause"
undisturbed "the SAN outage"
is "$keys" "$(node_keys)" "no node was fenced"

say "drain"
must node pause n2 --drain --timeout 900
host=$(vm_place db n1)
[[ $host == n[13] ]] || fail "after the drain the VM is $(vm_at db)"
undisturbed "the drain"
must node resume n2

say "power cut of $host"
admin=n2
lab power-off "$host" || fail "power-off"
restarted() { [[ $(vm_place db n2) == n[123] && $(vm_place db n2) != "$host" ]]; }
wait_for 900 "the VM runs on another node" restarted
wait_for 1200 "PostgreSQL has recovered" database_up
commits_continue
[ "$(boot_id)" != "$boot" ] || fail "the guest has the same boot id after a power cut"
is "$disk_serials" "$(serials)" "the disks' serial numbers"
kill "$writer"
writer=''
database_check "$W/acknowledged"
filesystems_check db

say "restore"
must vm import "$backup" --volume vol1 --name restored --net vmbr0 --timeout 900
must vm start restored --timeout 900
ip netns exec "$NETNS" ip neigh flush to $GUEST
wait_for 1200 "the restored PostgreSQL has recovered" database_up
database_check "$W/before-backup"
filesystems_check restored
say ok

# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# Starts the guest of guest/mkpostgres as VM db on n1, and a client that records its commits. After cluster.sh.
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

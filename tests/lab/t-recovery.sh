#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2
# lab-long: 15 minutes
# lab-parts: stamps postgres=29 devices share repository
# The commands of docs/guide/disaster-recovery.md, on two sites with a round trip of 50 ms.
#   stamps    the whole page; stampcheck across two disks on every point; one TCP connection through planned failovers
#   postgres  PostgreSQL under pgbench starts clean from every point
#   devices   application-consistent points and backups; UEFI variables and TPM state
#   share     backups on NFS through a restart of the server, restored by the other site
#   repository  the same with a repository, which restic checks; the other site has the sheet and a read-only mount
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/witness.sh"
GUEST=10.77.3.90 NETNS=$(lab netns) client=''
stampcheck_need
guests_need

finish() {
	[ $? = 0 ] || for node in n1 n2; do
		timeout 30 "$LAB" exec $node -- sh -c 'clusterctl replica status; clusterctl events | tail -n 20; tail /var/log/clusterd.log'
	done
	[ -z "$client" ] || kill "$client" 2> /dev/null
	rm -rf "$W"
}
trap finish EXIT

must() { ctl "$@" --timeout 900 || fail "clusterctl on $*"; }
field() { ctl "$1" replica status --json | jq -r "$2"; }
state_is() { [ "$(field "$1" '.replicas[0].state')" = "$2" ]; }
arrived() { [ "$(field "$1" ".replicas[0].point_ms > $2")" = true ]; }
replicated() { wait_for 900 "a new cut of $1 has arrived" arrived "$1" "$(on "$1" date +%s%3N)"; }
points() { ctl n2 replica points db --json | jq -r '.points[].id'; }
points_are() { test "$(points | wc -l)" "$@"; }
more_than() { [ "$(wc -l < "$W/acks")" -gt "$1" ]; }
goes_on() { wait_for 600 "the client gets more acknowledgements" more_than $(($(wc -l < "$W/acks") + 10)); }

runbook_prepare() {
	local n
	for n in 1 2; do
		[[ $line != *ADDRESS$n* ]] || line=${line//ADDRESS$n/$(cluster_address n$n)}
		[[ $line != *FINGERPRINT$n* ]] || line=${line//FINGERPRINT$n/$(field n$n .fingerprint)}
	done
	[[ $line != *'volume add'* ]] || wait_for 120 "n2 is up" all_up 1 n2
}
runbook() { guide_run disaster-recovery.md "$1" 's/--size 2T/--size 1G/' runbook_prepare; }  # runbook HEADING

site_loss() {
	goes_on
	cp "$W/acks" "$W/safe"
	replicated n1
	lab power-off n1 || fail "power-off"
	wait_for 120 "the link is down" state_is n2 error
}

# The stamps go to two disks in turn, so a gap shows disks of different moments.
writer_start() {
	STAMPER_APPEND='console=ttyS0 quiet hf.size_mib=16 hf.ram_mib=4 hf.interval_ms=100 hf.odd_disk=/dev/vdb' \
		stamper_create db $GUEST --disk vol1/odd.vhdx,size=16M,thin "$@"
	must n1 vm start db
	ip netns exec "$NETNS" python3 "$LAB_DIR/scenarios/story/follow_client.py" $GUEST "$W/acks" &
	client=$!
	goes_on
}

stamps_check() {  # stamps_check NODE FILES [OPTION...]
	on "$1" sh -ec "for file in $2; do hfimg convert \$file /run/disk.raw --to raw >&2; cat /run/disk.raw; rm /run/disk.raw; done" > "$W/disks" ||
		fail "cannot read $2"
	python3 -c 'import sys
a, b = (int.from_bytes(sys.stdin.buffer.read(16 << 20)) for _ in "ab")
assert a and b and not a & b
sys.stdout.buffer.write((a | b).to_bytes(16 << 20))' < "$W/disks" > "$W/disk" || fail "$2 are not two disks with stamps"
	"$STAMPCHECK" "$W/disk" "${@:3}" || fail "the stamps of $2"
}

stamps() {
	local point
	guests_push n1 n2
	must n1 replica pair dr --boot-directory "$H"
	must n2 replica pair main --boot-directory "$H"
	on n1 sh -c 'head -c 700K /dev/urandom > /clusterstorage/vol1/tools.iso' || fail "the ISO"
	writer_start --cdrom vol1/tools.iso
	runbook "Replicate a VM"
	replicated n1
	runbook "Test a failover"
	runbook "Planned failover"
	goes_on
	is 0 "$(grep -cE 'lost:|another boot' "$W/acks")" "TCP connections that the client has lost"
	wait_for 300 "five points and the newest cut" points_are -ge 6
	on n2 date -s '+20 minutes' || fail "date"
	wait_for 300 "the old points are thinned" points_are -le 5
	site_loss
	for point in $(points); do
		must n2 replica test db --point "$point"
		must n2 vm stop db-test --force
		stamps_check n2 '/clusterstorage/local/replicas/*/test/*.avhdx'
		must n2 replica test db --stop
	done
	runbook "The primary site is lost"
	lab power-on n1 || fail "power-on"
	wait_for 300 "n1 learns of the failover" state_is n1 superseded
	runbook "The primary site returns"
	must n1 vm stop db --force
	must n1 vm checkpoint delete db "$(ctl n1 vm checkpoint list db --json | jq -r '.checkpoints[0].name')"
	stamps_check n1 '/clusterstorage/vol1/db.img /clusterstorage/vol1/odd.vhdx' --acks "$W/safe"
}

ledger() { ip netns exec "$NETNS" "$LAB_DIR/guest/ledger" $GUEST "$@"; }
database_up() { ledger sql 'SELECT 1' > /dev/null 2>&1; }
database_check() {
	wait_for 1200 "PostgreSQL has recovered from point $1" database_up
	is t "$(ledger sql 'SELECT sum(delta) = ALL (SELECT sum(abalance) FROM pgbench_accounts
		UNION SELECT sum(bbalance) FROM pgbench_branches) FROM pgbench_history')" "pgbench's balances agree"
	ledger sql "COPY (SELECT WHERE false) TO PROGRAM '/usr/lib/postgresql/15/bin/pg_amcheck postgres'" || fail "pg_amcheck"
}

postgres() {
	local disks point
	disks=$("$LAB_DIR/guest/mkpostgres") || fail mkpostgres
	cp -r "$disks" "${LAB_CACHE:-$BUILD_DIR/lab}/run/${LAB_NAME:-holdfast}/share/disks" || fail "copy of the disks"
	must n1 vm import /lab/disks/system.vhdx --volume vol1 --name db --memory 224M --disk-bus virtio --net vmbr0,model=virtio
	on n1 dd if=/lab/disks/data.vhdx of=/clusterstorage/vol1/data.vhdx bs=4M conv=fsync status=none || fail "copy of data.vhdx"
	must n1 vm disk add db vol1/data.vhdx
	must n1 vm start db
	wait_for 1200 "PostgreSQL accepts connections" database_up
	ip netns exec "$NETNS" "$LAB_DIR/guest/ledger" $GUEST write "$W/acks" 2> /dev/null &
	client=$!
	runbook "Replicate a VM"
	replicated n1
	site_loss
	kill "$client"
	for point in $(points | grep -v latest); do
		must n2 replica test db --point "$point" --network vmbr0
		database_check "$point"
		must n2 replica test db --stop
	done
	runbook "The primary site is lost"
	database_check latest
	ledger check "$W/safe" || fail "replicated commits are missing"
}

frozen_point() { ctl n2 replica points db | grep -q application; }
nvram() {  # nvram NODE VM
	on "$1" md5sum "/clusterstorage/$(ctl "$1" vm show "$2" --json | jq -r '.vm.disks[] | select(.nvram) | .volume + "/" + .path')" | cut -c-32
}

devices() {
	local sum
	"$LAB_DIR/guest/mkguest" --root "${LAB_CACHE:-$BUILD_DIR/lab}/root" --stamper "$STAMPER" --out "$W" --agent yes || fail mkguest
	guests_push n1
	push n1 "$W/vmlinuz" "$H/vmlinuz" || fail "the kernel with the agent's drivers"
	STAMPER_APPEND='console=ttyS0 quiet hf.idle=1 hf.write=1' stamper_create db $GUEST --guest-agent on --memory 256M
	on n1 mke2fs -q -t ext4 -E nodiscard /clusterstorage/vol1/db.img || fail "mke2fs"
	must n1 vm start db
	must n1 replica enable db --freeze-every 10s
	wait_for 600 "an application-consistent point" frozen_point
	must n1 replica disable db
	must n1 backup-target add here --location /srv
	must n1 backup-job create all --target here --vms '*' --schedule manual
	ctl n1 backup-job run all db | grep 'consistency: application' || fail "an application-consistent backup"
	on n1 mkdir /srv/repository || fail "mkdir"
	must n1 backup-target add vault --location repo:/srv/repository
	must n1 backup-job create vault --target vault --vms '*' --schedule manual
	ctl n1 backup-job run vault db | grep 'consistency: application' || fail "an application-consistent snapshot"
	must n1 vm stop db --force

	uefi_ready n1 n2
	must n1 vm create u --memory 128M --os linux --firmware uefi --tpm on --disk vol1/u.img,size=4M
	must n1 vm start u
	must n1 replica enable u
	replicated n1
	must n2 replica test u
	must n2 replica test u --stop
	must n1 replica failover u
	must n2 vm stop u --force
	sum=$(nvram n2 u)
	[ -n "$sum" ] || fail "VM u has no NVRAM"
	must n2 replica failover u
	is "$sum" "$(nvram n1 u)" "the NVRAM after a failover"
	must n1 backup-job run all u
	must n1 vm restore u --target here --replace
	is "$sum" "$(nvram n1 u)" "the NVRAM after a restore"
	must n1 backup-job run vault u
	must n1 vm restore u --target vault --replace
	is "$sum" "$(nvram n1 u)" "the NVRAM after a restore from a repository"
	must n1 vm start u

	lab power-off n2 || fail "power-off"
	lab power-on n2 || fail "power-on"
	on n2 sh -c "modprobe loop && mount -m $disk /srv/replicas" || fail "mount"
	replicated n1
}

share_ready() {
	local node
	guests_push n1 n2
	share_serve
	on san sh -c 'sed -i s/no_root_squash/root_squash/ /etc/exports && exportfs -ra' || fail "exportfs"
	for node in n1 n2; do
		wait_for 60 "$node has the share" share_mount $node
	done
}

share_back_up() {
	local task
	writer_start
	must n1 backup-job create all --target nas --vms '*' --schedule manual --keep-last 2
	must n1 backup-job run all
	on san rpc.nfsd 0 || fail "nfsd does not stop"
	task=$(ctl n1 backup-job run all db --no-wait --json | jq .job)
	goes_on
	on san rpc.nfsd -N 3 4 || fail "nfsd does not start"
	must n1 task wait "$task"
	cp "$W/acks" "$W/safe"
	must n1 backup-job run all
	on n1 umount $SHARE || fail "umount"
	ctl n1 backup-job run all 2>&1 | grep 'is the share mounted' || fail "a backup without its share"
}

share_restore() {
	is 2 "$(ctl n2 backup-target show nas db --json | jq '.points | length')" "backups that are kept"
	must n2 backup-target verify nas db
	must n2 vm restore db --target nas --allow "$H"
	stamps_check n2 '/clusterstorage/local/restored/*/*.vhdx' --acks "$W/safe"
}

share() {
	refused_as "EBUSY WRONG_STATE:*local" n2 cluster token
	share_ready
	must n1 backup-target add nas --location $SHARE
	must n2 backup-target add nas --location $SHARE
	share_back_up
	share_restore
}

repository() {
	local key
	share_ready
	key=$(ctl n1 backup-target add nas --location "repo:$SHARE" --json | jq -er .key) || fail "a new repository"
	share_back_up
	on n2 sh -c "mount -o remount,ro $SHARE && echo $key > /run/sheet" || fail "a read-only share"
	on n2 restic -r $SHARE -p /run/sheet --no-lock --no-cache check --read-data || fail "restic check"
	must n2 backup-target add nas --location "repo:$SHARE" --sheet-file /run/sheet
	share_restore
}

: > "$W/acks"
deploy_build n1 n2
cluster_make n1
volume_make
disk=$(lab status --json | jq -r '.luns[1].device')  # stands for n2's own disk
on n2 sh -c "modprobe loop && mkfs.ext4 -qF -E nodiscard $disk && mount -m $disk /srv/replicas && date -s '-5 hours' &&
	tc qdisc replace dev \$(ip -o route get $(cluster_address n1) | cut -d' ' -f3) root netem delay 50ms" || fail "the replica site"
runbook "Prepare the replica site"
runbook "Pair the sites"
"$(parts)"
say ok

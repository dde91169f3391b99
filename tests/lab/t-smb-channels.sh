#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 tiny
# lab-long: 8 minutes
# An SMB volume with two channels to Samba. A write that a lost channel delivers late must not overwrite newer data, and a node with a cut
# channel must keep its VM until it has released the share. A server without multichannel serves the same mount by one channel.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"
. "$LAB_DIR/witness.sh"
GUEST=10.77.3.61 FIRST=10.77.2.2 SECOND=10.77.2.3 VOLUME=smb DIR=/mnt/smb/v
stampcheck_need
guests_need
deploy_build n1 n2
guests_push n1 n2
cluster_make n1 n2
follower=''
trap '[ -z "$follower" ] || kill "$follower"; rm -rf "$W"' EXIT

smb_mount() {
	on "$1" sh -c "modprobe loop && mkdir -p /mnt/smb && mount -i -t cifs //$FIRST/witness /mnt/smb \
		-o ip=$FIRST,username=root,password=witness,echo_interval=10,hard,cache=none,nolease,multichannel,max_channels=2" || fail mount
}
channels_are() {  # channels_are NODE 'ADDRESS...', as n1 reports them
	[ "$(ctl n1 volume state --json | jq -r --arg n "$1" '.nodes[] | select(.node == $n) | .volumes[0].smb_channels.addresses | sort | join(" ")')" = "$2" ]
}
registered() { ctl n1 volume list --json | jq -e ".volumes[0].registered | length == 2" > /dev/null; }
drop() {  # drop MATCH: the storage switch drops these packets
	ip netns exec "$(lab netns)" nft "add table bridge cut; add chain bridge cut through { type filter hook forward priority 0; };
		add rule bridge cut through $1 drop" || fail nft
}
sockets() { on "$1" ss -Htn "${@:2}"; }
smbd_restart() { on san sh -ec "$1"'; kill $(cat /run/samba/smbd.pid); while pidof smbd > /dev/null; do sleep 1; done; smbd < /dev/null > /dev/null 2>&1' || fail smbd; }

on san sh -c "ip addr add $SECOND/24 dev eth1" || fail "the second address"
smb_serve "interfaces = \"$FIRST/24;if_index=1,speed=1000000000\" \"$SECOND/24;if_index=2,speed=1000000000\""
smb_mount n1
smb_mount n2
if [[ $(on n1 uname -r) != 6.1.* ]]; then
	refused_as "EMEDIUMTYPE max_channels=1" n1 volume add $VOLUME --share $DIR --size 1G
	exit
fi

say "a write arrives after its channel was given up, and after newer data"
port=$(sockets n2 state established dst $SECOND:445 | awk '{ sub(/.*:/, "", $3); print $3 }')
# Of several writes in a row, one takes each channel. All go through one open file, as those of a loop device do.
# shellcheck disable=SC2016
on n2 perl -e 'sub after { sleep 1 until -e $_[0] }
	open(my $file, "+>", "/mnt/smb/late") or die; after("/run/cut");
	for my $text ("old\n", "new\n") { sysseek($file, 0, 0); syswrite($file, $text) or die for 1 .. 4 }
	system("touch /run/written"); after("/run/delivered")' &
writer=$!
wait_for 60 "the file is open" on san test -e /var/lib/smb-witness/late
drop "ip daddr $SECOND tcp sport $port"
on n2 touch /run/cut
wait_for 120 "the writes complete" on n2 test -e /run/written
is "new new new new" "$(on san cat /var/lib/smb-witness/late | xargs)" "the file"
queued=$(sockets n2 sport = ":$port" | awk '{ print $3 }')
[ "${queued:-0}" -gt 100 ] || fail "the abandoned connection holds no write"
cluster_heal
is_gone() { [ "$(sockets san dport = ":$port" | wc -l)" = 0 ]; }
wait_for 120 "the server has read the abandoned connection to its end" is_gone
is "new new new new" "$(on san cat /var/lib/smb-witness/late | xargs)" "the file after the late write"
on n2 touch /run/delivered
wait $writer || fail "the writer"

say "a volume"
ctl n1 volume add $VOLUME --share $DIR --size 1G --timeout 600 || fail "volume add"
wait_for 200 "both nodes have the volume" registered
volume_active $VOLUME n1 || ctl n1 volume move $VOLUME n1 || fail "volume move"
wait_for 120 "n2 has two channels" channels_are n2 "$FIRST $SECOND"
mentions "n2: 2 of at most 2 SMB channels" "$(ctl n1 volume state)"
mentions 'holdfast_volume_smb_channels{*volume="smb"} 2' "$(ctl n2 metrics)"
stamper_create w $GUEST --timeout 600
ctl n1 vm start w --to n2 --timeout 600 || fail "vm start"
wait_for 300 "the guest writes" guest_writes $GUEST
touch "$W/acks"
ip netns exec "$(lab netns)" python3 "$LAB_DIR/scenarios/story/follow_client.py" $GUEST "$W/acks" &
follower=$!
sent() { sockets n2 -i state established dst "$1:445" | grep -o 'bytes_acked:[0-9]*' | cut -d: -f2; }
carries() { [ "$(sent "$1")" -gt $(($2 + 200000)) ]; }
for address in $FIRST $SECOND; do wait_for 200 "the channel to $address carries writes" carries "$address" "$(sent "$address")"; done

say "one channel of the VM's node is cut under load"
drop "iifname n2-storage ip daddr $SECOND"
wait_for 120 "the loss shows" channels_are n2 "$FIRST"
# Linux stops using the channel after a while. Until then, the node's checks or the guest's writes take it.
stalls() { has_event n1 FENCE_SHARE_WAITS || has_event n1 VM_STORAGE_PAUSED; }
wait_for 300 "n2 is evicted and the fence waits for a proof, or the VM is paused" stalls
# losetup would wait for the share.
not_taken_over() { [ "$(vm_place w n1)" != n1 ] && on n2 sh -c 'ls -d /sys/block/loop*/loop' > /dev/null; }
throughout 15 "n2 still has writes in flight, so the VM starts nowhere else" not_taken_over
cluster_heal
wait_for 400 "the guest writes again" guest_writes $GUEST
wait_for 400 "both nodes are up" all_up 2 n1
! has_event n1 FENCE_SHARE_WAITS || has_event n1 FENCE_SHARE_DONE || fail "n2 is back, and has not released the share"
wait_for 200 "both nodes have the volume" registered
wait_for 120 "n2 has two channels again" channels_are n2 "$FIRST $SECOND"
wait_for 120 "the client has more acknowledgements" more_than "$(acks)"
kill "$follower"
follower=''
ctl n1 vm stop w --force --timeout 300 && ctl n1 vm delete w --keep-disks --timeout 300 || fail "vm delete"
ctl n1 volume remove $VOLUME --timeout 300 || fail "volume remove"

say "a server without multichannel"
on n1 umount /mnt/smb && on n2 umount /mnt/smb || fail umount
smbd_restart "sed -i 's/^interfaces.*/server multi channel support = no/' /etc/samba/smb.conf"
wait_for 60 "smbd listens" on san sh -c 'ss -Htln sport = :445 | grep -q .'
smb_mount n1
smb_mount n2
ctl n1 volume add $VOLUME --share $DIR --import --timeout 600 || fail import
wait_for 200 "n1 has one channel" channels_are n1 "$FIRST"
push n1 "$STAMPCHECK" /root/stampcheck
push n1 "$W/acks" /root/acks
on n1 /root/stampcheck /clusterstorage/$VOLUME/w.img --acks /root/acks || fail "an acknowledged write is lost"

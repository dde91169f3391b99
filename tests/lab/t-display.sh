#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 8 minutes
# A VM's display, seen from another node: what the BIOS and GRUB write there, a key that is typed in a VNC viewer, a live move, a new vmm, and who may not look.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

[ -e /usr/lib/grub/i386-pc/boot.img ] || skip "no GRUB for a BIOS here: package grub-pc-bin"
[ -e /usr/share/OVMF/OVMF_CODE_4M.fd ] || skip "no OVMF here: package ovmf"
GUEST=10.77.3.75
cluster_with_volume n1 n2 n3
"$LAB_DIR/guest/mkdisk" --prompt "$W/menu.img" || fail mkdisk
push n1 "$W/menu.img" /clusterstorage/vol1/menu.img && push n2 "$LAB_DIR/vmm/viewer" /root/viewer || fail push

shows() { ctl n2 vm screenshot menu - 2> /dev/null | grep -q "$1"; }
size() { ctl n2 vm screenshot "$1" /root/a.png && on n2 od -An -tx1 -j16 -N8 /root/a.png | tr -d ' \n'; }

say "text"
ctl n1 vm create menu --memory 64M --disk vol1/menu.img --display --possible n1,n3 || fail "vm create"
ctl n1 vm start menu --to n1 --timeout 300 || fail "vm start"
wait_for 240 "GRUB's prompt is on the display" shows "grub>"
is 0000028000000190 "$(size menu)" "a picture of 640 by 400"

say "a viewer on another node types"
on n2 sh -c 'clusterctl vm display menu > /root/port 2>&1 & echo $! > /root/pid'
port() { on n2 grep -q '127.0.0.1:59' /root/port; }
wait_for 60 "it says where" port
on n2 sh -c '/root/viewer "$(grep -o "127.0.0.1:[0-9]*" /root/port)" type="echo typed" key=0xff0d point=10,10' > "$W/viewer" || fail "viewer: $(cat "$W/viewer")"
grep -q '^first picture: 10[0-9]*$' "$W/viewer" || fail "viewer: $(cat "$W/viewer")"
wait_for 60 "GRUB did it" shows "^typed"
[ "$(sed -n 's/^then: \([0-9]*\) .*/\1/p' "$W/viewer")" -lt 1024000 ] || fail "all of the screen was sent again: $(cat "$W/viewer")"
on n2 sh -c 'cp /root/viewer /tmp/viewer && chmod 755 /tmp/viewer && ! setpriv --reuid 65534 --clear-groups /tmp/viewer "$(grep -o "127.0.0.1:[0-9]*" /root/port)"' ||
	fail "another user can look"

say "it moves with what is on it"
ctl n1 vm migrate menu --to n3 --live --timeout 300 || fail "vm migrate"
wait_for 60 "the same text is there" shows "^typed"
on n2 sh -c '/root/viewer "$(grep -o "127.0.0.1:[0-9]*" /root/port)" type="echo moved" key=0xff0d' > /dev/null || fail "the viewer does not come again"
wait_for 60 "keys arrive" shows "^moved"

say "its vmm is replaced"
ctl n1 vm update menu --timeout 300 || fail "vm update"
wait_for 60 "the same text is there" shows "^moved"
on n2 sh -c '/root/viewer "$(grep -o "127.0.0.1:[0-9]*" /root/port)" type="echo updated" key=0xff0d' > /dev/null || fail "the viewer does not come again"
wait_for 60 "keys arrive" shows "^updated"
on n2 sh -c 'kill "$(cat /root/pid)"'
ctl n1 --timeout 120 vm stop menu --force || fail "vm stop"

say "the same with UEFI"
uefi_ready n1
"$LAB_DIR/guest/mkdisk" --uefi "$W/vmlinuz" "$W/initrd" "console=ttyS0 quiet hf.ip=$GUEST/24 hf.disk=/dev/vdb hf.size_mib=16 hf.ram_mib=4 hf.interval_ms=200" "$W/u.img" &&
	push n1 "$W/u.img" /clusterstorage/vol1/u.img || fail mkdisk
ctl n1 vm create u --memory 256M --firmware uefi --display --disk vol1/u.img --disk vol1/u2.img,size=16M --net vmbr0 &&
	ctl n1 vm start u --to n1 --timeout 300 || fail "VM u"
wait_for 600 "its guest writes" guest_writes $GUEST
before=$(size u) boot=$(guest_says $GUEST stamp | cut -d ' ' -f 4)
ctl n1 vm update u --timeout 300 || fail "vm update"
wait_for 120 "and goes on" guest_writes $GUEST
is "$boot" "$(guest_says $GUEST stamp | cut -d ' ' -f 4)" "in the same boot"
is "$before" "$(size u)" "with a picture of the same size"
ctl n1 --timeout 120 vm stop u --force || fail "vm stop"

say "a VM without one"
text=$(ctl n1 vm screenshot menu - 2>&1)
is 1 $? "one that is stopped has none ($text)"
say "ok"

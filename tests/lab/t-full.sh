#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 namespaces
# lab-long: 1 minute
# The disk of a node with its own state fills up: all nodes are told, twice; the power goes and comes, and the
# node starts with the full disk and says why; room is made, and it takes part by itself, and is not punished.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"

V=/var/lib/holdfast

cluster_with_volume n1 n2 n3
wait_for 60 "n3 has its reserve" on n3 test -s $V/reserve

space() { ctl n1 node list --json | jq -r '.nodes[] | select(.name == "n3") | .space // ""'; }
warns() { ctl "$@" | grep -e "node n3: $(reason SPACE_LOW)" -e "node n3: $(reason SPACE_NONE)"; }
says() { space | grep -q "$1"; }
quiet() { [ -z "$(space)" ]; }
# Leaves $1 MiB that root's programs can use; 0: not a block.
fill() {
	on n3 python3 - "$1" << 'END'
import os, sys
leave = int(sys.argv[1]) << 20
f = os.open("/var/lib/filler", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
for step in 64 << 20, 1 << 20, 64 << 10, 4 << 10:
    while True:
        s = os.statvfs("/var/lib")
        if leave and s.f_bfree * s.f_frsize - step < leave:
            break
        try:
            os.posix_fallocate(f, os.fstat(f).st_size, step)
        except OSError:
            break
os.fsync(f)
s = os.statvfs("/var/lib")
print("left:", s.f_bfree * s.f_frsize >> 10, "KiB")
END
}

say "nearly full"
fill 24
wait_for 60 "n1 is told" says "$(reason SPACE_LOW)"
wait_for 30 "n2 is told" warns n2 status
why_has n1 node n3 SPACE_LOW || fail "why node n3"
on n3 rm /var/lib/filler
wait_for 60 "it is taken back" quiet
has_event n1 SPACE_BACK n3 || fail "no event of the room"

say "full: the first write that fails costs the reserve, and the cluster goes on"
fill 0
write_all() { for _ in 1 2 3 4 5; do ctl n1 vm create "x$RANDOM" --kernel /lab-boot/vmlinuz-guest --memory 64M > /dev/null; done; says "$(reason SPACE_NONE)"; }
wait_for 120 "n1 is told" write_all
is up "$(node_state n1 n3)" "n3 takes part all the same"
on n3 test ! -e $V/reserve || fail "the reserve is there still"

say "all of it, and the power goes"
fill 0
lab power-off n3 || fail "power-off"
wait_for 240 "n3 is down" is_state n1 n3 down
warns n1 node list || fail "nothing says why n3 may be in trouble"
lab power-on n3 || fail "power-on"
starts() { ctl n3 status --json | grep -e '"no-room"' -e "$(reason SPACE_NONE)"; }
wait_for 300 "n3 starts, and says why" starts
on n3 sh -c 'pidof clusterd' > /dev/null || fail "clusterd ended"
votes() { [ "$(ctl n1 status --json | jq -r '.votes.total')" = 3 ]; }
wait_for 240 "its vote is there: corosync runs" votes

say "room is made"
on n3 rm -f /var/lib/filler || fail "rm"
wait_for 240 "n3 is up by itself" is_state n1 n3 up
wait_for 60 "the warning is gone" quiet
wait_for 60 "n3 has a reserve again" on n3 test -s $V/reserve
say "events, as n1 has them:"
events_of n1 'SPACE_LOW|SPACE_NONE|SPACE_BACK' | jq -r '.[].text'

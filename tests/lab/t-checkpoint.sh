#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=1 namespaces
# lab-long: 2 minutes
# A VM has checkpoints: it runs and moves on them, goes back to one, and has the disk that it had when they are deleted.
# It wakes from one with memory, and loses no write while they are merged under it.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
stampcheck_need
cluster_with_volume n1 n2
V=/clusterstorage/vol1

sum() { on n2 sha256sum "$V/$1" | cut -d " " -f 1; }
files() { on n1 ls "$V" | xargs; }
one_file() { [ "$(files)" = web.img ]; }
writes() { on "$1" sh -c "[ \$(grep -ac '^ack ' /run/holdfast/vm/web/serial.log) -gt 3 ]"; }
run_at() { # NODE: it starts there, and writes
	ctl n1 vm start web --to "$1" --timeout 600 || fail "vm start: $(on "$1" tail -n 3 /run/holdfast/vm/web/vmm.log)"
	wait_for 300 "its guest writes" writes "$1"
}
stop() { ctl n1 vm stop web --timeout 600 || fail "vm stop"; }
copy() { # its disk as one file
	ctl n1 vm clone web copy --timeout 600 || fail "vm clone"
}
whole() { # what that copy has is what a guest has written, up to some moment; then it is deleted
	lab pull n2 $V/copy.img "$W/copy.img" || fail "pull"
	"$STAMPCHECK" "$W/copy.img" > "$W/check" || fail "stampcheck: $(cat "$W/check")"
	ctl n1 vm delete copy || fail "vm delete"
}

ctl n1 vm create web --guest-agent on --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk vol1/web.img,size=16M \
	--append "console=ttyS0 panic=-1 hf.ram_mib=8 hf.tell_every=20 hf.interval_ms=20" || fail "vm create"
run_at n1
ctl n1 vm checkpoint apply web early 2>&1 | grep "only while.* stopped" || fail "a checkpoint is applied to a VM that runs"
stop
before=$(sum web.img)
ctl n1 vm checkpoint create web early --plan | grep "gets an overlay" || fail "the plan"
ctl n1 vm checkpoint create web early --timeout 600 || fail "vm checkpoint create"
is "web.img web.img.1.aqcow" "$(files)" "its files"

say "it runs on the checkpoint, and moves"
run_at n1
ctl n2 vm migrate web --to n2 --timeout 600 || fail "vm migrate"
wait_for 300 "it writes there" writes n2
generation_id() { on n2 cat /run/holdfast/vm/web/config.json | jq -er .generation_id; }
id=$(generation_id) || fail "it has no generation ID"
stop
is "$before" "$(sum web.img)" "what is below a checkpoint stays as it is"
copy
now=$(sum copy.img)
[ "$now" != "$before" ] || fail "nothing was written"
whole

say "back to the checkpoint, and forth again"
ctl n1 vm checkpoint create web late --timeout 600 || fail "vm checkpoint create"
ctl n1 vm checkpoint apply web early --timeout 600 || fail "vm checkpoint apply"
is '["early","late"]' "$(ctl n2 vm checkpoint list web --json | jq -c '[.checkpoints[].name]')" "its checkpoints"
ctl n2 vm checkpoint list web
run_at n2
[ "$(generation_id)" != "$id" ] || fail "it went back, and has the same generation ID"
stop
ctl n1 vm checkpoint apply web early --timeout 600 || fail "vm checkpoint apply"
copy
is "$before" "$(sum copy.img)" "its disk, as it was then"
ctl n1 vm delete copy || fail "vm delete"
ctl n1 vm checkpoint apply web late --timeout 600 || fail "vm checkpoint apply"

say "without checkpoints its disk is one file again"
ctl n1 vm checkpoint delete web early --timeout 600 || fail "vm checkpoint delete"
ctl n1 vm checkpoint delete web late --timeout 600 || fail "vm checkpoint delete"
wait_for 60 "one file is left" one_file
is "$now" "$(sum web.img)" "what was written since"

say "while it runs"
run_at n1
ctl n2 vm checkpoint create web live --timeout 600 || fail "vm checkpoint create"
acked=$(on n1 grep -ac '^ack ' /run/holdfast/vm/web/serial.log)
more() { on n1 sh -c "[ \$(grep -ac '^ack ' /run/holdfast/vm/web/serial.log) -gt $((acked + 3)) ]"; }
wait_for 300 "its guest goes on" more
stop
copy
whole
ctl n1 vm checkpoint apply web live --timeout 600 || fail "vm checkpoint apply"
copy
whole

LOG=/run/holdfast/vm/web/serial.log
acks() { on "$1" grep -ac '^ack ' $LOG; }
goes_on() { wait_for 300 "its guest goes on" on "$1" sh -c "[ \$(grep -ac '^ack ' $LOG) -gt $(($(acks "$1") + 3)) ]"; }
memories() { on n1 sh -c "ls $V/.holdfast/memory/*/ 2> /dev/null | grep -c '^[0-9]'"; }
say "with memory"
run_at n1
ctl n2 vm checkpoint create web awake --with-memory --timeout 600 || fail "vm checkpoint create"
goes_on n1
stop
ctl n1 vm checkpoint apply web awake --timeout 600 || fail "vm checkpoint apply"
run_at n2
refute "it has booted" on n2 grep -aq "guest: ready" $LOG
on n2 grep "memory restored" ${LOG%/*}/vmm.log || fail "it was not restored"
stop
run_at n2
on n2 grep -aq "guest: ready" $LOG || fail "the same memory was used again"

say "merged while it runs: in the middle, at the bottom, at the top"
for name in one two; do
	ctl n1 vm checkpoint create web $name --timeout 600 || fail "vm checkpoint create"
	goes_on n2
done
for name in one live awake two; do
	ctl n1 vm checkpoint delete web $name --timeout 600 || fail "vm checkpoint delete"
	goes_on n2
	[ $name != live ] || { ctl n1 vm migrate web --to n1 --timeout 600 && ctl n1 vm migrate web --to n2 --timeout 600; } || fail "vm migrate"
done
is web.img "$(files)" "its files"
is 0 "$(memories)" "files with memory"
on n2 grep "merged;" ${LOG%/*}/vmm.log || fail "its vmm has merged nothing"
on n2 grep -a '^ack ' $LOG | tail -n 1 | tr -d '\r' > "$W/acks"
ctl n1 --timeout 600 vm stop web --force || fail "vm stop"
lab pull n2 $V/web.img "$W/web.img" && "$STAMPCHECK" "$W/web.img" --acks "$W/acks" || fail "stampcheck"
ctl n1 vm delete web || fail "vm delete"
prints_nothing "what is left on the volume" files

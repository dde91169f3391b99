#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The matrix of tests/lab/t-matrix.sh in simulated time: at each edge of each step of a live migration, each side meets each fault.
# The oracles judge: never two (I1, I7), never none (I6). Chance may keep a world's VM from migrating; then the cell gets another seed.
# The model has no bytes: "reply value=1", the step fails, stands for a flipped bit and a full disk.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cells=0
for step in incoming migrate await resume finish; do
	for edge in begin 'done' answer; do
		# The commit calls the first off. The second is migrate:done.
		case $step:$edge in migrate:answer | await:done) continue ;; esac
		for side in where other; do
			for fault in vmm 'hang for=40000' 'daemon for=2500' 'daemon for=40000' 'stop for=40000' 'stall for=40000' \
				'power for=20000' 'isolate for=40000' 'paths for=40000' csvd 'reply value=1' 'reply value=2' 'reply value=3' 'reply value=4'; do
				case $fault in reply*) [ $edge:$side = begin:where ] || continue ;; esac
				cells=$((cells + 1))
				cat > "$work/$step-$edge-$side-$cells.scn" << END
title $fault at the side '$side', at $edge of vm-$step
world seed=$cells nodes=3 vms=1 volumes=1 heal=90000
at 25000 when $edge vm-$step $fault node=$side vm=0
$(for at in 25000 35000 45000; do echo "at $at vm-migrate node=1 vm=0 value=1"; done)
expect (triggered)
END
			done
		done
	done
done
for _ in 1 2 3 4 5 6 7 8 9 10; do
	if "${top_builddir:-.}/tests/sim/simulator" --scenario "$work"/*.scn > "$work/said"; then
		echo "$cells cells: never two, never none"
		exit 0
	fi
	[ "$(grep -c '^FAIL' "$work/said")" = "$(grep -c 'did not come: (triggered)' "$work/said")" ] || break
	sed -n 's/^ok  *\([^:]*\):.*/\1/p' "$work/said" | xargs -r rm
	sed -i 's/^world seed=/&1/' "$work"/*.scn
done
grep -v '^ok' "$work/said"
exit 1

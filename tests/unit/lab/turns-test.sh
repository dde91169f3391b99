#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Every long lab test, or each of its parts, has exactly one turn, and only a pass with the same sources is resumed.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0"
set -u
cd "${top_srcdir:-..}/tests/lab" || exit 99
fail() { echo "FAIL: $*" && exit 1; }

mapfile -t turns < <(./turns)
count=${#turns[@]}
for turn in 0 $((count - 1)) $((count + 1)); do
	[ "$(LAB_TURN=$turn ./turns --now)" = "${turns[turn % count]}" ] || fail "LAB_TURN=$turn selects another turn"
done
played=$(tr ' ' '\n' <<< "${turns[*]}" | sort)
expected=$(grep -sl '^# lab-long' t-*.sh scenarios/* | while read -r file; do
	parts=$(sed -n 's/^# lab-parts://p' "$file")
	[ -n "$parts" ] || echo "$file"
	for part in $parts; do echo "$file:$part"; done
done | sort)
[ "$played" = "$expected" ] || fail "the turns are not the long tests: $played"
long=$(./run-tests --list --long | while IFS=: read -r file part; do
	grep -q '^# lab-long' "$file" || continue
	parts=${part:-$(sed -n 's/^# lab-parts://p' "$file")}
	[ -n "$parts" ] || echo "$file"
	for part in $parts; do echo "$file:$part"; done
done | sort)
[ "$long" = "$expected" ] || fail "--long does not play each part once: $long"
[ "$(./run-tests --list t-recovery | grep -c :)" = 4 ] || fail "the parts of t-recovery do not get a lab each"
./run-tests --list t-recovery:stamp && fail "an unknown part is accepted"
LAB_TURN=next ./turns --now && fail "LAB_TURN=next is accepted"
never=$(grep -vE '^(#|(lab|check|sanitizers) [012] )' ../rotation)
[ -z "$never" ] || fail "these lines of tests/rotation have no suite or turn: $never"
twice=$(grep -v '^#' ../rotation | cut -d' ' -f3- | xargs -n 1 | sort | uniq -d)
[ -z "$twice" ] || fail "tests/rotation lists these twice, so every turn skips them: $twice"

# A cluster keeps writing to its LUNs, so the next test must not inherit that lab unawares.
leaky=$(grep -lE 'cluster_make|cluster_with_volume' t-*.sh | xargs grep -LE '^# lab:.* (fresh|record|own|cluster)')
[ -z "$leaky" ] || fail "these tests leave a cluster in a shared lab: $leaky"

BUILD_DIR=$(mktemp -d) || exit 99
trap 'rm -rf "$BUILD_DIR"' EXIT
# shellcheck source=../../lab/results.sh
. ./results.sh
result_passed t-a && fail "a test that never ran has passed"
result_record t-a 0 1 && result_record t-b 0 1 && result_record t-b 1 1 && result_record t-c 77 1
result_passed t-a || fail "a pass is forgotten"
result_passed t-b && fail "a later failure does not count"
result_passed t-c && fail "a skipped test has passed"
SOURCES=other result_passed t-a && fail "a pass with other sources counts"
echo "ok: $count turns"

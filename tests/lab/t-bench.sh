#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=2 luns=2 fresh seconds=14400
# lab-long: 6 minutes for each part
# lab-parts: start firmware disk net live quick cluster
# bench/vmm measures our vmm and QEMU and prints tables. No ratio is asserted: the nodes' processors may be emulated.
# BENCH_SECTIONS and BENCH_RUNS choose less, or more.
. "$(dirname "$0")/lib.sh"
BENCH_SECTIONS=${BENCH_SECTIONS:-${LAB_PART:-}}
# shellcheck disable=SC2086 # a list
out=$("$LAB_DIR/../../bench/vmm" --runs "${BENCH_RUNS:-1}" ${BENCH_SECTIONS:-}) || fail "bench/vmm: $out"
echo "$out"
[[ ${BENCH_SECTIONS:-net} != *net* ]] || grep -q '^round trip .* us ' <<< "$out" || fail "no row for the round trip"

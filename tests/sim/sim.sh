#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A few hundred fault schedules through the shipped log and core, through the owner's table, and through a node's paths.
# SEEDS: so many of each. FEWER: a part of the usual number, for slow builds.
"${top_builddir:-.}/tests/sim/csv/simulator" --seeds "${SEEDS:-$((1000 / ${FEWER:-1}))}" || exit 1
"${top_builddir:-.}/tests/sim/path/simulator" --seeds "${SEEDS:-$((5000 / ${FEWER:-1}))}" || exit 1
"${top_builddir:-.}/tests/sim/mount/simulator" --seeds "${SEEDS:-$((1000 / ${FEWER:-1}))}" || exit 1
"${top_builddir:-.}/tests/sim/locks/simulator" --seeds "${SEEDS:-$((1000 / ${FEWER:-1}))}" || exit 1
"${top_builddir:-.}/tests/sim/share/simulator" --seeds "${SEEDS:-100000}" || exit 1
exec "${top_builddir:-.}/tests/sim/simulator" --seeds "${SEEDS:-$((300 / ${FEWER:-1}))}"

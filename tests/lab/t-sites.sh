#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own apart seconds=3000
# lab-long: 15 minutes
# lab-parts: random_steps incremental cuts_sender cuts_receiver cuts_source cuts_destination cuts_disaster lying_peer repaired_volume upgraded
# Checks of tests/operations/two_sites.py on lab nodes, with a round trip of 50 ms between the sites.
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
operations=$(realpath "$LAB_DIR/../operations")
export LAB_NAME=${LAB_NAME:-holdfast}-t
trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" operations-programs || fail "make operations-programs"
cd "$BUILD_DIR" || fail "no build directory"
case $(parts) in cuts_* | lying_peer | repaired_volume) nodes=1 ;; *) nodes=3 ;; esac
# shellcheck disable=SC2046 # a list
/usr/bin/python3 -Bu "$operations/two_sites.py" lab/stage $(parts) --lab --steps 3 --nodes $nodes ||
	fail "see $BUILD_DIR/tests/operations/sites-*"

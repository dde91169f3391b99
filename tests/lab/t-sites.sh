#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own apart
# lab-long: 30 minutes
# lab-parts: random_steps incremental
# Two checks of tests/operations/two_sites.py on lab nodes, with a round trip of 50 ms between the sites.
# `make operations SITES_FLAGS=` runs all of them in namespaces.
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
operations=$(realpath "$LAB_DIR/../operations")
export LAB_NAME=${LAB_NAME:-holdfast}-t
trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" operations-programs || fail "make operations-programs"
cd "$BUILD_DIR" || fail "no build directory"
# shellcheck disable=SC2046 # a list
/usr/bin/python3 -Bu "$operations/two_sites.py" lab/stage $(parts) --lab --steps 3 || fail "see $BUILD_DIR/tests/operations/sites-*"

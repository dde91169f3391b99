#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 10 minutes
# Pinned backing files, a disk in segments and a thin pool that fills
# (tests/operations/filesystem.py), with the kernel's device-mapper and LIO.
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
operations=$(realpath "$LAB_DIR/../operations")
export LAB_NAME=${LAB_NAME:-holdfast}-t
trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" operations-programs || fail "make operations-programs"
cd "$BUILD_DIR" || fail "no build directory"
"$operations/filesystem.py" lab/stage pinned segments thin_pool --lab || fail "see $BUILD_DIR/operations-logs"

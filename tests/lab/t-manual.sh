#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 20 minutes
# The commands of the README and the guide (tests/manual/README.md) on lab nodes.
. "$(dirname "$0")/lib.sh"
manual=$(realpath "$LAB_DIR/../manual")
for program in ipmi_sim curl; do command -v $program > /dev/null || skip "$program is missing"; done
export LAB_NAME=${LAB_NAME:-holdfast-t}
trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" manual-programs || fail "make manual-programs"
cd "$BUILD_DIR" || fail "no build directory"
"$manual/walk.py" --stage "$INSTALLED" --backend lab --keep-going || fail "see $BUILD_DIR/manual-logs"

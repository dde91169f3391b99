#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 20 minutes, and a build of the packages
# The guide's page from three servers with Debian 13 to an imported, backed-up VM (tests/manual/README.md).
. "$(dirname "$0")/lib.sh"
manual=$(realpath "$LAB_DIR/../manual")
# A cache of its own, because other tests follow its link to the host's release.
export LAB_SUITE=trixie LAB_CACHE=${LAB_CACHE:-$BUILD_DIR/lab}/day-one
trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" manual-programs || fail "make manual-programs"
cd "$BUILD_DIR" || fail "no build directory"
"$manual/day_one.py" || fail "the page does not work as printed"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 30 minutes
# Day one on three fresh nodes, with only Chromium after `apt install` (tests/manual/README.md).
. "$(dirname "$0")/lib.sh"
manual=$(realpath "$LAB_DIR/../manual")
[ -x /usr/bin/chromedriver ] && /usr/bin/python3 -c 'import selenium' 2> /dev/null ||
	skip "packages chromium, chromium-driver and python3-selenium"
[ $# != 0 ] || trap '"$LAB" down' EXIT

make -s -C "$BUILD_DIR" all tests/manual/boot.bin || fail "make"
cd "$BUILD_DIR" || fail "no build directory"
"$manual/day_one_browser.py" "$@" || fail "see $BUILD_DIR/console-shots/day-one"

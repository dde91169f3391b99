#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own namespaces
# lab-long: 1 minute
# German, French and Swiss keyboards through Debian's noVNC in Chromium (`make keyboards`). It starts no node.
. "$(dirname "$0")/lib.sh"
[ -x /usr/bin/chromedriver ] && /usr/bin/python3 -c 'import selenium' 2> /dev/null || skip "packages chromium, chromium-driver and python3-selenium"
W=$(mktemp -d)
trap 'rm -rf "$W"' EXIT
# Unpacked, because the package depends on Node.js and OpenStack's libraries.
(cd "$W" && apt-get -qq -o APT::Sandbox::User=root download novnc && dpkg-deb -x novnc_*.deb .) || fail "package novnc"
HF_NOVNC=$W/usr/share/novnc make -s -C "$BUILD_DIR" keyboards || fail "the keyboards"

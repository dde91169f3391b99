#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs lease_outage.py with the sanlock daemon of this machine or of the lab's root tree, in private namespaces.
set -u
here=$(cd "$(dirname "$0")" && pwd)
skip() {
	echo "skipped: $1"
	exit 77
}
unshare -m -p -f true 2> /dev/null || skip "needs root for mount and PID namespaces"
for tree in / "${LAB_CACHE:-$here/../../build/lab}"/root*; do
	[ -x "$tree/usr/sbin/sanlock" ] || continue
	# sanlock always opens its log file in /var/log.
	unshare -m -p -f --mount-proc --kill-child sh -c 'mount -t tmpfs tmpfs /var/log && exec "$@"' sh \
		python3 "$here/lease_outage.py" "$tree" "$(pwd)/clusterd/vmm-lease"
	exit
done
skip "no sanlock daemon (package sanlock, or the lab's root tree)"

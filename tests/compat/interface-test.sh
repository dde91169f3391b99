#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Every command, flag, request, API route, agent parameter and library function of a release still exists.
set -u
here=${top_srcdir:-..}/tests/compat
now=$(python3 "$here/interface.py" "$here/../.." "${top_builddir:-.}") || exit 99
status=0
for list in "$here"/*/interface.txt; do
	gone=$(echo "$now" | LC_ALL=C comm -13 - "$list" | grep -vxFf "$here/withdrawn.txt")
	echo "$list: $(wc -l < "$list") items"
	[ -z "$gone" ] || { echo "no longer there:" && echo "$gone" && status=1; }
done
exit $status

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Each test that docs/testing.md names exists: a lab test, a scenario, a path below tests/, or a fault of the simulator. What is
# marked (long) has a lab-long line, and nothing else has.
# shellcheck disable=SC2016 # the page's backticks
set -u
cd "${srcdir:-.}" || exit 99
page=docs/testing.md
# the last column of the tables
names=$(sed -n 's/^| [0-9].*| \([^|]*\) |$/\1/p' "$page" | grep -o 'sim `[^`]*`\|`[^`]*`\( (long)\)*' | tr -d '`' | sort -u)
[ -n "$names" ] || {
	echo "$page: no test is named: nothing was checked" >&2
	exit 99
}
wrong=$(echo "$names" | while read -r name; do
	when=always
	case $name in
	*" (long)") when=long name=${name%" (long)"} ;;
	esac
	case $name in
	"sim "*) grep -Eqs "^	\[PLAN_[A-Z_]*\] = (\{ )?\"${name#sim }\"" tests/sim/plan.c ;;
	t-*) name=tests/lab/$name.sh && [ -e "$name" ] ;;
	tests/*) [ -e "$name" ] ;;
	*) [ -e "tests/scenarios/$name.scn" ] ;;
	esac || echo "$page: $name does not exist"
	case $name in
	tests/lab/*)
		is=$(sed -n 's/^# lab-\(long\).*/\1/p' "$name" | head -n 1)
		[ "${is:-always}" = $when ] || echo "$page: $name: ${is:-always}, says the test; $when, says the page"
		;;
	esac
done)
[ -z "$wrong" ] && exit 0
echo "$wrong" >&2
exit 1

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Each function that docs/design/journeys.md names is defined in the file that it names. A function without a file is in the one named before it.
# shellcheck disable=SC2016 # the page's backticks
set -u
cd "${srcdir:-.}" || exit 99
page=docs/design/journeys.md
names=$(grep -no '`[^`]*()`' "$page" | tr -d '`')
[ -n "$names" ] || {
	echo "$page: no function is named: nothing was checked" >&2
	exit 99
}
wrong=$(
	grep -n '^[0-9][0-9]*\. [^[]' "$page" | grep -v '^[0-9]*:[0-9]*\. `[a-z0-9_/]*\.c: [a-z0-9_]*()` ' |
		sed 's/^\([0-9]*\):.*/\1: a step begins with `FILE.c: FUNCTION()`/'
	file=
	echo "$names" | while IFS=: read -r line first second; do
		[ -n "$second" ] && file=$first
		name=${second:-$first}
		name=${name#" "}
		name=${name%"()"}
		# a definition begins at the left edge; a declaration ends with a semicolon
		grep -Eqs "^([a-z].*[ *])?$name\((.*[^;])?\$" "${file:-none}" ||
			echo "$line: ${file:-no file}: $name() is not defined there"
	done
)
[ -z "$wrong" ] && exit 0
echo "$wrong" | sed "s,^,$page:," >&2
exit 1

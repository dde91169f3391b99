#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# MIN() and MAX() evaluate an argument twice, so none may read a clock or draw a random number: the result could lie beyond the bound.
set -u
cd "${srcdir:-.}" || exit 99
grep -rnE --include='*.[ch]' --exclude-dir=build '\b(MIN|MAX)\(.*(_(now|wall|clock)_[mnu]s|random|\btime)\(' .
case $? in
0) echo "read the clock or the random number into a variable first" >&2 && exit 1 ;;
1) exit 0 ;;
*) exit 99 ;;
esac

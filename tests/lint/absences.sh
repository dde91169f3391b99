#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A lab check that expects empty output also passes when its command fails, or when the node does not answer.
set -u
cd "${srcdir:-.}" || exit 99
grep -rnE --include='*.sh' "\\bis (\"\"|'') " tests/lab
case $? in
0) echo "use lacks or prints_nothing of tests/lab/lib.sh" >&2 && exit 1 ;;
1) exit 0 ;;
*) exit 99 ;;
esac

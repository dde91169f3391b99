#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Each linter of style.sh finds a planted fault in a new file, and accepts the corrected file.
set -u
here=$(cd "$(dirname "$0")" && pwd)
srcdir=$(mktemp -d) || exit 99
export srcdir
trap 'rm -rf "$srcdir"' EXIT
cd "$srcdir" || exit 99

printf 'int f(void) { int *p = 0; return *p; }\n' > new.c
printf 'import os\n\n\ndef f(x):\n    return x\n' > new.py
printf 'export const x = undefinedName;\n' > new.js
said=$("$here/style.sh" 2>&1 | tail -n 1)
[ "$said" = "failed: clang-format clang-tidy flake8 mypy eslint" ] || { echo "not every planted fault was caught: $said" && exit 1; }

mkdir common
mv new.c common/cl_wire.c # exempt
printf 'int f(void)\n{\n\treturn 0;\n}\n' > new.c
printf 'def f(x: int) -> int:\n    return x\n' > new.py
printf 'export const x = 1;\n' > new.js
"$here/style.sh" > clean.log 2>&1 || { cat clean.log && exit 1; }
echo "each linter caught its planted fault"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The lab's checks for an absence fail on a match, and when a command of the pipeline fails.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0"
# shellcheck source=../../lab/lib.sh
. "${top_srcdir:-..}/tests/lab/lib.sh"

broken_pipeline() { false | cat; }
refuses() { ("$@") > /dev/null; is 1 $? "refuses $*"; }

prints_nothing "no output" true
prints_nothing "an empty line" echo
lacks b "no match" echo a
refuses prints_nothing what echo a
refuses prints_nothing what false
refuses prints_nothing what broken_pipeline
refuses lacks b what printf 'a\nb\n'
refuses lacks b what sh -c 'echo a; exit 255'
refuses lacks '\(' what echo a
refute what false
refuses refute what true
refuses refute what sh -c 'exit 255'

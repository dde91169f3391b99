# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Results of tests and of quickstart's steps, kept in $BUILD_DIR/results.tsv so that a run can resume.
RESULTS=$BUILD_DIR/results.tsv

# The commit, and a hash of what differs from it. Outside a git checkout nothing can be resumed.
sources_id() (
	cd "$(dirname "${BASH_SOURCE[0]}")/../.." && commit=$(git rev-parse --short HEAD 2> /dev/null) || { echo "unknown-$$" && exit; }
	echo "$commit-$({ git diff HEAD && git ls-files -z --others --exclude-standard | xargs -0r sha256sum; } | sha256sum | cut -c 1-8)"
)
SOURCES=$(sources_id)

result_record() { # result_record NAME EXIT_STATUS SECONDS
	local result=FAIL
	case $2 in 0) result=PASS ;; 77) result=SKIP ;; esac
	printf '%s\t%s\t%s\t%s\t%s\n' "$(date -u +%FT%TZ)" "$SOURCES" "$1" $result "$3" >> "$RESULTS"
}

result_passed() { # result_passed NAME: its latest result with these sources
	[ "$(awk -F '\t' -v sources="$SOURCES" -v name="$1" '$2 == sources && $3 == name { last = $4 } END { print last }' "$RESULTS" 2> /dev/null)" = PASS ]
}

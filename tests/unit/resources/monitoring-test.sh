#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Alert rules and dashboard: each metric that they name exists, and promtool finds no fault with the rules and their tests.
set -u
src=$(cd "${top_srcdir:-../../..}" && pwd) bad=0
monitoring=$src/resources/monitoring
# The samples of a histogram have a word more than its name.
for metric in $(grep -oh 'holdfast_[a-z_]*' "$monitoring/holdfast.rules.yml" "$monitoring/dashboard.json" |
	sed 's/_seconds_\(bucket\|sum\|count\)$/_seconds/' | sort -u); do
	cat "$src"/clusterd/ctl/metrics*.c "$src"/clusterd/ctl/*/metrics.c | grep -q "\"$metric\"" && continue
	echo "$metric: clusterctl metrics has none of that name" >&2
	bad=1
done
jq -e '.panels | length > 5' "$monitoring/dashboard.json" > /dev/null || {
	echo "dashboard.json is no dashboard" >&2
	bad=1
}
[ $bad = 0 ] || exit 1
command -v promtool > /dev/null || {
	echo "SKIP: the rules were not tried: no promtool (package prometheus)"
	exit 77
}
# The dashboard's queries, as if they were rules: a query that promtool cannot read is no query.
rules=$(mktemp) || exit 99
trap 'rm -f "$rules"' EXIT
jq '{groups: [{name: "dashboard", rules: [[.panels[].targets[]?.expr] | to_entries[] | {record: "query:\(.key)", expr: .value}]}]}' \
	"$monitoring/dashboard.json" > "$rules" || exit 1
[ "$(jq '.groups[0].rules | length' "$rules")" -gt 10 ] || exit 1
promtool check rules "$rules" || exit 1
cd "$monitoring" && promtool check rules holdfast.rules.yml && promtool test rules holdfast.rules.test.yml

# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# For the tests of the drill, after cluster.sh.

# A node that answers: the drill takes each of them away.
shown() {
	local node
	for node in n1 n2 n3; do
		timeout 20 bash -c '"$0" exec "$1" -- clusterctl drill show --json' "$LAB" $node 2> /dev/null |
			jq -e --argjson task "${task:-0}" 'select(.task >= $task)' > "$W/shown" && return
	done
	return 1
}
drill_is() { shown && jq -e "$1" "$W/shown" > /dev/null; }  # drill_is JQ-CONDITION
drill_start() {  # drill_start OPTION...
	task=$(ctl n1 drill run --no-wait --json "$@" | jq -e .job) || fail "drill run $*"
}
drill_ends() {  # drill_ends STATE [SECONDS]
	local end=$((SECONDS + ${2:-600} * ${HF_SLOW:-1}))
	until drill_is '.state != "running"'; do
		[ $SECONDS -lt $end ] || fail "the drill has not ended: $(jq -c .current "$W/shown")"
		sleep "${DRILL_POLL_S:-2}"
	done
	wait_for 300 "n1 has the verdict" ctl n1 drill show --json > /dev/null
	jq -r '.task as $task | .steps[] | .name as $step | .items[] | select(.task == $task) |
		"       \($step) \(.node) \(.subject): \(.result) \(.finding // "") \(.figures_text) \(.details)"' "$W/shown"
	is "$1" "$(jq -r .state "$W/shown")" "the verdict"
}
findings() {  # findings STEP: "NODE:FINDING" of each item, with - for none
	jq -r --arg step "$1" '.task as $task | [.steps[] | select(.name == $step).items[] | select(.task == $task) | "\(.node):\(.finding // "-")"] | join(" ")' "$W/shown"
}
details() { jq -r --arg step "$1" '.steps[] | select(.name == $step).items[].details' "$W/shown"; }
has_figures() {  # has_figures STEP COUNT KEY...: so many items have passed, each with these figures
	jq -e '$ARGS.positional as $a | .steps[] | select(.name == $a[0]) | .result == "pass" and (.items | length) == ($a[1] | tonumber) and
		all(.items[]; $a[2:] - (.figures | keys) == [])' --args "$@" < "$W/shown" > /dev/null || fail "step $1 lacks results or figures"
	say "ok: step $1 has $2 results with ${*:3}"
}
asks() { wait_for 600 "the drill asks for the step $1" drill_is ".current | .step == \"$1\" and .asks != null"; }

is_tidy() {
	ctl n1 status --json | jq -e '(.vms | map(select(.name | startswith("drill-")))) == [] and all(.nodes[]; .state == "up")' > /dev/null &&
		! on "$1" sh -c 'pidof drill-agent || ls /var/lib/holdfast/drill.json' > /dev/null 2>&1
}
leaves_nothing() {  # leaves_nothing NODE...
	local node
	for node; do wait_for 120 "$node has no guest, agent or journal" is_tidy "$node"; done
	lacks drill- "no file of a guest is left" on n1 find /clusterstorage/
	lacks drill- "no backup job is left" ctl n1 backup-job list
}

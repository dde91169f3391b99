#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 cluster
# lab-long: 10 minutes
# The web console on a cluster, in a real Chromium: log in, create a VM, move it live while the page shows the progress, drain a node, cut a node's
# power and read what happened and why. A wrong password, a viewer who tries to change something, a stale session, a text that is a script.
# Pictures of all of it are in build/console-shots. PARTS="log_in look" plays only those parts of console/browser.py.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
# shellcheck source=console/start.sh
. "$LAB_DIR/console/start.sh"

for program in /usr/bin/chromium /usr/bin/chromedriver; do [ -x $program ] || skip "$program is missing (quickstart check --long installs it)"; done
/usr/bin/python3 -c 'import selenium' 2> /dev/null || skip "python3-selenium is missing"
missing=$(console_missing)
[ -z "$missing" ] || skip "$missing"

cluster_with_volume n1 n2 n3

say "the console on n1, as its package and its unit have it"
console_start n1 alice:holdfast-admin:ecila victor:holdfast-view:ecila || fail "the console does not start"
ns=$(lab netns)
on n1 cat /run/console-keys/ca.pem > "$W/ca.pem"
answers() { ip netns exec "$ns" curl -s --noproxy '*' --cacert "$W/ca.pem" --resolve n1:7403:10.77.0.11 https://n1:7403/ | grep -q Holdfast; }
wait_for 60 "whoever trusts the cluster's CA trusts the console" answers

console_start n3 || fail "the console does not start on n3"
on_n3() { ip netns exec "$ns" curl -s --noproxy '*' --cacert "$W/ca.pem" --resolve n3:7403:10.77.0.13 https://n3:7403/ | grep -q Holdfast; }
wait_for 60 "another node serves it, too" on_n3

spki=$(on n1 cat /run/console-keys/console.pem | openssl x509 -pubkey -noout | openssl pkey -pubin -outform der | openssl dgst -sha256 -binary | base64)
ip netns exec "$ns" ip link set lo up
read -ra parts <<< "${PARTS:-wrong_password log_in create settings records look keyboard serial migrate drain cut viewer stale}"
ip netns exec "$ns" "$LAB_DIR/console/browser.py" --url https://n1:7403 --map n1=10.77.0.11 --spki "$spki" --shots "$BUILD_DIR/console-shots" \
	--kernel "$H/vmlinuz" --initrd "$H/initrd" --append hf.idle=1 --says 'guest: ready' --cut "$LAB power-off" --restart "$LAB exec n1 -- /run/console" "${parts[@]}" || {
	on n1 tail -n 20 /var/log/console.log
	fail "the story in the browser"
}

say "who did it"
on n1 grep 'audit: ' /var/log/clusterd.log > "$W/audit"
[ -n "${PARTS:-}" ] || for what in 'login: refused' 'login: admin' 'vm-create web1: accepted' 'vm-migrate web1 to n[123]: accepted' 'node-pause n[123]: accepted'; do
	grep -q "audit: alice@10.77.0.1 by the web console: $what" "$W/audit" || fail "clusterd's log has no '$what': $(cat "$W/audit")"
done
if grep -q ecila "$W/audit"; then fail "a password is in the log"; fi
on n1 sh -c 'kill $(cat /run/console.pid)'
say "ok: clusterd's log has who asked for what, from where"

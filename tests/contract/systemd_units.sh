#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Resources with the agent systemd:UNIT, on a real systemd: what resource-agent says of units that are missing, masked or enabled, and what
# resource-guard makes of units that start, fail, and do not stop. The systemd is a user's, with units of our own, in namespaces of its own; a
# systemctl that talks to it lies where resource-agent looks for one. Exit 77 names what is missing.
set -u
export LC_ALL=C
skip() {
	echo "skipped: $*"
	exit 77
}

if [ "${1:-}" != inside ]; then
	[ "$(id -u)" = 0 ] || skip "needs root, for namespaces"
	[ -x /lib/systemd/systemd ] && [ -x /usr/bin/systemctl ] || skip "no systemd (package systemd)"
	[ -x services/agent/resource-agent ] && [ -x ./service_units_contract ] || {
		echo "not built" >&2
		exit 99
	}
	cgroup=$(awk -F: '$2 == "name=systemd" { print "/sys/fs/cgroup/systemd" $3 }' /proc/self/cgroup)
	[ -n "$cgroup" ] || cgroup=/sys/fs/cgroup$(awk -F: '$1 == 0 { print $3 }' /proc/self/cgroup)
	cgroup=${cgroup%/}/holdfast-units-$$
	mkdir "$cgroup" 2>/dev/null || skip "no cgroup of its own: $cgroup"
	bash -c 'echo $$ >"$1/cgroup.procs" && exec unshare --mount --pid --cgroup --ipc --fork --kill-child --mount-proc "$2" inside' - \
		"$cgroup" "$0"
	rc=$?
	find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null
	exit $rc
fi

# ---- in namespaces of its own: everything ends with this script
agent=$PWD/services/agent/resource-agent
export HOLDFAST_RESOURCE_AGENT=$agent
mount -t tmpfs tmpfs /run && mkdir -p /run/user /run/test /run/systemd && chmod 700 /run/user || exit 99
export XDG_RUNTIME_DIR=/run/user HOME=/run/user
cp /usr/bin/systemctl /run/test/real
cat >/run/test/systemctl <<'END'
#!/bin/sh
# A simple unit is active between its fork and its exec. This start returns when the exec has failed.
if [ "$*" = "start -- nothing" ]; then
	/run/test/real --user "$@" || exit
	until /run/test/real --user --quiet is-failed nothing; do sleep 0.05; done
	exit 0
fi
exec /run/test/real --user "$@"
END
chmod 755 /run/test/systemctl
mount --bind /run/test/systemctl /usr/bin/systemctl || exit 99

bad=0
# check AGENT WANTED: what `resource add` is told
check() {
	printf 'name r\nagent %s\n' "$1" >/run/test/config
	said=$("$agent" check /run/test/config)
	case $said in
	*"$2"*) echo "ok: check $1: $said" ;;
	*)
		echo "check $1: $said; wanted: $2" >&2
		bad=1
		;;
	esac
}
# guard WHAT UNIT: see service_units_contract.c
guard() {
	./service_units_contract "$@" || bad=1
}

check systemd:good 'systemd:good: this node does not run systemd'
guard fails good 'this node does not run systemd'
mkdir /run/systemd/system
bus=bus
[ "$(systemctl --version | awk '{ print $2; exit }')" -lt 257 ] || bus='user scope bus'
check systemd:good "Failed to connect to $bus"
guard silent good

units=$HOME/.config/systemd/user
mkdir -p "$units/default.target.wants"
unit() { # unit NAME LINES
	printf "[Service]\n$2\n" >"$units/$1.service"
}
unit good 'ExecStart=/bin/sleep 1000'
unit other 'ExecStart=/bin/sleep 1000'
unit bad 'Type=oneshot\nExecStart=/bin/false'
unit nothing 'ExecStart=/run/there/is/none'
unit stubborn 'ExecStart=/bin/sh -c "trap \\"\\" TERM; while :; do sleep 1; done"\nTimeoutStopSec=600'
unit enabled 'ExecStart=/bin/sleep 1000\n[Install]\nWantedBy=default.target'
ln -s ../enabled.service "$units/default.target.wants/"
ln -s /dev/null "$units/masked.service"
/lib/systemd/systemd --user --unit=basic.target >/run/test/log 2>&1 &
for _ in $(seq 300); do
	[ "$(systemctl is-active basic.target 2>/dev/null)" = active ] && break
	sleep 0.1
done
[ "$(systemctl is-active basic.target)" = active ] || skip "systemd does not run here: $(tail -n 1 /run/test/log)"

check systemd:good '20000 20000 20000 10000'
check systemd:nosuch 'there is no such unit'
check systemd:masked 'is masked'
check systemd:enabled 'systemctl disable'
check 'systemd:g*' 'not the name of a unit'
check systemd:--all 'not the name of a unit'
guard runs good
guard fails nosuch 'Unit nosuch.service not found'
guard fails bad 'Job for bad.service failed'
guard fails nothing 'the start action failed: unit nothing is failed'
guard runs stubborn
exit $bad

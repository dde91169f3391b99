# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The sites of t-year, after cluster.sh and bmc.sh: nodes with systemd and the package, two switches, and three LUNs on two paths.
#   trio  three nodes and three volumes, with fence devices, sanlock and a watchdog
#   pair  two nodes and two volumes, with a witness LUN and without sanlock
# All settings but corosync's token are the defaults.
export LAB_HARDWARE=switches
PLAIN=10.77.3.60 TOLERANT=10.77.3.61
# shellcheck disable=SC2034 # for stamper_create
STAMPER_APPEND="hf.size_mib=4 hf.interval_ms=250"

on_each() {  # on_each CMD...: CMD... NODE for all nodes at once
	local node pid pids=()
	for node in "${NODES[@]}"; do
		"$@" "$node" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || fail "$*"; done
}

node_install() {
	push "$1" "$(echo "$W"/package/holdfast_*.deb)" /root/holdfast.deb && push "$1" "$STAMPCHECK" /root/stampcheck &&
		on "$1" sh -ec 'dpkg -i /root/holdfast.deb > /root/dpkg.log 2>&1 || { cat /root/dpkg.log; exit 1; }' || return
	if [ "$shape" = pair ]; then
		on "$1" systemctl --quiet mask --now sanlock.service wdmd.service
	else
		# wdmd rejects QEMU's iTCO.
		on "$1" sh -ec 'cp /lab/node/fence_lab /usr/sbin/
			echo blacklist iTCO_wdt > /etc/modprobe.d/no-itco.conf
			echo softdog >> /etc/modules; modprobe softdog
			systemctl restart wdmd.service sanlock.service'
	fi && wait_for 120 "clusterd runs on $1" on "$1" sh -c "$UNCONFIGURED"
}

volume_add() { ctl "$1" volume add "vol${1#n}" --lun "${LUNS[${1#n} - 1]}"; }
fence_device_add() {
	ctl n1 fence device add "bmc-$1" --agent fence_lab --node "$1" --parameter ip="$(bmc_address "$1")" --off-time 120s
}
node_sync() { on "$1" sync; }

site_install() {
	(cd "$BUILD_DIR" && "$LAB_DIR/../package/package.sh" --pack "$W/package") || fail "no package"
	on_each node_install
	guests_push "${NODES[@]}"
	cluster_make "${NODES[@]}"
	mapfile -t LUNS < <(lab status --json | jq -r '.luns[].id')
	on_each volume_add
	if [ "$shape" = pair ]; then
		ctl n1 witness set disk "${LUNS[2]}" || fail "witness set"
	else
		on_each fence_device_add
	fi
	VOLUME=vol1 stamper_create plain $PLAIN
	VOLUME=vol2 stamper_create tolerant $TOLERANT --fault-tolerance on
	wait_for 300 "the site is complete" site_complete
	on_each node_sync
	on n1 touch /run/lab/has-cluster && lab save || fail "lab save"
}

# site_up trio|pair: with both VMs stopped. Only the first run with these sources boots and installs; the others restore its snapshot.
site_up() {
	local node sources
	shape=$1 NODES=(n1 n2)
	[ "$shape" = pair ] || NODES+=(n3)
	sources=$(cat "$LAB_DIR"/{year-site.sh,../../debian/holdfast.*} "$STAMPCHECK" "$W/vmlinuz" | sha256sum)
	lab down
	lab up --nodes ${#NODES[@]} --luns 3 --lun-size 1G --memory 1G --init systemd --package needrestart --record \
		--stage "$INSTALLED" --snapshot "year-${sources:0:12}" || fail "lab up"
	if [ "$shape" = trio ]; then
		bmc_need
		for node in "${NODES[@]}"; do bmc_start "$node" "$W"; done
	fi
	on n1 test -e /run/lab/has-cluster || site_install
}

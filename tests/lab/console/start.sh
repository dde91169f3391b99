# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The web console on a node of the lab, as its package and its unit have it. For scripts that have read lib.sh.

# console_missing: what the machine lacks for that, or nothing
console_missing() { [ -e "$(console_library)" ] || echo "libwebsockets is missing"; }
console_library() { ldconfig -p | sed -n 's/.*libwebsockets.so.[0-9]* .* => //p' | head -n 1; }

# console_start NODE USER:GROUP:PASSWORD...: its port is 7403; /run/console on the node starts it anew
console_start() {
	local node=$1 user libraries=(usr/share/nodejs/{xterm,qrcode-generator} usr/share/javascript/chart.js/chart.min.js)
	shift
	push "$node" "$(readlink -f "$(console_library)")" "$(console_library)" || return
	# the package's dependencies, which the pages load; only a display needs noVNC
	[ ! -d /usr/share/novnc ] || libraries+=(usr/share/novnc/{core,vendor})
	tar -C / -ch --exclude="*.map" "${libraries[@]}" | on "$node" tar -C / -x || return
	on "$node" sh -ec 'cat > /run/console << "EOF"
#!/bin/sh
[ ! -f /run/console.pid ] || kill "$(cat /run/console.pid)"
sleep 1
setsid setpriv --reuid holdfast-console --regid holdfast-console --clear-groups --inh-caps=-all --no-new-privs \
	sh -c "echo \$\$ && exec holdfast-console --keys /run/console-keys" > /run/console.pid 2>> /var/log/console.log < /dev/null &
EOF
		chmod 755 /run/console
		getent passwd holdfast-console > /dev/null || useradd --system --no-create-home holdfast-console
		for group in holdfast-admin holdfast-view; do getent group $group > /dev/null || groupadd --system $group; done' || return
	for user in "$@"; do
		# shellcheck disable=SC2016
		on "$node" sh -ec 'getent passwd "$1" > /dev/null || useradd --no-create-home --groups "$2" "$1"; echo "$1:$3" | chpasswd' sh \
			"${user%%:*}" "$(echo "$user" | cut -d: -f2)" "${user##*:}" || return
	done
	on "$node" sh -ec 'mkdir -p /run/console-keys
		for file in ca.pem console.pem console.key; do cp /var/lib/holdfast/tls/$file /run/console-keys; done
		chmod 400 /run/console-keys/*
		chown -R holdfast-console /run/console-keys' || return
	wait_for 60 "clusterd lets the console's user in" console_door "$node"
	on "$node" /run/console
}
console_door() { [ "$(on "$1" stat -c '%U %a' /run/holdfast/console.sock)" = 'holdfast-console 600' ]; }

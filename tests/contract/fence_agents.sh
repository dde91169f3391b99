#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# What we take for granted about the distribution's fence agents: their metadata as fence-agent reads it, who powers off
# and who only cuts a cable, and how status answers.  Exit 77 names what is missing.
set -u
program=$(pwd)/fencing/agent/fence-agent
[ -x "$program" ] || {
	echo "$program is not built" >&2
	exit 99
}
for agent in fence_ipmilan fence_dummy fence_scsi; do
	[ -x /usr/sbin/$agent ] || {
		echo "skipped: no $agent (package fence-agents)"
		exit 77
	}
done
tmp=$(mktemp -d) || exit 99
trap 'rm -rf "$tmp"' EXIT
bad=0
# has WHAT TEXT WANTED
has() {
	case $2 in
	*"$3"*) ;;
	*)
		echo "$1: $2; wanted: $3" >&2
		bad=1
		;;
	esac
}
ask() { # ask VERB AGENT PARAMETERS
	printf '{"agent":"%s","timeout_ms":30000,"parameters":{%s}}' "$2" "$3" | "$program" "$1"
}

has list "$("$program" list)" '"fence_ipmilan"'
ipmilan=$("$program" metadata fence_ipmilan)
has fence_ipmilan "$ipmilan" '"power":true'
has fence_ipmilan "$ipmilan" '{"name":"ipport","type":"integer","required":false,"default":"623"'
has fence_ipmilan "$ipmilan" '"values":"|onoff|cycle|"'
has fence_ipmilan "$ipmilan" '"name":"password"'
has fence_ipmilan "$ipmilan" '"choices":["onoff","cycle"],"secret":false,"settable":true,"deprecated":false'
# parameter NAME: that object of fence_ipmilan
parameter() {
	printf '%s\n' "$ipmilan" | grep -o "{\"name\":\"$1\"[^}]*}"
}
has password "$(parameter password)" '"secret":true,"settable":true,"deprecated":false'
has passwd "$(parameter passwd)" '"secret":true,"settable":true,"deprecated":true'
has password_script "$(parameter password_script)" '"secret":false'
has action "$(parameter action)" '"settable":false'
has verbose "$(parameter verbose)" '"settable":false'
if [ -e /usr/share/man/man8/fence_ipmilan.8.gz ]; then
	has list "$("$program" list)" '"fence_ipmilan":"Fence agent for IPMI"'
fi
has fence_scsi "$("$program" metadata fence_scsi)" '"power":false'
has fence_scsi "$(ask check fence_scsi '"devices":"/dev/null"')" 'leaves the node running'
has fence_ipmilan "$(ask check fence_ipmilan '"ip":"10.0.0.7","ipport":"x"')" "'ipport' is 'x'; allowed: a whole number"
# it would switch the machine at ip, whatever the plug is
has fence_ipmilan "$(printf '{"agent":"fence_ipmilan","timeout_ms":30000,"plug":"2","parameters":{"ip":"10.0.0.7"}}' |
	"$program" check)" 'ignores plugs unless port_as_ip is 1'

printf on >"$tmp/power"
dummy="\"type\":\"file\",\"status_file\":\"$tmp/power\""
has fence_dummy "$(ask check fence_dummy "$dummy")" '"outcome":"done"'
has fence_dummy "$(ask test fence_dummy "$dummy")" '"power":"on"'
has fence_dummy "$(ask off fence_dummy "$dummy")" '"outcome":"done","power":"off"'
has fence_dummy "$(ask off fence_dummy "$dummy")" '"outcome":"done","power":"off"'
exit $bad

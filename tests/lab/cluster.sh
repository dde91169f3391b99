# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# For lab tests of a cluster, after lib.sh: the programs of this build on the nodes, and clusterctl there.

# A command for a node: clusterd answers, and is in no cluster.
UNCONFIGURED='clusterctl status --json 2> /dev/null | grep -q not-in-cluster'

ctl() {  # ctl NODE ARGS...
	local node=$1
	shift
	on "$node" ${with_code:+env HOLDFAST_REASON_CODES=1} clusterctl "$@"
}
cluster_address() { on "$1" hostname -I | tr ' ' '\n' | grep '^10\.77\.1\.'; }
node_state() {  # as seen from $1, of node $2
	ctl "$1" node list --json 2> /dev/null | jq -r --arg n "$2" '.nodes[] | select(.name == $n) | .state'
}
is_state() { [ "$(node_state "$1" "$2")" = "$3" ]; }
owner_of() { ctl "${2:-n1}" volume list --json | jq -r --arg n "$1" '.volumes[] | select(.name == $n) | .owner'; }
volume_active() {  # volume_active NAME NODE...: one of these nodes owns it, as the first sees it
	ctl "$2" volume list --json | jq -e '$ARGS.positional as $a | .volumes[] | select(.name == $a[0]) | .state == "active" and (.owner | IN($a[1:][]))' \
		--args "$@" > /dev/null
}
volume_attached() {  # volume_attached N: so many nodes have the first volume, as n1 sees it
	ctl n1 volume list --json | jq -e --argjson n "$1" '.volumes[0] | .state == "active" and (.attached | length) == $n' > /dev/null
}
vm_at() {  # "running n2", as seen from $2
	ctl "${2:-n1}" vm list --json | jq -r --arg n "$1" '.vms[] | select(.name == $n) | "\(.state) \(.node)"'
}
vm_place() {  # the node that runs VM $1, as seen from $2; empty: none does
	vm_at "$1" "$2" | sed -n 's/^running //p'
}
guest_says() {  # the line with which the stamper at address $1 answers $2, within $3 seconds or 5
	polled guest
	ip netns exec "$(lab netns)" timeout "${3:-5}" bash -c "exec 3<>/dev/tcp/$1/7777; echo $2 >&3; read -r a <&3; echo \"\$a\"" 2> /dev/null
}
guest_answers() { [[ $(guest_says "$1" stamp) == stamp* ]]; }
vm_is() { [ "$(vm_at "$1" "${3:-n1}")" = "$2" ]; }
guest_writes() {  # the stamper at address $1 has a newer stamp on its disk than a moment ago
	local was now
	was=$(guest_says "$1" stamp) && sleep 1 && now=$(guest_says "$1" stamp) && [[ $was == stamp* && $now == stamp* && $now != "$was" ]]
}
# mentions FACTS TEXT: the message has these names and values; * stands for the wording between them
# shellcheck disable=SC2053
mentions() { [[ $2 == *$1* ]] || fail "'$1' is not in: $2"; }
# The next four see "REASON_CODE: message", so FACTS may begin with the code: "IN_USE:*VM web"
refused() {  # refused FACTS NODE ARGS...: clusterctl exits with 1, and its stderr names the FACTS
	local text
	text=$(with_code=1 ctl "${@:2}" 2>&1 > /dev/null)
	is 1 $? "$2: clusterctl ${*:3} ($text)"
	mentions "$1" "$text"
}
# bad CODE WORD ARGS...: exits with CODE, WORD is in its one line of text
bad() {
	local code=$1 word=$2 text got
	shift 2
	text=$(with_code=1 ctl n1 "$@" --timeout 120 2>&1 > /dev/null)
	got=$?
	is "$code" "$got" "clusterctl $* exits $code ($text)"
	is 1 "$(printf '%s\n' "$text" | wc -l)" "in one line"
	mentions "$word" "$text"
}
fails_with() {  # fails_with FACTS NODE ARGS...: the same for any exit status but 0, and either stream
	local text
	text=$(with_code=1 ctl "${@:2}" 2>&1) && fail "clusterctl ${*:3} has not failed"
	mentions "$1" "$text"
	say "ok: $text"
}
refused_as() {  # refused_as "ERRNO_NAME [FACTS]" NODE ARGS...
	local reply code facts
	read -r code facts <<< "$1"
	reply=$(ctl "$2" --json "${@:3}")
	is "1 $code" "$? $(jq -r .code <<< "$reply")" "$2: clusterctl ${*:3} ($(jq -r .error <<< "$reply"))"
	mentions "$facts" "$(jq -r '"\(.reason_code): \(.error)"' <<< "$reply")"
}
# events_of NODE 'REASON|...' [NAME [NODE_CONCERNED]]: the node's events with these codes (clusterd/core/explain/reasons.h), as a JSON array
events_of() {
	ctl "$1" events --json | jq --arg codes "^($2)\$" --arg name "${3:-}" --arg node "${4:-}" \
		'.events | map(select((.reason | test($codes)) and ($name == "" or .name == $name) and ($node == "" or .node == $node)))'
}
event_count() { events_of "$@" | jq length; }
has_event() { [[ $(event_count "$@") == [1-9]* ]]; }
reason() { "$LAB_DIR/reason" "$@"; }  # reason CODE [n=NODE]...: a grep pattern for the text of the code
why_has() { ctl "$1" why "$2" "$3" | grep -e "$(reason "${@:4}")"; }  # why_has NODE OBJECT NAME CODE [n=NODE]...
stamper_create() {  # stamper_create NAME ADDRESS [OPTION...]: a VM of the test guest, on $VOLUME or vol1; $STAMPER_APPEND replaces its kernel options
	ctl n1 vm create "$1" --kernel "$H/vmlinuz" --initrd "$H/initrd" --memory 128M --disk "${VOLUME:-vol1}/$1.img,size=16M" --net vmbr0 \
		--append "${STAMPER_APPEND:-console=ttyS0 quiet hf.size_mib=16 hf.ram_mib=4 hf.interval_ms=200} hf.ip=$2/24" "${@:3}" || fail "vm create"
}
# cluster_cut "FROM..." "TO...": the cluster's switch drops what the first nodes send to the others; cluster_heal ends all of it
cluster_cut() {
	local from to rules='add table bridge cut; add chain bridge cut through { type filter hook forward priority 0; };'
	for from in $1; do
		for to in $2; do rules+=" add rule bridge cut through iifname $from-cluster oifname $to-cluster drop;"; done
	done
	ip netns exec "$(lab netns)" nft "$rules" || fail "nft"
}
cluster_heal() { ip netns exec "$(lab netns)" nft delete table bridge cut || fail "nft"; }

node_is_frozen() { ctl "$1" status --json | jq -e .frozen > /dev/null; }
node_is_thawed() { ctl "$1" status --json | jq -e '.state == "open" and (.frozen or .by_keys | not) and all(.volumes[]; .mute == [])' > /dev/null; }
switches_fail() {  # switches_fail SECONDS NODE...: every switch is away until these nodes have been frozen for so long
	local node
	lab switch all down || fail "lab switch"
	for node in "${@:2}"; do wait_for 120 "$node is frozen" node_is_frozen "$node"; done
	sleep "$1"
	[ -z "${LATE:-}" ] || cluster_cut "$LATE" "${*:2}"
	lab switch all up || fail "lab switch"
	if [ -n "${LATE:-}" ]; then  # that node's port opens 3 s after the others have a majority
		wait_for 120 "a majority" on "${@: -1}" sh -c 'corosync-quorumtool | grep -q "Quorate: *Yes"'
		sleep 3
		cluster_heal
	fi
	for node in "${@:2}"; do
		wait_for 300 "$node is thawed" node_is_thawed "$node"
		wait_for 300 "$node sees all nodes" all_up $(($# - 1)) "$node"
	done
}
# Changes with each eviction, and with each boot of the stamper at address $1.
continuity() { ctl n1 node list --json | jq -c '[.nodes[].incarnation]' && guest_says "$1" stamp 60 | cut -d' ' -f4; }

deploy_build() {  # deploy_build NODE...: they run what was built, also after a power cut
	local stage node run was=()
	run_dir run
	stage=$(mktemp -d)
	if [ -n "${LAB_STAGE:-}" ]; then
		cp -a "$LAB_STAGE/." "$stage"
	else
		make -s -C "$BUILD_DIR" install DESTDIR="$stage" > "$stage.log" 2>&1 || fail "make install: $(tail -n 1 "$stage.log")"
	fi
	# usually the nodes booted with it
	if diff -rq "$stage" "$run/share/stage" > /dev/null 2>&1; then
		rm -rf "$stage" "$stage.log"
		for node in "$@"; do
			wait_for 120 "clusterd runs on $node" on "$node" sh -c "$UNCONFIGURED"
		done
		return
	fi
	for node in "$@"; do
		was+=("$(on "$node" sh -c 'cat /run/holdfast/clusterd.pid 2>/dev/null')")
	done
	lab deploy "$stage" --restart || fail "deploy"
	rm -rf "$stage" "$stage.log"
	for node in "$@"; do
		wait_for 120 "clusterd runs on $node" on "$node" sh -c "[ \"\$(cat /run/holdfast/clusterd.pid)\" != '${was[0]}' ] &&
			$UNCONFIGURED"
		was=("${was[@]:1}")
	done
}

units_install() {  # units_install NODE...: the staged files on nodes with systemd, without a package
	local node
	for node in "$@"; do
		tar -C "$INSTALLED" -c . | on "$node" tar -C / -x --no-overwrite-dir || fail "the installation"
		on "$node" sh -c 'systemd-tmpfiles --create holdfast.conf && systemctl daemon-reload && systemctl start clusterd' || fail "clusterd"
		wait_for 120 "clusterd runs on $node" on "$node" sh -c "$UNCONFIGURED"
	done
}

guide_commands() { sed -n "/^## $2\$/,/^## /s/^    //p" "$LAB_DIR/../../docs/guide/$1"; }  # guide_commands PAGE HEADING
# guide_run PAGE HEADING SED-SCRIPT [HOOK]: runs each command of the section in /root of the node in its prompt.
# A command must exit with 0, or as its comment "# exit status N" says. HOOK runs before each command, and may change $line.
guide_run() {
	local line status count=0
	while read -r -u 3 line; do
		status=0 count=$((count + 1))
		"${4:-:}"
		[[ $line != *'# exit status'* ]] || status=${line##* }
		on "${line%%#*}" sh -c "cd /root; ${line#*# }"
		is "$status" $? "$line"
	done 3< <(guide_commands "$1" "$2" | sed "$3")
	[ $count -gt 0 ] || fail "the guide has no commands under '$2'"
}

all_up() {  # all_up N, as seen from $2
	ctl "$2" node list --json 2> /dev/null | jq -e --argjson n "$1" '[.nodes[] | select(.state == "up")] | length == $n' > /dev/null
}

cluster_make() {  # cluster_make NODE...: create on the first, the others join; all are up
	local first=$1 node token
	ctl "$first" cluster create lab --address "$(cluster_address "$first")" --token-ms "${TOKEN_MS:-5000}" || fail "create"
	for node in "${@:2}"; do
		token=$(ctl "$first" cluster token) || fail "token"
		ctl "$node" cluster join "$(cluster_address "$first")" --token "$token" --address "$(cluster_address "$node")" ||
			fail "$node joins"
	done
	for node in "$@"; do wait_for 240 "$node sees $# nodes up" all_up $# "$node"; done
}

node_field() { ctl n1 node list --json | jq -r --arg n "$1" ".nodes[] | select(.name == \$n) | .$2"; }  # node_field NODE MEMBER
key_remover() {  # key_remover NODE OTHER: prints the command by which a stranger on OTHER removes NODE's key from the first LUN
	echo "sg_persist_on $2 --out --preempt --prout-type=8 --param-rk=$(node_field "$2" pr_key) --param-sark=$(node_field "$1" pr_key)" \
		"$(lab status --json | jq -r '.luns[0].device')"
}
dies_without_key() {  # the node, not n1, loses its power; its key is gone before it can be fenced
	local remove
	remove=$(key_remover "$1" n1)
	# The key goes first: a slow power-off would let the cluster fence the node. While corosync answers nobody fences,
	# and the stopped daemons cannot report the lost key.
	on "$1" sh -c 'kill -STOP $(pidof clusterd csvd)' || fail "the daemons of $1 cannot be stopped"
	$remove || fail "sg_persist: status $?; $1 is $(node_state n1 "$1")"
	lab power-off "$1" || fail "power-off"
}

tas_off() {  # tas_off LUN...: before portal_add. LIO changes the bit only while the LUN is not exported.
	on san sh -ec 'cd /sys/kernel/config/target/iscsi/*:san/tpgt_1
		for n; do
			lun=/sys/kernel/config/target/core/iblock_0/lun$n
			rm acls/*/lun_$n/lun lun/lun_$n/lun
			echo 0 > $lun/attrib/emulate_tas
			ln -s $lun lun/lun_$n/lun
			for acl in acls/*; do ln -s $PWD/lun/lun_$n $acl/lun_$n/lun; done
		done' sh "$@" || fail "TAS off"
}

portal_add() {  # portal_add ADDRESS NODE...
	local node luns
	say "a second portal of the SAN, in a portal group of its own, and a session to it from each node"
	on san sh -ec "ip addr add $1/24 dev eth1
		cd /sys/kernel/config/target/iscsi/*:san
		mkdir -p tpgt_2/np/$1:3260
		for lun in /sys/kernel/config/target/core/iblock_0/lun?; do
			mkdir tpgt_2/lun/lun_\${lun##*lun}
			ln -s \$lun tpgt_2/lun/lun_\${lun##*lun}/lun
		done
		for a in authentication=0 demo_mode_write_protect=0 generate_node_acls=1 cache_dynamic_acls=1; do
			echo \${a#*=} > tpgt_2/attrib/\${a%=*}
		done
		echo 1 > tpgt_2/enable" || fail "portal"
	disks() { on "$1" sh -c 'ls -d /sys/block/sd? | grep -c .'; }
	twice() { [ "$(disks "$1")" = $((2 * $2)) ]; }
	for node in "${@:2}"; do
		luns=$(disks "$node")
		on "$node" sh -c "iscsiadm -m discovery -t st -p $1 && iscsiadm -m node -p $1 -l" > /dev/null || fail "$node: login"
		wait_for 60 "$node has two paths" twice "$node" "$luns"
	done
}

sanlock_start() {  # sanlock_start NODE...: with a watchdog in software, until the node's next boot
	local node
	for node in "$@"; do
		on "$node" sh -c 'modprobe softdog && mkdir -p /run/wdmd /run/sanlock && chown sanlock:sanlock /run/sanlock && wdmd -S 1 &&
			sanlock daemon -w 1 -e "$(hostname)"' || fail "sanlock on $node"
	done
}

lockspace_joined() {  # as Holdfast sees it, and as sanlock does
	ctl "$1" status --json | jq -e '.leases[0] | .state == "joined" and .watchdog' > /dev/null &&
		on "$1" sanlock client status | grep '^s hf-' | grep -qv ADD
}
sanlock_join() {  # sanlock_join NODE...: one of them owns the volume, since only the owner creates its lockspace
	local node
	sanlock_start "$@"
	for node in "$@"; do wait_for 240 "$node has joined the volume's lockspace" lockspace_joined "$node"; done
}
owner_make() { [ "$(owner_of vol1)" = "$1" ] || ctl n1 volume move vol1 "$1" || fail "volume move"; }

serial_said() { on "$1" grep -aq "$3" "/run/holdfast/vm/$2/serial.log"; }  # serial_said NODE VM PATTERN
vm_discard() { ctl n1 --timeout 120 vm stop "$1" --force && ctl n1 vm delete "$1" --timeout 120 || fail "VM $1 does not go"; }

sector_make() {  # sector_make SOURCE FILE [CPP-OPTION...]: a boot sector from guest/
	cc -m32 -c -o "$2.o" "${@:3}" "$LAB_DIR/guest/$1" && ld -m elf_i386 -e0 -Ttext=0x7c00 --oformat=binary -o "$2" "$2.o" || fail "the boot sector"
}

TIMER=/sys/module/kvm/parameters/min_timer_period_us
uefi_ready() {  # uefi_ready NODE...: they have this machine's OVMF, and a timer too slow for iPXE
	local node file
	for node in "$@"; do
		on "$node" mkdir -p /usr/share/OVMF
		for file in /usr/share/OVMF/OVMF_{CODE_4M,CODE_4M.secboot,VARS_4M,VARS_4M.ms}.fd; do push "$node" "$file" "$file" || fail "OVMF on $node"; done
		# docs/testing.md#lab: the lab's QEMU takes no interrupt while another is handled
		on "$node" sh -c "echo 10000000 > $TIMER"
	done
}

packages_add() {  # packages_add "PACKAGE..." NODE...: until the node's next boot
	local archive node
	# shellcheck disable=SC2086 # a list
	archive=$("$LAB_DIR/packages" "${LAB_CACHE:-$BUILD_DIR/lab}" $1) || skip "cannot download $1"
	for node in "${@:2}"; do on "$node" tar -x --keep-directory-symlink -C / < "$archive" || fail "unpacking $1 on $node"; done
}

resource_node() {  # the node on which resource $1 runs, as seen from $2
	ctl "${2:-n1}" resource list --json | jq -r --arg n "$1" '.resources[] | select(.name == $n and .state == "running") | .node'
}
resource_on() { [[ $(resource_node "$1" "${3:-n1}") =~ ^($2)$ ]]; }  # resource_on NAME 'NODE|...' [ASKED]

stampcheck_need() {  # $STAMPCHECK: says whether a disk has all that its stamper was told is written
	STAMPCHECK=$BUILD_DIR/tests/lab/checker/stampcheck
	[ -x "$STAMPCHECK" ] || skip "$STAMPCHECK is not built"
}

guests_need() {  # the guest of a stamper, in $W, which goes with the test; $H: where the nodes have it
	STAMPER=$BUILD_DIR/tests/lab/guest/stamper
	[ -x "$STAMPER" ] || skip "$STAMPER is not built"
	H=/var/lib/hftest
	W=$(mktemp -d)
	trap 'rm -rf "$W"' EXIT
	if tiny_guest; then
		cp "$BUILD_DIR/drill/drill-guest" "$W/vmlinuz" && echo unused > "$W/initrd" || fail "the tiny guest is not built"
	else
		"$LAB_DIR/guest/mkguest" --root "${LAB_CACHE:-$BUILD_DIR/lab}/root" --stamper "$STAMPER" --out "$W" || fail mkguest
	fi
}

guests_push() {  # guests_push NODE...
	local node pid pids=()
	for node in "$@"; do
		{ on "$node" mkdir -p "$H" && guest_push "$node" "$H"; } &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || fail push; done
}

volume_make() {  # vol1 on the first LUN
	ctl n1 volume add vol1 --lun "$(ctl n1 lun list --json | jq -r '[.luns[].id] | min')" || fail "volume add"
}
witness_disk_set() {  # on the last LUN
	ctl n1 witness set disk "$(ctl n1 lun list --json | jq -r '[.luns[].id] | max')" || fail "witness set"
}

# cluster_with_volume NODE...: the programs of this build, a cluster, vol1, and the guest. With "cluster" in its "# lab:" line
# a test calls this before it changes a node: the first such test saves a snapshot here, and the others begin with that.
cluster_with_volume() {
	guests_need
	if ! on n1 test -e /run/lab/has-cluster; then
		deploy_build "$@"
		cluster_make "$@"
		volume_make
		wait_for 240 "all nodes have vol1" volume_attached $#
		on n1 touch /run/lab/has-cluster && "$LAB" save || fail "lab save"
	fi
	guests_push "$@"
}

fast_failover_ready() {  # NODE...: every node has confirmed its short lease, and these find their LUNs prompt
	local node
	for node; do
		ctl "$node" status --json | jq -e '.pulses.ready and all(.nodes[]; .fast_failover.confirmed)' > /dev/null || return
	done
}
acks() { grep -c ' ack ' "$W/acks"; }
incarnations() { ctl n1 node list --json | jq -c '[.nodes[] | [.name, .state, .incarnation]]'; }
more_than() { [ "$(acks)" -gt "$1" ]; }

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 namespaces
# lab-long: 2 minutes
# Who is served and who is not, on three nodes: an image to its VM's node alone, a certificate of another role at csvd's port,
# a user who fills csv.sock, strangers at csvd's port, logs without end.
. "$(dirname "$0")/lib.sh"
# shellcheck source=cluster.sh
. "$LAB_DIR/cluster.sh"
TLS=/var/lib/holdfast/tls

cluster_with_volume n1 n2 n3
owner_make n1

say "a certificate for each role"
subject() { # subject NODE ROLE: "CN = n2,OU = csvd,serialNumber = 5", whatever its order
	on "$1" cat $TLS/"$2".pem | openssl x509 -noout -subject -nameopt oneline | sed 's/^subject=//; s/, /\n/g' | LC_ALL=C sort | paste -sd,
}
numbers=' '
for node in n1 n2 n3; do
	number=$(subject $node csvd | sed -n 's/.*,serialNumber = \([0-9]*\)$/\1/p')
	case $node:$number in
	n1:) ;; # the first node was admitted by nobody
	n1:* | *:) fail "the number of $node's admission is '$number'" ;;
	esac
	case $numbers in *" $number "*) fail "$node has the number of another node's admission: $number" ;; esac
	numbers+="$number "
	for role in csvd console join migration; do
		is "CN = $node,OU = $role${number:+,serialNumber = $number}" "$(subject $node $role)" "$node has a certificate for $role"
		is 600 "$(on $node stat -c %a $TLS/$role.key)" "and keeps its key"
	done
done

say "an image is served to its VM's node"
ctl n1 config export > "$W/empty.json" || fail "config export"
jq --arg h $H '.vms = [{name: "a", disks: [{volume: "vol1", path: "a.img", size: 1048576}], memory_mib: 128, cpus: 1,
	kernel: "\($h)/vmlinuz", initrd: "\($h)/initrd", append: "console=ttyS0 quiet hf.idle=1"}]' "$W/empty.json" > "$W/want.json"
push n1 "$W/want.json" /root/want.json && ctl n1 config import /root/want.json || fail "config import"
wait_for 120 "a is created" vm_is a "stopped null"
image() { on "$1" dd if=/clusterstorage/vol1/a.img of=/dev/null bs=4096 count=1 iflag=direct 2>&1; }
image n3 > "$W/dd" || fail "n3 cannot read the image of a VM that is stopped: $(cat "$W/dd")"
ctl n1 vm start a --to n2 || fail "vm start"
wait_for 240 "a runs on n2" vm_is a "running n2"
image n1 > "$W/dd" || fail "the owner's node cannot read the image: $(cat "$W/dd")"
refute "n3 is served the image of a VM of n2" image n3
on n1 cat /run/holdfast/csvd.log | grep -q "node 3 was refused inode .* of VM a" || fail "csvd of n1 does not say whom it refused"
ctl n1 vm migrate a --to n3 || fail "vm migrate"
wait_for 240 "a runs on n3" vm_is a "running n3"
image n3 > "$W/dd" || fail "n3 cannot read its VM's image: $(cat "$W/dd")"
refute "n2 is still served the image of a VM that left it" image n2
ctl n1 volume move vol1 n2 || fail "volume move"
wait_for 240 "n2 owns vol1" volume_active vol1 n2
is "running n3" "$(vm_at a)" "a runs on under another owner"
refute "the new owner serves n1 the image of a VM of n3" image n1

say "a certificate of another role"
cat > "$W/peer.py" <<'PY'
import socket, ssl, sys
c = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
c.check_hostname, c.verify_mode = False, ssl.CERT_NONE
c.load_cert_chain(f"/var/lib/holdfast/tls/{sys.argv[2]}.pem", f"/var/lib/holdfast/tls/{sys.argv[2]}.key")
s = c.wrap_socket(socket.create_connection((sys.argv[1], 7401), 20))
s.settimeout(60)
try:
    s.sendall(b"\0" * 200)
    print("answered" if s.recv(1) else "closed")
except (ssl.SSLError, ConnectionError) as e:
    print("closed")
PY
push n1 "$W/peer.py" /root/peer.py || fail push
for role in console join node migration; do
	on n1 test -e $TLS/$role.pem || continue
	is closed "$(on n1 python3 /root/peer.py "$(cluster_address n2)" $role)" "n2's csvd does not talk with a certificate for $role"
done # the first of them is told, the others come within the five seconds of its line
on n2 cat /run/holdfast/csvd.log | grep -q "n1 .*role 'console'.*'csvd'" || fail "csvd of n2 does not say why"

say "a user who fills csv.sock"
cat > "$W/flood.py" <<'PY'
import os, select, socket, time
os.setgid(65534)
os.setuid(65534)
s = []
for i in range(500):
    c = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    c.connect("/run/holdfast/csv.sock")
    s.append(c)
left = 500
for i in range(600):
    left = 500 - len(select.select(s, [], [], 0)[0])
    if left <= 4:
        break
    time.sleep(0.1)
print(left)
time.sleep(60)
PY
push n3 "$W/flood.py" /root/flood.py || fail push
threads() { on n3 sh -c 'grep Threads /proc/$(pidof csvd)/status' | tr -dc 0-9; }
before=$(threads)
on n3 sh -c 'setsid python3 /root/flood.py > /run/flood.out 2>&1 < /dev/null &'
flooded() { on n3 grep -q . /run/flood.out; }
wait_for 120 "500 connections were tried" flooded
left=$(on n3 cat /run/flood.out)
[ "$left" -le 4 ] || fail "uid 65534 holds $left sessions"
[ "$(threads)" -le $((before + 8)) ] || fail "csvd of n3 had $before threads, now $(threads)"
say "ok: uid 65534 keeps $left of 500 connections, csvd $(threads) threads (before: $before)"
ctl n1 vm stop a --force > /dev/null || fail "vm stop"
ctl n1 vm start a --to n3 || fail "vm start beside the flood"
wait_for 240 "a starts on n3 beside the flood" vm_is a "running n3"

say "strangers who say nothing at csvd's port"
cat > "$W/silent.py" <<'PY'
import socket, sys, time
s = []
for i in range(300):
    c = socket.socket()
    c.bind((sys.argv[1], 0))
    c.settimeout(5)
    try:
        c.connect((sys.argv[2], 7401))
    except OSError:
        break
    s.append(c)
print(len(s), flush=True)
time.sleep(45)
PY
push n2 "$W/silent.py" /root/silent.py || fail push
on n2 sh -c 'ip addr add 10.77.1.199/24 dev "$(ip -o -4 addr show | sed -n "s/^[0-9]*: *\([^ ]*\) .*10\.77\.1\..*/\1/p" | head -n 1)"' || fail "a stranger's address"
before=$(threads)
on n2 sh -c "setsid python3 /root/silent.py 10.77.1.199 $(cluster_address n3) > /run/silent.out 2>&1 < /dev/null &"
silent() { on n2 grep -q . /run/silent.out; }
wait_for 240 "strangers have come" silent
[ "$(threads)" -le $((before + 16)) ] || fail "csvd of n3 had $before threads, beside $(on n2 cat /run/silent.out) strangers $(threads)"
say "ok: $(on n2 cat /run/silent.out) strangers, $(threads) threads of csvd (before: $before)"
ctl n1 volume move vol1 n3 || fail "volume move to a node that strangers besiege"
on n1 ls /clusterstorage/vol1/a.img > /dev/null || fail "members are not served beside the strangers"

say "logs that somebody fills"
on n3 sh -c 'for f in /run/holdfast/csvd.log /run/holdfast/vm/a/serial.log; do head -c 9000000 /dev/zero | tr "\0" x >> $f; done' || fail "fill the logs"
bounded() { [ "$(on n3 sh -c 'cat /run/holdfast/csvd.log /run/holdfast/vm/a/serial.log | wc -c')" -lt 9000000 ]; }
wait_for 240 "clusterd has cut them" bounded

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1
# lab-long: 8 minutes
# Samba with CTDB on all nodes: locks between nodes, smbtorture, a drain and a power cut.
. "$(dirname "$0")/lib.sh"
. "$LAB_DIR/cluster.sh"

smb() { on n1 smbclient -s /dev/null -t 120 -U root%secret "//$(cluster_address "$1")/data" -c "$2"; }

deploy_build n1 n2 n3
packages_add "samba samba-vfs-modules ctdb" n2 n3
packages_add "samba samba-vfs-modules ctdb smbclient samba-testsuite" n1
TOKEN_MS=10000 cluster_make n1 n2 n3
volume_make
# n2's first smbd exits, as one does that loses the race in smbd_claim_version() of Samba's source3/smbd/server.c.
on n2 sh -ec 'mkdir /usr/sbin/real; mv /usr/sbin/smbd /usr/sbin/real/; cat > /usr/sbin/smbd; chmod +x /usr/sbin/smbd' << 'END' || fail "n2's smbd"
#!/bin/sh
[ "$1" != --foreground ] || ! mkdir /run/lost-the-race 2> /dev/null || exit 1
exec /usr/sbin/real/smbd "$@"
END
ADD=(resource add smb --agent ocf:holdfast:smb --param shares=data:vol1/data --every 60s)
refused_as "EINVAL INVALID:*--on-all-nodes" n1 "${ADD[@]}"
ctl n1 --timeout 400 "${ADD[@]}" --on-all-nodes || fail "resource add: $(on n1 tail /run/holdfast-smb/ctdbd.log /var/log/samba/log.smbd)"
on n2 test -d /run/lost-the-race || fail "n2's first smbd has not exited"
on n1 sh -c 'clusterctl config export > /tmp/config && clusterctl config import /tmp/config' || fail "config import"
on n2 sh -c 'printf "secret\nsecret\n" | smbpasswd -s -a root' || fail smbpasswd
smb n3 'put /etc/passwd file' || fail put
for node in n1 n2; do smb $node 'get file /tmp/got' && on n1 cmp /tmp/got /etc/passwd || fail "get from $node"; done

# The two connections of a test go to different nodes.
on n1 sh -c "printf '//%s/data\n' $(cluster_address n2) $(cluster_address n3) > /tmp/servers"
results=$(on n1 smbtorture -s /dev/null -U root%secret --unclist=/tmp/servers "//$(cluster_address n2)/data" smb2.lock 2>&1)
grep -A1 -E '^(failure|error|skip):' <<< "$results"
say "smb2.lock: $(grep -c ^success: <<< "$results") passed, $(grep -c ^skip: <<< "$results") skipped"
is 0 "$(grep -cE '^(failure|error):' <<< "$results")" "failures of smbtorture"
mentions "success: overlap" "$results"

ctl n1 node pause n3 --drain || fail drain
prints_nothing "the drained node serves nothing" on n3 ss -Hltn 'sport = 445'
ctl n1 node resume n3 || fail resume
wait_for 300 "n3 serves again" resource_on smb-n3 n3
lab power-off n2
wait_for 300 "n3 serves after n2's power cut" smb n3 'rename file kept'
on n1 cmp /clusterstorage/vol1/data/kept /etc/passwd || fail "the file"

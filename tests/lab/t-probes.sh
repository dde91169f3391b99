#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own namespaces
# lab-long: 1 minute
# Network probes in namespaces; this test starts no lab.
. "$(dirname "$0")/lib.sh"

unshare -n sh -c 'ip link add x type vxlan id 1 dstport 1 && ip tuntap add mode tap && nft add table netdev x' || skip "no VXLAN, taps or nftables"
make -s -C "$BUILD_DIR" tests/unit/clusterd/network/apply || fail make
"$LAB_DIR/../unit/clusterd/network/probes-test"

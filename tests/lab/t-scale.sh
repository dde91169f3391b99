#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab-long: 10 minutes
# lab: own seconds=3600
# 8,000 VMs, with real clusterds in namespaces (tests/cluster/scale.py). SCALE selects further limits;
# all of them at once need more than two cores.
. "$(dirname "$0")/lib.sh"
cd "$BUILD_DIR" || fail "no build directory"
make -s cluster-programs cluster-services || fail "make"
SCALE=${SCALE:-vms} exec "$LAB_DIR/../cluster/scale.py"

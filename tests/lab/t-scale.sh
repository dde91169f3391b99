#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab-long: 10 minutes
# lab: own seconds=3600
# The cluster's limits, with real clusterds in namespaces (tests/cluster/scale.py).
. "$(dirname "$0")/lib.sh"
cd "$BUILD_DIR" || fail "no build directory"
make -s cluster-programs cluster-services || fail "make"
exec "$LAB_DIR/../cluster/scale.py"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record cluster
# lab-long: 6 minutes
# t-matrix and its tiny guest on virtual nodes, with KVM. In namespaces the vmm reads the saved memory
# too fast for csvd to be killed meanwhile.
MATRIX="quick:kill-target-csvd ready:kill-target" exec "$(dirname "$0")/t-matrix.sh"

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: nodes=3 luns=1 record
# lab-long: 6 minutes
# t-matrix with KVM and a Linux guest. Only this guest has enough saved memory for csvd to be killed
# while the vmm reads it.
MATRIX="quick:kill-target-csvd ready:kill-target" exec "$(dirname "$0")/t-matrix.sh"

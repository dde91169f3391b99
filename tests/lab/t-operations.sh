#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 10 minutes
# Random operations with a content oracle (tests/operations/README.md) on lab nodes, where
# device-mapper and SCSI are real. OPERATIONS_SEEDS sets the number of random sequences.
. "$(dirname "$0")/lib.sh"
operations_run run.py --stage "$INSTALLED" --backend lab --seeds "${OPERATIONS_SEEDS:-1}" --steps 15 --faults 0.1 \
	"$(realpath "$LAB_DIR/../operations")"/scripts/{dynamic-after-copy,convert}.ops

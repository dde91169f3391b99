#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 25 minutes
# File locks, extended attributes, mappings and thin disks (tests/operations/filesystem.py) on lab
# nodes, with Debian's kernel and real fencing.
. "$(dirname "$0")/lib.sh"
operations_run filesystem.py "$INSTALLED" --lab

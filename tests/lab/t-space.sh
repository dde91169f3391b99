#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 10 minutes
# Migrations with backing files, the memory of tables, a disk in segments and a thin pool that fills
# (tests/operations/filesystem.py), with the kernel's device-mapper and LIO.
. "$(dirname "$0")/lib.sh"
operations_run filesystem.py "$INSTALLED" pinned quick_chain table_memory segments thin_pool --lab

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own
# lab-long: 3 minutes
# Who may create or join a cluster in the web console, on native nodes (tests/operations/README.md).
. "$(dirname "$0")/lib.sh"

native_run first_run.py

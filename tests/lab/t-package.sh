#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: own namespaces
# lab-long: 8 minutes
# `make package-check` with packages that dpkg-buildpackage has compiled, and lintian. It starts no lab.
. "$(dirname "$0")/lib.sh"
cd "$BUILD_DIR" && exec "$LAB_DIR/../package/package.sh"

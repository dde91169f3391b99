#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The checkpoint chain and the VM backup of each release read as the disks that they were made of.
set -eu
hfimg=${top_builddir:-$PWD}/images/tool/hfimg
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

reads_as() { # reads_as IMAGE CHECKSUM_FILE
	"$hfimg" convert "$1" read.img
	sha256sum < read.img | cmp - "$2"
	rm read.img
	echo "ok: $1"
}

for archive in "${top_srcdir:-$PWD/..}"/tests/compat/*/disks.tar.xz; do
	cd "$(mktemp -dp "$work")"
	tar -xf "$archive"
	reads_as chain/web.img.2.avhdx chain.sha256
	reads_as "$(find backup -name '*.qcow2' | sort | tail -n 1)" backup.sha256
done

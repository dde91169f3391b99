#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# usage: package.sh, in the build folder; package.sh --build FOLDER [COMMIT] only builds, from this tree or a commit of it;
# package.sh --pack FOLDER packs what the build folder has compiled, for tests of the installed product; --packed tests such packages
# Builds the Debian package from a copy of the source tree, looks at it with lintian, and installs, upgrades, removes and purges it in
# an overlay of the lab's root tree, in a mount and pid namespace of its own. Needs root. Exit 77 names what is missing.
set -u
# shellcheck source=../../packaging/common.sh
. "$(dirname "$0")/../../packaging/common.sh" || exit 99
root=$(readlink -f "${LAB_CACHE:-lab}/root") work=$PWD/package

say() { echo "package: $*"; }
fail() {
	say "FAILED: $*"
	exit 1
}
skip() {
	echo "SKIP: $*"
	exit 77
}

# foreign ROOT: a package that was built for a newer distribution. apt would not even begin; dpkg may not replace a file.
foreign() {
	dpkg-deb -R "$1/tmp/holdfast.deb" /mnt/foreign && sed -i 's/libc6 (>= [^)]*)/libc6 (>= 99)/' /mnt/foreign/DEBIAN/control &&
		dpkg-deb -b /mnt/foreign "$1/tmp/foreign.deb" > /dev/null || fail "no package for another distribution could be made"
	node dpkg -i /tmp/foreign.deb > /mnt/out 2>&1 && fail "dpkg installed a package for another distribution"
	grep -q "libc6 (>= 99)" /mnt/out || fail "dpkg does not say what is missing: $(cat /mnt/out)"
	rm -r /mnt/foreign "$1/tmp/foreign.deb"
}

# wishes ROOT: what an upgrade asks of a clusterd that runs. Scripts play systemctl and clusterctl; t-systemd has the real ones.
wishes() {
	local bin=$1/tmp/bin
	mkdir -p "$bin" "$1/run/holdfast/vm/runs" "$1/run/holdfast/vm/stopped"
	: > "$1/run/holdfast/vm/stopped/lock"
	exec 8> "$1/run/holdfast/vm/runs/lock" && flock 8
	printf '#!/bin/sh\necho active\n' > "$bin/systemctl"
	printf '#!/bin/sh\n[ "$1" = status ] || echo "$1 $2 $3" >> /tmp/asked\n' > "$bin/clusterctl"
	chmod 755 "$bin"/*
	asks() { # asks WHAT VARIABLE...
		: > "$bin/../asked"
		node env PATH=/tmp/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:2}" dpkg -i /tmp/holdfast.deb > /mnt/out 2>&1 8>&- || fail "upgrade: $(cat /mnt/out)"
		[ "$(cat "$bin/../asked")" = "$1" ] || fail "with '${*:2}' the upgrade asked for: $(cat "$bin/../asked")"
	}
	asks "cluster level --raise"
	asks "" HOLDFAST_KEEP_LEVEL=1
	asks "vm update runs" HOLDFAST_KEEP_LEVEL=1 HOLDFAST_UPDATE_VMS=1
	exec 8>&-
	rm -r "$bin" "$1/run/holdfast/vm"
	say "ok: HOLDFAST_KEEP_LEVEL and HOLDFAST_UPDATE_VMS"
}

# The packages of the libraries that the console's pages load (console/main.c).
console_depends() {
	local package depends
	depends=$(dpkg-deb -f "$work"/holdfast-console_*.deb Depends) || fail "holdfast-console has no control file"
	for package in libjs-chart.js node-qrcode-generator node-xterm novnc; do
		[[ ", $depends," == *", $package,"* ]] || fail "holdfast-console does not depend on $package"
	done
	say "ok: holdfast-console depends on what its pages load"
}

# dpkg asks about a file in /etc if both the administrator and the package have changed it. So the packages never change theirs.
conffiles() {
	local deb file found
	found=$(for deb in "$work"/holdfast{,-console,-pacemaker}_*.deb; do
		for file in $(dpkg-deb -I "$deb" conffiles); do
			echo "$(dpkg-deb --fsys-tarfile "$deb" | tar -xO ".$file" | md5sum | cut -c 1-32) $file"
		done
	done)
	diff - <(echo "$found") << 'END' || fail "a conffile is new or has changed; a change makes an upgrade ask who has edited it"
72d3ce7106b85a3e0056fa5983216a75 /etc/multipath/conf.d/holdfast.conf
4c524a1a3049dbbd3d10549fe26b66e2 /etc/needrestart/conf.d/holdfast.conf
ffac92ca18a46e8936d82ee309966e33 /etc/wdmd.d/holdfast
0e898eb8df2635bb81e9bbc9ce127a54 /etc/pam.d/holdfast
e9e0ff91b7de6980b658ffa8727f70bf /etc/sudoers.d/holdfast-pacemaker
END
	say "ok: no conffile has changed"
}

# edited ROOT: dpkg asks about a file in /etc only if both sides changed it; without an input it would fail.
edited() {
	local file
	for file in $(cat "$1/var/lib/dpkg/info/holdfast.conffiles" 2> /dev/null); do
		echo "# mine" >> "$1$file"
	done
	node dpkg -i /tmp/holdfast.deb > /mnt/out 2>&1 || fail "an upgrade over edited files in /etc: $(cat /mnt/out)"
	! grep -q "^Configuration file" /mnt/out || fail "the upgrade asks: $(cat /mnt/out)"
}

inside() {  # in the namespaces: $1 is the root tree, then holdfast, holdfast-pacemaker, holdfast-console
	local new=/mnt/root vmm status
	mount -t tmpfs tmpfs /mnt && mkdir /mnt/upper /mnt/work $new &&
		mount -t overlay overlay -o "lowerdir=$1,upperdir=/mnt/upper,workdir=/mnt/work" $new && mount --bind /dev $new/dev &&
		mount -t proc proc $new/proc && mount -t tmpfs tmpfs $new/run || fail "no overlay of $1"
	cp "$2" $new/tmp/holdfast.deb
	cp "$3" $new/tmp/holdfast-pacemaker.deb
	cp "$4" $new/tmp/holdfast-console.deb
	node() { chroot $new env PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@" < /dev/null; }

	cp $new/etc/lvm/lvmlocal.conf /mnt/lvmlocal.conf || fail "the tree has no LVM"
	node dpkg -i /tmp/holdfast.deb || fail "dpkg -i"
	node holdfast-host check || fail "the host's services may use the disks of VMs"
	node clusterd --version && node clusterctl --help > /dev/null || fail "its programs do not run"
	[ -L $new/etc/systemd/system/multi-user.target.wants/clusterd.service ] || fail "clusterd does not start at boot"
	node dpkg -L holdfast | grep -qx /usr/share/doc/holdfast/NEWS.md || fail "it has no NEWS.md"
	dpkg-deb --fsys-tarfile "$2" | tar -xO ./usr/share/man/man8/clusterd.8.gz | zgrep -q '^\.TH .*"Holdfast 0\.' ||
		fail "its man pages name no version"
	say "ok: installed"

	# Without what it depends on, which the tree does not have: no file is in both packages, and purge leaves none.
	node dpkg --unpack --force-depends /tmp/holdfast-console.deb > /mnt/out 2>&1 || fail "holdfast-console: $(cat /mnt/out)"
	for file in sbin/holdfast-console libexec/holdfast/login-check share/holdfast/console/index.html; do
		[ -s "$new/usr/$file" ] || fail "holdfast-console has no /usr/$file"
	done
	node dpkg -P --force-depends holdfast-console > /mnt/out 2>&1 || fail "purge of holdfast-console: $(cat /mnt/out)"
	status=$(find $new/etc $new/usr -name '*console*' -path '*holdfast*')
	[ -z "$status" ] || fail "purge left $status"
	say "ok: holdfast-console"

	cp $new/usr/bin/sleep $new/usr/libexec/holdfast/vmm
	chroot $new /usr/libexec/holdfast/vmm 600 &
	vmm=$!
	mkdir -p $new/run/holdfast
	node dpkg -r holdfast > /mnt/out 2>&1 && fail "removed while a VM runs here"
	grep -q "VMs run on this node. Move them away first" /mnt/out || fail "that does not say why: $(cat /mnt/out)"
	node dpkg -s holdfast | grep -q "^Status: install ok installed\|^Status: deinstall ok installed" || fail "half removed: $(node dpkg -s holdfast | grep Status)"
	say "ok: not removed while a VM runs"
	node dpkg -i /tmp/holdfast.deb > /mnt/out 2>&1 || fail "upgrade: $(cat /mnt/out)"
	kill -0 $vmm || fail "the upgrade has ended a VM"
	say "ok: upgraded, and the VM runs on"
	mkdir -p $new/var/lib/holdfast
	echo 99 > $new/var/lib/holdfast/level
	node dpkg -i /tmp/holdfast.deb > /mnt/out 2>&1 && fail "a release that cannot read the node's state was installed"
	grep -q "level 99, .* up to [0-9]" /mnt/out || fail "that does not say why: $(cat /mnt/out)"
	echo 1 > $new/var/lib/holdfast/level
	node dpkg -i /tmp/holdfast.deb > /mnt/out 2>&1 || fail "an upgrade without a clusterd to raise the level: $(cat /mnt/out)"
	grep -q "the cluster stays at functional level 1" /mnt/out || fail "that does not say what is left to do: $(cat /mnt/out)"
	wishes $new
	edited $new
	rm $new/var/lib/holdfast/level
	foreign "$new"
	node dpkg -s holdfast | grep -q "^Status: install ok installed" || fail "what was refused left $(node dpkg -s holdfast | grep Status)"
	node clusterd --version > /dev/null && kill -0 $vmm || fail "what was refused has changed something"
	say "ok: a package for another release is refused"
	node dpkg --unpack /tmp/holdfast.deb > /mnt/out 2>&1 || fail "unpack: $(cat /mnt/out)"
	node dpkg -s holdfast | grep -q "^Status: install ok unpacked" || fail "it is not half-way: $(node dpkg -s holdfast | grep Status)"
	node dpkg --configure -a > /mnt/out 2>&1 || fail "an upgrade that was interrupted cannot be finished: $(cat /mnt/out)"
	kill -0 $vmm || fail "that has ended a VM"
	say "ok: an interrupted upgrade is finished by dpkg --configure -a"
	kill $vmm
	wait $vmm

	mkdir -p $new/var/lib/holdfast/tls $new/clusterstorage/vol1
	echo data > $new/clusterstorage/vol1/vm.img
	node dpkg -r holdfast || fail "dpkg -r"
	[ -d $new/var/lib/holdfast/tls ] || fail "what the node knows of its cluster went with the programs"
	node dpkg -P holdfast || fail "dpkg -P"
	[ ! -e $new/var/lib/holdfast ] || fail "purge left /var/lib/holdfast"
	cmp $new/etc/lvm/lvmlocal.conf /mnt/lvmlocal.conf || fail "purge left a filter for LVM"
	[ "$(cat $new/clusterstorage/vol1/vm.img)" = data ] || fail "purge touched a volume"
	node dpkg --unpack /tmp/holdfast-pacemaker.deb > /mnt/out 2>&1 || fail "holdfast-pacemaker: $(cat /mnt/out)"
	node env OCF_ROOT=/usr/lib/ocf /usr/lib/ocf/resource.d/holdfast/hyperv-vm meta-data > /dev/null || fail "hyperv-vm meta-data"
	node dpkg -P --force-depends holdfast-pacemaker > /mnt/out 2>&1 || fail "purge of holdfast-pacemaker: $(cat /mnt/out)"
	say "ok: holdfast-pacemaker"
	status=$(find $new/etc $new/usr -name '*holdfast*' ! -type c)
	[ -z "$status" ] || fail "purge left $status"
	say "ok: removed and purged"
}

if [ "${1:-}" = --inside ]; then
	inside "$2" "$3" "$4" "$5"
	exit
fi
command -v dh > /dev/null || skip "debhelper is missing"

# build FOLDER [COMMIT]: the packages are in it then. Always built at the same place: so ccache knows what did not change.
build() {
	local at=$PWD/package-build
	exec 9> "$at.lock" && flock 9  # another test may build, too
	rm -rf "$at" "$1"
	mkdir -p "$at/holdfast" "$1" || exit 99
	if [ -n "${2:-}" ]; then
		git -C "$top" archive "$2" | tar -C "$at/holdfast" -xf - || fail "no commit $2"
	else
		source_copy "$at/holdfast" && changelog_write "$(host_suite)" "$(source_time)" "$at/holdfast" || fail "copy"
	fi
	# debhelper gives the build a home directory of its own, in which ccache would start empty
	(cd "$at/holdfast" && CCACHE_DIR=$(ccache -k cache_dir 2> /dev/null) PATH=/usr/lib/ccache:$PATH dpkg-buildpackage -b -us -uc -j"${PACKAGE_JOBS:-$(nproc)}") > "$1/build.log" 2>&1 ||
		fail "dpkg-buildpackage: $(tail -n 5 "$1/build.log")"
	rm -rf "$at/holdfast"
	mv "$at"/* "$1/"
	rmdir "$at"
	exec 9>&-
	say "ok: built, $(du -k "$1"/holdfast_*.deb | cut -f1) KiB"
}

# pack FOLDER: debian/rules as it is, but the build folder (configured with --prefix=/usr) stands in for its own build.
pack() {
	local at=$1/holdfast name
	rm -rf "$1"
	mkdir -p "$at/build" && cp -r "$top/debian" "$top/configure" "$at/" && ln -s "$PWD" "$at/build/deb" || exit 99
	changelog_write "$(host_suite)" "$(source_time)" "$at" || exit 99
	for name in "$top"/*; do
		[ -e "$at/${name##*/}" ] || ln -s "$name" "$at/"
	done
	(cd "$at" && dh_listpackages > debian/debhelper-build-stamp &&
		MAKEFLAGS=systemdsystemunitdir=/lib/systemd/system DEB_BUILD_OPTIONS=nostrip DEB_RULES_REQUIRES_ROOT=no DPKG_DEB_COMPRESSOR_TYPE=none \
			debian/rules binary) > "$1/build.log" 2>&1 || fail "debian/rules binary: $(tail -n 5 "$1/build.log")"
	rm -rf "$at"
	say "ok: packed, $(du -k "$1"/holdfast_*.deb | cut -f1) KiB"
}

if [ "${1:-}" = --pack ]; then
	pack "$2"
	exit
fi
if [ "${1:-}" = --build ]; then
	build "$2" "${3:-}"
	exit
fi
[ "$(id -u)" = 0 ] || skip "needs root"
[ -x "$root/usr/bin/dpkg" ] || skip "no lab root tree (tests/lab/lab build-root makes it)"
if [ "${1:-}" = --packed ]; then
	work=$PWD/package-packed
	pack "$work"
else
	command -v lintian > /dev/null || skip "lintian is missing"
	build "$work"
	for name in holdfast holdfast-console; do
		[ -e "$(echo "$work/$name"-dbgsym_*.deb)" ] || fail "no package with $name's debug symbols"
	done
	lintian --fail-on error "$work"/holdfast_*.changes || fail "lintian"
fi
conffiles
console_depends
unshare --mount --pid --fork --kill-child=KILL --mount-proc --propagation private "$0" --inside "$root" "$(echo "$work"/holdfast_*.deb)" "$(echo "$work"/holdfast-pacemaker_*.deb)" "$(echo "$work"/holdfast-console_*.deb)"

# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A Linux guest with a shell on the network (guest/platform-init), on vol1 of a cluster.
. "$LAB_DIR/cluster.sh"
GUEST=10.77.3.61 V=/clusterstorage/vol1 CACHE=${LAB_CACHE:-$BUILD_DIR/lab}
KERNEL_ARGUMENTS="console=ttyS0 loglevel=5 cryptomgr.notests"

client() { polled guest && ip netns exec "$(lab netns)" "$@"; }
guest() { client timeout "${GUEST_S:-200}" bash -c 'exec 3<> /dev/tcp/$0/23 && echo "exec 2>&1; $1; exit" >&3 && cat <&3' "$GUEST" "$1"; }
guest_has() { guest "$1" 2> /dev/null | grep -a "$2"; }
disk_of() { guest "basename \$(dirname \$(grep -lx $(($1 * 2048)) /sys/block/*/size))"; }  # by its size in MiB

kernel_make() {  # kernel_make ["MODULE..."]: $W/g/vmlinuz and initrd
	"$LAB_DIR/guest/mkguest" --root "$CACHE/root" --stamper "$STAMPER" --out "$W/g" --scsi yes --platform yes --modules "${1:-}" > /dev/null || fail mkguest
}

image_make() {  # image_make NAME "KERNEL ARGUMENTS" ["MODULE..."]: vol1/NAME.img for a BIOS
	kernel_make "${3:-}"
	rm -f "$W/$1.img"
	"$LAB_DIR/guest/mkdisk" "$W/g/vmlinuz" "$W/g/initrd" "$KERNEL_ARGUMENTS $2" "$W/$1.img" && push n1 "$W/$1.img" "$V/$1.img" || fail "the guest"
}

signed_disk_make() {  # signed_disk_make FILE: on n1, with Debian's shim and GRUB, after kernel_make
	mkdir -p "$W/signed" "$W/esp/EFI/"{BOOT,debian}
	tar -xf "$("$LAB_DIR/packages" "$CACHE" shim-signed grub-efi-amd64-signed)" -C "$W/signed" || fail packages
	cp "$W/g/vmlinuz" "$W/g/initrd" "$W/esp"
	cp "$W/signed/usr/lib/shim/shimx64.efi.signed" "$W/esp/EFI/BOOT/BOOTX64.EFI"
	cp "$W/signed/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed" "$W/esp/EFI/BOOT/grubx64.efi"
	printf 'linux /vmlinuz %s\ninitrd /initrd\nboot\n' "$KERNEL_ARGUMENTS" > "$W/esp/EFI/debian/grub.cfg"
	truncate -s 32M "$W/p.img" && mformat -i "$W/p.img" :: && mcopy -s -i "$W/p.img" "$W/esp"/* :: && push n1 "$W/p.img" "$1" || fail "the disk"
}

shell_ready() { wait_for 600 "the guest has booted" guest_has 'echo up' up; }

guest_unpack() {  # guest_unpack TAR
	guest 'nc -l -p 24 -e tar x -C / < /dev/null > /dev/null 2>&1 & until netstat -ltn | grep -q ":24 "; do sleep 1; done'
	client timeout 600 bash -c 'exec 3<> /dev/tcp/$0/24 && cat >&3' "$GUEST" < "$1"
	wait_for 300 "the guest has unpacked $1" guest_has 'ps | grep -c "[t]ar x"' ^0
}

guest_tools() {  # guest_tools "PACKAGE..." FILE...
	"$LAB_DIR/guest/mktools" "$CACHE" "$@" > "$W/tools.tar" || fail "cannot get $1"
	guest_unpack "$W/tools.tar"
}

must() { ctl "${AT:-n1}" --timeout 900 "$@" || fail "clusterctl $*"; }

client_address() { client ip -o route get "$GUEST" | sed 's/.* src \([0-9.]*\).*/\1/'; }
debian_mount() {  # the nodes' root tree as /debian in the guest, which needs $DEBIAN_MODULES
	local server port=$((10800 + ${GUEST##*.}))
	server=$(client_address)
	client qemu-nbd --fork -r -f raw -b "$server" -p $port -x root "$(realpath "$CACHE/root").ext4" > /dev/null 2>&1 || fail qemu-nbd
	guest_tools nbd-client nbd-client
	guest "/opt/nbd-client -N root $server $port /dev/nbd0; mkdir /lower /upper /debian; mount -r /dev/nbd0 /lower; mount -t tmpfs none /upper; mkdir /upper/u /upper/w
		mount -t overlay -o lowerdir=/lower,upperdir=/upper/u,workdir=/upper/w none /debian; mkdir -p /dev/shm; mount -t tmpfs none /dev/shm
		for d in dev proc sys; do mount --rbind /\$d /debian/\$d; done"
}
# shellcheck disable=SC2034 # for the tests
DEBIAN_MODULES="nbd crc32c_generic ext4 overlay sg"
debian() { guest "echo $(base64 -w 0 <<< "$1") | base64 -d > /debian/command; PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot /debian /bin/sh /command < /dev/null"; }

#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2015 # fail() is meant for both
# What hfimg writes, qemu-img and libvhdi read as the same disk, and the other way round.
set -u
H=$PWD/images/tool/hfimg
for t in qemu-img /usr/bin/python3; do
	command -v $t > /dev/null || { echo "skipped: $t is missing"; exit 77; }
done
/usr/bin/python3 -c 'import pyvhdi, pyqcow' 2> /dev/null || { echo "skipped: python3-libvhdi or python3-libqcow is missing"; exit 77; }
# In memory: each image is flushed many times.
W=$(mktemp -d /dev/shm/interchange.XXXXXX) || W=$(mktemp -d "$PWD/interchange.XXXXXX")
trap 'rm -rf "$W"' EXIT
cd "$W" || exit 99
bad=0
fail() { echo "FAILED: $*"; bad=1; }

# disk FILE MIB SEED: random data at random places
disk() {
	/usr/bin/python3 - "$@" << 'EOF'
import random, sys
name, size, r = sys.argv[1], int(sys.argv[2]) << 20, random.Random(int(sys.argv[3]))
with open(name, "r+b" if len(sys.argv) > 4 else "w+b") as f:
    f.truncate(size)
    for _ in range(60):
        n = r.choice([512, 4096, 66048, 1 << 20])
        f.seek(r.randrange(0, size - n) // 512 * 512)
        f.write(r.randbytes(n))
EOF
}

# second IMAGE RAW [PARENT]: libvhdi or libqcow reads the same bytes
second() {
	/usr/bin/python3 - "$@" << 'EOF'
import os, pyqcow, pyvhdi, sys
f = pyqcow.file() if sys.argv[1].endswith(".qcow2") else pyvhdi.file()
f.open(sys.argv[1])
if len(sys.argv) > 3:
    parent = pyvhdi.file()
    parent.open(sys.argv[3])
    f.set_parent(parent)
with open(sys.argv[2], "rb") as raw:
    while True:
        want = raw.read(1 << 20)
        if not want:
            break
        if f.read(len(want)) != want:
            sys.exit(f"{sys.argv[1]}: the second reader has other bytes before {raw.tell()}")
if f.get_media_size() != os.path.getsize(sys.argv[2]):
    sys.exit(f"{sys.argv[1]}: the second reader sees {f.get_media_size()} bytes")
EOF
}

# ours FORMAT QEMU-FORMAT NAME OPTIONS...: a raw disk becomes an image, and comes back
ours() {
	local f=$1 q=$2 name=$3
	shift 3
	"$H" convert --to "$f" "$@" a.raw "$name" || { fail "convert to $name"; return; }
	"$H" check "$name" > /dev/null || fail "check $name"
	qemu-img compare -f raw -F "$q" a.raw "$name" > out 2>&1 || fail "qemu-img compare $name: $(cat out)"
	if [ "$q" = vhdx ]; then
		qemu-img check -f "$q" "$name" > out 2>&1 || fail "qemu-img check $name: $(cat out)"
	fi
	second "$name" a.raw || fail "libvhdi: $name"
	"$H" convert "$name" back.raw && cmp a.raw back.raw || fail "$name comes back"
	rm -f back.raw
}

# theirs QEMU-FORMAT NAME OPTIONS
theirs() {
	qemu-img convert -f raw -O "$1" -o "$3" a.raw "$2" || { fail "qemu-img makes $2"; return; }
	"$H" check "$2" > /dev/null || fail "check $2 of qemu-img"
	"$H" convert "$2" back.raw && cmp a.raw back.raw || fail "$2 of qemu-img is read"
	[ "$1" != qcow2 ] || second "$2" back.raw || fail "libqcow reads $2 otherwise"
	rm -f back.raw
}

for seed in 1 2; do
	rm -f ./*
	disk a.raw $((8 * seed + 1)) $seed
	ours vhdx vhdx dynamic.vhdx
	ours vhdx vhdx small.vhdx --block 1M
	ours vhdx vhdx fixed.vhdx --fixed
	theirs vhdx q.vhdx subformat=dynamic
	theirs vhdx qf.vhdx subformat=fixed
	ours vhd vpc dynamic.vhd
	ours vhd vpc fixed.vhd --fixed
	theirs vpc q.vhd subformat=dynamic,force_size=on
	theirs vpc qf.vhd subformat=fixed,force_size=on
	theirs qcow2 q.qcow2 cluster_size=64k
	theirs qcow2 old.qcow2 compat=0.10,cluster_size=4k
	qemu-img convert -c -f raw -O qcow2 a.raw packed.qcow2
	"$H" convert packed.qcow2 back.raw && cmp a.raw back.raw || fail "a compressed qcow2"
	qemu-img convert -f raw -O qcow2 -o extended_l2=on a.raw extended.qcow2
	"$H" convert --force extended.qcow2 back.raw && cmp a.raw back.raw || fail "a qcow2 with subclusters"
done

# 4096-byte sectors
"$H" convert --sector 4096 a.raw 4k.vhdx || fail "4096-byte sectors"
second 4k.vhdx a.raw || fail "libvhdi: 4k.vhdx"
"$H" info --json 4k.vhdx | grep -q '"sector_bytes": 4096' || fail "info does not say 4096"

mkfifo other && "$H" convert --force a.raw other 2> out && fail "a file takes the place of what is none"
grep -q 'not a regular file' out && [ -p other ] || fail "convert to what is no file: $(cat out)"

# What was never written needs no room in a compact image either.
rm -f back.raw && cp a.raw sparse.raw && truncate -s 64M sparse.raw
for f in vhdx vhd; do
	"$H" convert sparse.raw sparse.$f && before=$(stat -c %s sparse.$f) && "$H" compact sparse.$f > /dev/null || fail "compact sparse.$f"
	[ "$(stat -c %s sparse.$f)" -le "$before" ] || fail "sparse.$f had $before bytes, and compact $(stat -c %s sparse.$f)"
	"$H" convert sparse.$f back.raw && cmp sparse.raw back.raw || fail "the compact sparse.$f has another disk"
	rm back.raw
done

# Parents.  A child that is moved to another parent keeps its disk; merged into it, the parent has that disk.
disk b.raw 17 7
for f in vhdx vhd; do
	d=$f.d && mkdir $d && rm -f back.raw
	"$H" convert a.raw base.$f && "$H" convert b.raw $d/other.$f || fail "convert"
	"$H" create --parent base.$f child.$f || fail "create a child"
	second child.$f a.raw base.$f || fail "libvhdi reads an empty child"
	"$H" rebase child.$f $d/other.$f || fail "rebase"
	"$H" info --json child.$f | jq -e '.parents[0].file == "./'$d/other.$f'"' > /dev/null || fail "info: $("$H" info child.$f)"
	second child.$f a.raw $d/other.$f || fail "libvhdi reads a child"
	"$H" convert child.$f back.raw && cmp a.raw back.raw || fail "the child has another disk"
	rm back.raw
	"$H" compact child.$f > /dev/null && "$H" convert child.$f back.raw && cmp a.raw back.raw || fail "the compact child has another disk"
	rm back.raw
	cp $d/other.$f $d/sibling.$f
	"$H" create --parent $d/other.$f $d/third.$f || fail "create a sibling"
	"$H" commit child.$f || fail "commit"
	[ ! -e child.$f ] || fail "commit left the child"
	q=$f
	[ $f = vhdx ] || q=vpc
	qemu-img compare -f raw -F $q a.raw $d/other.$f > out 2>&1 || fail "qemu-img reads the parent: $(cat out)"
	"$H" convert $d/other.$f back.raw && cmp a.raw back.raw || fail "the parent has another disk"
	rm back.raw
	# A chain that leads back to itself
	"$H" create --parent base.$f one.$f && "$H" create --parent one.$f two.$f && cp two.$f one.$f || fail "create"
	"$H" info one.$f > out 2>&1
	[ $? = 3 ] && [ "$(wc -l < out)" = 1 ] && grep -q 'contains a loop' out || [ $f = vhdx ] || fail "a chain that loops: $(cat out)"
done
# The parent was written since.
"$H" check vhdx.d/third.vhdx > out 2>&1
[ $? = 6 ] || fail "a stale child: $(cat out)"

# Sizes
for n in grown.vhdx grown.vhd fixed.vhdx fixed.vhd plain.img; do
	rm -f $n
	fixed=
	[ "${n%.*}" != fixed ] || fixed=--fixed
	"$H" convert $fixed a.raw $n || fail "convert to $n"
	[ -n "$fixed" ] || "$H" resize $n 400G || fail "resize $n"
	size=$(stat -c %s a.raw) more=$((200 << 20))
	"$H" resize $n $((size - 1048576)) 2> /dev/null && fail "$n became smaller without --shrink"
	[ -n "$fixed" ] || "$H" resize --shrink $n $((size + more)) || fail "shrink $n"
	[ -z "$fixed" ] || "$H" resize $n $((size + more)) || fail "resize $n"
	cp a.raw more.raw && truncate -s +$more more.raw
	"$H" check $n > /dev/null && "$H" convert $n back.raw && cmp more.raw back.raw || fail "$n has another disk after it grew"
	q=${n##*.} && q=${q/%vhd/vpc} && q=${q/img/raw}
	qemu-img compare -f raw -F "$q" more.raw $n > out 2>&1 || fail "qemu-img reads $n: $(cat out)"
	rm -f back.raw
done

# What is damaged is refused in one line, and nothing is left behind.
head -c 3000000 dynamic.vhdx > cut.vhdx
"$H" info cut.vhdx > out 2>&1
[ $? = 3 ] && [ "$(wc -l < out)" = 1 ] || fail "a cut image: $(cat out)"
"$H" convert cut.vhdx x.raw > out 2>&1
[ $? = 3 ] && [ "$(wc -l < out)" = 1 ] && [ -z "$(ls x.raw*  2> /dev/null)" ] || fail "convert of a cut image: $(cat out)"
"$H" convert a.raw dynamic.vhdx > out 2>&1 && fail "an existing file was overwritten"
exit $bad

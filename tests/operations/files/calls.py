# SPDX-License-Identifier: GPL-2.0-or-later
"""The rows of the table in docs/guide/files.md, other than locks."""
from agent import HOME
from cluster import wait_until

MIB = 1 << 20
NOBODY = 65534


def attributes(d):
    a, b, user = d.start(1, 2, 0)
    a.do("setxattr('f', 'user.a/b', b'x' * 65536), setxattr('f', 'trusted.t', b''), "
         "setxattr('.', 'security.NTACL', b'acl'), chmod('f', 0o644)")
    b.gives("getxattr('f', 'user.a/b') == b'x' * 65536, getxattr(f, 'trusted.t')", (True, b""))
    b.gives("sorted(listxattr('f') + listxattr('.'))", ["security.NTACL", "trusted.t", "user.a/b"])
    b.gives("setxattr('f', 'trusted.t', b'', XATTR_CREATE)", "EEXIST")
    b.gives("setxattr('f', 'user.none', b'', XATTR_REPLACE)", "ENODATA")
    user.gives(f"setuid({NOBODY}) or listxattr('f')", ["user.a/b"])
    user.gives("removexattr('f', 'user.a/b')", "EACCES")
    b.do("removexattr('f', 'user.a/b')")
    a.gives("getxattr('f', 'user.a/b')", "ENODATA")
    a.do("symlink('/etc/passwd', 's'), setxattr('s', 'trusted.l', b'1', follow_symlinks=False)")
    b.gives("listxattr('s', follow_symlinks=False)", ["trusted.l"])
    acl = "struct.pack('<I' + 'HHi' * 3, 2, 1, 6, -1, 4, 4, -1, 32, 4, -1)"
    for name in "system.posix_acl_access", "trusted.SGI_ACL_FILE", "trusted.holdfast.generation":
        a.gives(f"setxattr('f', '{name}', {acl})", "ENOTSUP")


def holes_and_copies(d):
    a, b = d.start(1, 2)
    a.do(f"data := urandom(3 * {MIB}), pwrite(f, data, 1 << 40), ftruncate(f, 1 << 41)")
    b.gives("lseek(f, 0, SEEK_DATA), lseek(f, 1 << 40, SEEK_HOLE)", (1 << 40, (1 << 40) + 3 * MIB))
    b.gives("lseek(f, 3 << 39, SEEK_DATA)", "ENXIO")
    d.cluster.shell(b.node, f"cd {d.path} && cp f sparse")
    a.gives("pread(rw('sparse'), len(data), 1 << 40) == data", True)
    a.gives(f"stat('sparse').st_size, stat('sparse').st_blocks * 512 < 8 * {MIB}", (1 << 41, True))
    b.do("fstat(f), g := rw('g')")
    done = 0
    while done < 2 * MIB:
        done += b(f"copy_file_range(f, g, {2 * MIB - done}, {(1 << 40) + 7 + done}, {5 + done})")
    a.gives(f"read(rw('g'), len(data)) == bytes(5) + data[7:7 + 2 * {MIB}]", True)
    b.gives("copy_file_range(f, g, 10, (1 << 41) - 3)", 3)


def partial_blocks(d):
    """A file that ends inside a block which is a hole, or is only allocated."""
    a, b = d.start(1, 2)
    a.do("ftruncate(f, 3), pwrite(f, b'x', 1), ftruncate(f, 5000), pwrite(f, b'y', 4999)")
    a.do("posix_fallocate(f, 0, 9000), pwrite(f, b'z', 8999)")
    b.gives("read(f, 9999)", b"\0x" + bytes(4997) + b"y" + bytes(3999) + b"z")


def vm_disk(d):
    """Neither a copy nor an attribute gets around the protection of a running VM's disk."""
    d.cluster.must("n1", "vm", "create", "guest", "--kernel", f"{HOME}/kernel", "--memory", "64M",
                   "--disk", "vol1/vm_disk/disk.img,size=4M")
    d.cluster.must("n1", "vm", "start", "guest", "--to", d.nodes[1])
    owner, stranger = d.start(0, 2)
    stranger.gives("write(f, b'x'), copy_file_range(rw('disk.img'), f, 1)", "EACCES")
    stranger.gives("copy_file_range(f, rw('disk.img'), 1, 0)", "EACCES")
    owner.gives("fstat(f), copy_file_range(f, rw('disk.img'), 1, 0)", "ETXTBSY")
    owner.gives("listxattr('disk.img')", [])
    owner.gives("removexattr('disk.img', 'trusted.holdfast.generation')", "ENOTSUP")
    d.cluster.must("n1", "vm", "stop", "guest", "--force")


def mappings(d):
    a, same, b = d.start(1, 1, 2)
    a.gives("ftruncate(f, 4096), mmap(f, 0)", "ENODEV")
    a.gives("setxattr('f', 'user.holdfast.cached', b'')", "EBUSY")
    a.do("setxattr('.', 'user.holdfast.cached', b''), mkdir('d'), g := rw('d/g')")
    a.do("ftruncate(g, 1 << 20), m := mmap(g, 0), m.write(b'first')")
    same.gives("[g := rw('d/g'), read(g, 5), close(g)][1]", b"first")
    b.gives("open('d/g', O_RDONLY)", "EBUSY")
    d.move_to(2)
    b.gives("truncate('d/g', 0)", "EBUSY")
    a.do("m.write(b' second'), m.close(), close(g)")
    b.gives("[g := rw('d/g'), read(g, 12), pwrite(g, b'third', 0), close(g)][1]", b"first second")
    for reader in a, b:
        reader.gives("mmap(open('d/g', O_RDONLY), 0, prot=1)[:12]", b"third second")
    a.gives("rw('d/g')", "EBUSY")
    a.gives("sql('db', 'pragma journal_mode=wal', 'create table t as select 7', "
            "'pragma journal_mode')", [("wal",)])
    b.gives("sql('db', 'select * from t')", [(7,)])


def names(d):
    a, user = d.start(1, 2)
    a.do("mkfifo('p'), link('p', 'p2'), symlink('x', 's'), link('s', 's2', follow_symlinks=False)")
    user.gives("stat('p').st_nlink, readlink('s2')", (2, "x"))
    a.gives("utime('f', ns=(0, -1500000001)) or stat('f').st_mtime_ns", -1500000001)
    user.do(f"setgid({NOBODY}), setuid({NOBODY}), open('u', O_CREAT, 0o6755)")
    a.gives("stat('u')[0:6:4]", (0o106755, NOBODY))
    a.gives("open('.', O_TMPFILE | O_RDWR)", "ENOTSUP")
    a.gives("ioctl(rw('clone'), 0x40049409, f)", "ENOTSUP")  # FICLONE


def overwrite(d):
    """A file's only user gets direct I/O, although it keeps writing through the owner."""
    for index in 0, 1:
        a, = d.start(index)
        a.do(f"g := rw('{index}'), write(g, bytes({MIB}))")
        a.begin("repeat(lambda: pwrite(g, bytes(4096), 0)) and unlink('stop')")
        wait_until(d.cluster.setup_s, "stuck",
                   lambda: "" if d.access(index)["layouts"] or a.answered() else "no layout")
        d.cluster.shell(a.node, f"touch {d.path}/stop")
        a.ends()


TESTS = attributes, holes_and_copies, partial_blocks, vm_disk, mappings, names, overwrite

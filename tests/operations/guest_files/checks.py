# SPDX-License-Identifier: GPL-2.0-or-later
"""The commands `backup-file list`, `extract` and `close`."""
import json
import os
import re
import socket
from pathlib import Path

from cluster import wait_until
from guest_files.world import MODIFIED_S, NODE, SHARED, TREE, refused, tree_read

XFS = "/hftest:data"


def problems(reply, kind):
    return {os.path.basename(p["path"]): p["text"]
            for p in reply.body["problems"] if p["kind"] == kind}


def refusals(c):
    """None of these starts an appliance."""
    library = "/usr/lib/x86_64-linux-gnu/libguestfs.so.0"
    c.shell(NODE, f"mv {library} /root")
    reply = c.list()
    c.shell(NODE, f"mv /root/libguestfs.so.0 {library}")
    refused(reply, "apt install libguestfs-xfs")
    refused(c.list("--point", "99"), "has no backup 99")
    refused(c.list("C:\\Users"), "separate directories with /")
    refused(c.list("/disk1/../x"), "is not allowed")
    refused(c.extract("/disk1", to=Path("nowhere"))[0], "No such file or directory")
    refused(c.ctl(NODE, "backup-file", "list", "files", "--target", "x"), "no backup-target")
    busy = "".join(f"flock /run/holdfast/files/{slot} " for slot in range(4))
    assert "which is the limit" in c.shell(
        NODE, f"mkdir -p /run/holdfast/files; ! {busy} clusterctl backup-file list files "
              "--target nas 2>&1")
    assert c.metric("appliances") == 0


def file_systems(c):
    found = c.entries("/")
    print(c.shell(NODE, "clusterctl backup-file list files --target nas"))
    assert [found[f"disk1-part{n}"]["filesystem"] for n in range(1, 6)] == [
        "ntfs", "ntfs", "BitLocker", "crypto_LUKS", "ext4"], found
    assert found["disk1-part1"]["label"] == "Données 1"
    for path, text in (("disk1-part3/x", "encrypted with BitLocker"), ("disk1-part4", "with LUKS"),
                       ("hftest:lost", "may be missing"), ("C:", "no such file system"),
                       ("disk1-part1/nothing", "No such file")):
        refused(c.list(path), text)


def contents(c):
    for path in ("/disk1-part1/USERS/tree", "disk1-part2/tree/", "/disk1-part5/tree",
                 f"{XFS}/tree"):
        reply, to = c.extract(path)
        assert not reply.status and reply.body["files"] == len(TREE), reply.body
        assert tree_read(to / "tree") == TREE, path
        assert ("hibernated" in reply.body["warning"]) == ("part2" in path), reply.body
        zeros = (to / "tree/a/zeros").stat()
        assert zeros.st_mtime == MODIFIED_S and zeros.st_blocks < 1024, zeros
    reply, to = c.extract("/disk1-part1/Dedup")
    refused(reply, "only Windows can read")
    assert not os.listdir(to / "Dedup")


def odd_files(c):
    reply, to = c.extract("/disk1-part5/odd")
    assert not reply.status, reply.body
    assert set(problems(reply, "skipped")) == {"null", "fifo", "absolute", "up"}
    assert tree_read(to / "odd") == dict.fromkeys(
        ("line\nbreak", "\x1b[2J", "latin\udce9", "back\\slash", "...", "suid", "inside"), b"odd\n")
    assert (to / "odd/suid").stat().st_mode & 0o7777 == 0o700
    text = c.shell(NODE, "clusterctl backup-file list files disk1-part5/odd --target nas")
    assert "line\\x0abreak" in text and "\x1b" not in text, text
    assert tree_read(c.extract("/disk1-part5/odd/latin\\xe9")[1]) == {"latin\udce9": b"odd\n"}
    refused(c.extract("/disk1-part5/odd/fifo")[0], "FIFO")


def destinations(c):
    path = "/disk1-part5/odd/suid"
    _, to = c.extract(path)
    (to / "suid").write_text("mine")
    refused(c.extract(path, to=to)[0], "--overwrite")
    assert tree_read(to) == {"suid": b"mine"}
    assert not c.extract(path, "--overwrite", to=to)[0].status
    assert tree_read(to) == {"suid": b"odd\n"}


def large(c):
    assert list(c.entries(f"{XFS}/many")) == [f"{n:06}" for n in range(100000)]
    refused(c.extract(f"{XFS}/endless")[0], "the destination has only")
    # Emulation is too slow for all of 5 GiB, so the last part is read as clusterctl reads it.
    slot = f"/proc/{c.backend.running[NODE][1]}/root/run/holdfast/files/0"
    request = {"id": 1, "do": "read", "path": f"{XFS}/huge", "offset": 5 << 30,
               "backup": json.loads(Path(slot).read_text())}
    with socket.socket(socket.AF_UNIX) as session, open(os.memfd_create("part"), "rb") as part:
        session.connect(f"{slot}.sock")
        socket.send_fds(session, [json.dumps(request).encode() + b"\n"], [part.fileno()])
        assert json.loads(session.recv(4096))["result"]["size"] == (5 << 30) + 7
        assert os.pread(part.fileno(), 100, 0) == b"the end"


def corruption(c):
    refused(c.list("/disk1-part7"), "damaged or unsupported")
    reply = c.list("/disk1-part6/holed")
    refused(reply, "entries may be missing")
    assert 0 < len(reply.body["entries"]) < 200
    reply, to = c.extract("/disk1-part6")
    assert reply.status == 1, reply
    assert {"inode", "late", "holed", "slash"} <= set(problems(reply, "failed")), reply.body
    assert os.listdir(to) == ["disk1-part6"]
    assert set(os.listdir(to / "disk1-part6")) == {"good", "holed", "lost+found", "slash"}
    assert (to / "disk1-part6/good").read_text() == "good\n"
    assert "tree" in c.entries("/disk1-part5")


def confinement(c):
    c.entries("/")
    pid, = c.appliances()
    status = dict(line.split(":", 1)
                  for line in c.shell(NODE, f"cat /proc/{pid}/status").splitlines())
    assert "0" not in (status["Uid"] + status["Gid"] + status["Groups"]).split(), status
    assert [int(status[key], 16) for key in ("CapPrm", "NoNewPrivs", "Seccomp")] == [0, 1, 2]
    assert "eth0" not in c.shell(NODE, f"cat /proc/{pid}/net/dev")
    assert not c.shell(NODE, f"ls -A /proc/{pid}/root/run")
    assert "/shared" not in c.shell(NODE, f"ls -l /proc/{pid}/fd /proc/{int(status['PPid'])}/fd")
    c.call(NODE, "send_signal", "clusterd", 9)
    c.settle(c.nodes, c.setup_s)
    c.entries("/")
    assert c.appliances() == [pid] and c.metric("appliances") == 1


def guide(c):
    page = (Path(__file__).parent / "../../../docs/guide/restore.md").read_text()
    for line in re.findall(r"n1# (clusterctl backup-file .*)", page):
        c.shell(NODE, line.replace(" web ", " files ").replace("alice", "tree"))
    c.shell(NODE, "diff -r /var/tmp/tree /shared/disks/tree")


def crash(c):
    """In the middle of a file."""
    to = Path(SHARED, "crash")
    to.mkdir()
    c.call(NODE, "spawn", ["clusterctl", "backup-file", "extract", "files", f"{XFS}/huge",
                           "/shared/crash", "--target", "nas"])
    wait_until(c.setup_s, "stuck", lambda: "" if os.listdir(to) else "no partial file")
    c.shell(NODE, f"kill -9 {c.appliances()[0]}")
    status, _, errors = c.call(NODE, "collect", 60)
    assert status == 1 and "appliance has crashed" in errors and not os.listdir(to), errors
    wait_until(60, "stuck", lambda: "the session stays" if c.metric("appliances") else "")


def damaged_image(c):
    """Its checksum does not say which files are wrong."""
    image = max(Path(SHARED, "nas").rglob("*.qcow2"), key=lambda path: path.stat().st_size)
    image.write_bytes(image.read_bytes().replace(b"text\r\n", b"TEXT\r\n", 1))
    refused(c.ctl(NODE, "backup-target", "verify", "nas", "files"), "damaged")
    refused(c.list(), "select another with --point")


def repository(c):
    """A flipped bit fails the file that it hits, and the session goes on."""
    directory = "/disk1-part2/tree/a/b"
    c.shell(NODE, "mkdir /shared/repo")
    c.back_up("repo", "repo:/shared/repo")
    reply, to = c.extract(f"{XFS}/tree")
    assert not reply.status and reply.body["verified"], reply.body
    assert tree_read(to / "tree") == TREE
    c.entries(directory)
    # The appliance has cached the metadata, but not the file's data.
    for pack in Path(SHARED, "repo/data").glob("*/*"):
        with open(pack, "r+b") as file:
            for offset in range(1 << 20, pack.stat().st_size, 1 << 20):
                byte, = os.pread(file.fileno(), 1, offset)
                os.pwrite(file.fileno(), bytes([byte ^ 1]), offset)
    reply, to = c.extract(f"{directory}/random")
    refused(reply, "damaged")
    assert not os.listdir(to) and "random" in c.entries(directory)
    assert c.must(NODE, "backup-file", "close", "files")["closed"] >= 1
    assert not c.appliances() and not list(Path(SHARED, "repo/locks").glob("*"))

# SPDX-License-Identifier: GPL-2.0-or-later
"""The contract on a directory, and what only a directory can suffer."""
import errno
import os
import subprocess
import tempfile
from pathlib import Path

from contract import ABSENT, CONFIG, INDEX, LOCK, PACK, Case, Contract, Driver, path_of


class Directory(Contract, Case):
    many = 20

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.settings = {"location": str(self.root), "create": True}
        self.open()

    def plant(self, path):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).touch()

    def stored(self, path):
        return (self.root / path).read_bytes()

    def paths(self):
        return sorted(str(path.relative_to(self.root))
                      for path in self.root.rglob("*") if path.is_file() and path.name != "reserve")

    def durability_check(self):
        """A power cut loses what is unsynced: no named file's data, and nothing after the call."""
        files, directories = set(), set()
        for call, place, name in self.reply["trace"]:
            if call == "write":
                files.add(place)
            elif call == "fsync":
                files.discard(place)
                directories.discard(place)
            elif not name.startswith("tmp"):
                self.assertFalse(files, "an object appears before its data is stable")
                directories.add(os.path.dirname(f"{place}/{name}"))
        self.assertTrue(self.reply["trace"])
        self.assertFalse(directories, "a power cut would undo the call")

    def test_power_cut(self):
        for kind in PACK, CONFIG, PACK:
            name = self.put(kind, b"data")
            self.durability_check()
        for do in "replace", "remove":
            self.call(do, PACK, name, data="00")
            self.durability_check()

    def test_shares_without_exclusive_rename_or_links(self):
        nfs = {"renameat2": errno.EINVAL}
        for fail in nfs, nfs | {"linkat": errno.EOPNOTSUPP}:
            name = self.put(INDEX, b"first", fail=fail)
            self.durability_check()
            self.call("put", INDEX, name, data="00", fail=fail, error=errno.EEXIST)
            self.assertEqual(self.load(INDEX, name), b"first")
            self.call("remove", INDEX, name)
        self.assertEqual(self.paths(), [])

    def test_failed_put_leaves_nothing(self):
        self.put(CONFIG, b"config")
        for call in "write", "fsync", "renameat2":
            for fault, error, says in ((errno.EDQUOT, errno.ENOSPC, "^the target is full"),
                                       (errno.EROFS, errno.EROFS, "^the target is read-only"),
                                       (errno.ENOENT, errno.EIO, "cannot write")):
                self.put(INDEX, b"data", fail={call: fault}, error=error, says=says)
                self.assertEqual(self.paths(), ["config"])

    def test_full_target_has_space_for_a_prune(self):
        self.put(PACK, b"backup", fail={"free_mib": 60}, error=errno.ENOSPC)
        self.put(PACK, b"prune", fail={"free_mib": 60}, use_headroom=True)
        self.put(PACK, b"more", fail={"free_mib": 10}, use_headroom=True, error=errno.ENOSPC)
        self.put(LOCK, b"lock", fail={"free_mib": 10})

    def test_prune_on_a_share_that_others_have_filled(self):
        mount = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=6m tmpfs "$0" && exec "$@"',
                 self.root]
        if subprocess.run([*mount, "true"], capture_output=True).returncode:
            self.skipTest("needs user and mount namespaces")
        self.driver = Driver(*mount)
        self.addCleanup(self.driver.close)
        share = Path(f"/proc/{self.driver.process.pid}/root{self.root}")
        self.open()
        self.put(CONFIG, b"config")
        self.assertRaises(OSError, (share / "other").write_bytes, bytes(6 << 20))
        self.put(LOCK, b"backup", error=errno.ENOSPC, says="^the target is full")
        self.put(LOCK, b"prune", use_headroom=True)
        (share / "other").unlink()
        self.call("tidy")
        self.assertEqual(os.listdir(share / "tmp"), ["reserve"])

    def test_unmounted_share_is_not_empty(self):
        self.put(CONFIG, b"config")
        (self.root / "config").unlink()
        for do in "put", "load", "stat", "list", "remove":
            self.call(do, PACK, ABSENT, error=errno.ENOTCONN, says="is the share mounted")
        self.open(create=False, error=errno.ENOTCONN, says="is the share mounted")
        self.open(location=f"{self.root}/absent", error=errno.ENOTCONN)
        self.assertEqual(self.paths(), [])

    def test_only_old_leftovers_are_deleted(self):
        for path in "tmp/put-old", "locks/put-old", "tmp/other":
            self.plant(path)
            os.utime(self.root / path, (0, 0))
        self.plant("tmp/put-new")
        self.call("tidy")
        self.assertEqual(self.paths(), ["tmp/other", "tmp/put-new"])

    def test_reader_writes_only_locks(self):
        self.put(CONFIG, b"config")
        self.confine(f"{self.root}/locks")
        self.call("remove", LOCK, self.put(LOCK, b"lock"))
        self.put(PACK, b"data", error=errno.EACCES)

    def test_special_files_are_damage(self):
        self.put(CONFIG, b"config")
        os.mkfifo(self.root / path_of(INDEX, ABSENT))
        (self.root / path_of(LOCK, ABSENT)).symlink_to("../config")
        for kind in INDEX, LOCK:
            self.load(kind, ABSENT, error=errno.EUCLEAN, says="not a regular file")

    def test_no_object_lock(self):
        self.call("audit")
        self.call("repair", error=errno.EINVAL)
        self.open(retain_ms=1000, error=errno.EINVAL, says="needs an S3 bucket")

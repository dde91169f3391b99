# SPDX-License-Identifier: GPL-2.0-or-later
"""What backend.h promises, for every backend."""
import errno
import json
import os
import subprocess
import time
import unittest

from s3_client import sha256

CONFIG, KEY, LOCK, SNAPSHOT, INDEX, PACK, NOTE = range(7)
DIRECTORIES = {KEY: "keys", LOCK: "locks", SNAPSHOT: "snapshots", INDEX: "index", PACK: "data",
               NOTE: "notes"}
ABSENT = "0" * 64


def path_of(kind, name):
    if kind == CONFIG:
        return "config"
    return f"data/{name[:2]}/{name}" if kind == PACK else f"{DIRECTORIES[kind]}/{name}"


class Driver:
    def __init__(self, *wrapper):
        self.process = subprocess.Popen(
            [*wrapper, "./storage_driver"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, env=os.environ | {"no_proxy": "*"})

    def ask(self, request):
        print(json.dumps(request), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def close(self):
        self.process.communicate()
        assert self.process.returncode == 0, "the driver has failed"


class Case(unittest.TestCase):
    """setUp() provides `settings`. `reply` is that of the last call."""
    driver, mutant, lock = None, 0, False

    def call(self, do, kind=CONFIG, name="", error=0, says="", **members):
        self.reply = self.driver.ask({"do": do, "type": kind, "name": name, **members})
        self.assertEqual(self.reply["rc"], -error, self.reply["error"])
        self.assertRegex(self.reply["error"], says or ("." if error > 0 else "^"))
        return self.reply["value"]

    def open(self, **changes):
        self.call("open", mutant=self.mutant, **self.settings | changes)

    def confine(self, writable):
        self.driver = Driver()
        self.addCleanup(self.driver.close)
        reply = self.driver.ask({"do": "open", "confine": writable, **self.settings})
        if reply["rc"] in (-errno.ENOSYS, -errno.EOPNOTSUPP) and "Landlock" in reply["error"]:
            self.skipTest("needs Landlock")
        self.assertEqual(reply["rc"], 0, reply["error"])

    def put(self, kind, data, **options):
        self.call("put", kind, sha256(data), data=data.hex(), **options)
        return sha256(data)

    def load(self, kind, name="", limit=1 << 30, **options):
        return bytes.fromhex(self.call("load", kind, name, len=limit, **options))

    def get(self, name, offset, length, **options):
        return bytes.fromhex(self.call("get", PACK, name, offset=offset, len=length, **options))

    def names(self, kind, **options):
        return sorted(name for name, _, _ in self.call("list", kind, **options))

    def put_together(self, kind, contents):
        return [reply["rc"] for reply in self.driver.ask(
            [{"do": "put", "type": kind, "name": sha256(data), "data": data.hex()}
             for data in contents])]


class Contract:
    """Needs plant(), stored() and paths(), which bypass the backend, and `many`."""

    def test_each_type_in_restics_layout(self):
        for kind in DIRECTORIES:
            data = b"" if kind == NOTE else b"<Error><Code>NoSuchKey</Code></Error>"
            self.assertEqual(self.names(kind), [])
            name = self.put(kind, data)
            self.assertEqual(self.stored(path_of(kind, name)), data)
            self.assertEqual(self.load(kind, name), data)
            found = self.call("stat", kind, name)
            self.assertEqual(found[:2], [name, len(data)])
            self.assertAlmostEqual(found[2] / 1000, time.time(), delta=600)
            self.assertEqual(self.call("list", kind), [found])
            self.call("remove", kind, name)
            self.load(kind, name, error=errno.ENOENT)
        self.assertEqual(self.paths(), [])
        self.assertEqual(self.reply["calls"], 7 * len(DIRECTORIES))

    def test_ranges_and_limits(self):
        data = os.urandom(70000)
        name = self.put(PACK, data)
        for offset, length in (0, 1), (0, 70000), (69999, 1), (123, 4567), (5, 0):
            self.assertEqual(self.get(name, offset, length), data[offset:offset + length])
        for offset, length in (69999, 2), (70000, 1), (1 << 40, 1), ((1 << 63) - 1, 2):
            self.get(name, offset, length, error=errno.ERANGE)
        self.get(self.put(PACK, b""), 0, 1, error=errno.ERANGE)
        self.assertEqual(self.load(PACK, name, 70000), data)
        for limit in 0, 69999:
            self.load(PACK, name, limit, error=errno.EFBIG)

    def test_missing_objects_and_bad_names(self):
        for do in "get", "load", "stat":
            self.call(do, PACK, ABSENT, len=1, error=errno.ENOENT, says=ABSENT)
        self.load(CONFIG, error=errno.ENOENT)
        self.call("remove", PACK, ABSENT)
        for name in "", "../config", "A" * 64, ABSENT + "0":
            self.call("put", INDEX, name, error=errno.EINVAL, says="64 hexadecimal digits")
            self.call("remove", INDEX, name, error=errno.EINVAL)
        self.assertEqual(self.paths(), [])

    def test_nothing_is_rewritten(self):
        for kind in CONFIG, INDEX:
            name = self.put(kind, b"first")
            self.put(kind, b"first")
            for other in b"other", b"longer one":
                self.call("put", kind, name, data=other.hex(), error=errno.EEXIST)
            self.assertEqual(self.stored(path_of(kind, name)), b"first")

    def test_replace_only_without_object_lock(self):
        self.put(CONFIG, b"damaged")
        self.call("replace", data=b"good".hex(), error=errno.EOPNOTSUPP if self.lock else 0)
        self.assertEqual(self.load(CONFIG), b"damaged" if self.lock else b"good")
        self.assertEqual(self.paths(), ["config"])

    def test_one_of_several_creators_wins(self):
        contents = [b"config %d" % number for number in range(4)]
        results = self.put_together(CONFIG, contents)
        self.assertEqual(sorted(results), [-errno.EEXIST] * 3 + [0])
        self.assertEqual(self.load(CONFIG), contents[results.index(0)])

    def test_long_listing(self):
        contents = [b"%d" % number for number in range(self.many)]
        for start in range(0, self.many, 8):
            self.assertFalse(any(self.put_together(PACK, contents[start:start + 8])))
        strays = ["data/00/a b+%41<&\x01\u00e4", f"data/00/{ABSENT}.tmp", f"data/11/{ABSENT}"]
        for path in strays:
            self.plant(path)
        self.assertEqual(len(self.names(PACK, stop=7, error=-7)), 1)
        self.assertEqual(self.names(PACK, remove=True), sorted(map(sha256, contents)))
        self.assertEqual(self.paths(), sorted(strays))

    def test_confined_worker(self):
        before = self.put(PACK, b"before")
        self.confine(self.settings["location"])
        self.assertEqual(self.put_together(PACK, [b"a", b"a"]), [0, 0])
        self.assertEqual(self.load(PACK, before), b"before")
        self.call("remove", PACK, before)
        self.assertEqual(self.names(PACK), [sha256(b"a")])

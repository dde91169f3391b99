# SPDX-License-Identifier: GPL-2.0-or-later
"""The contract and object lock, on the mock and on a real server alike."""
import errno
import itertools

from contract import CONFIG, INDEX, KEY, LOCK, NOTE, PACK, SNAPSHOT, Case, Contract, path_of
from s3_client import ACCESS_KEY, SECRET_KEY, Bucket, lifecycle, locked_for

PREFIX = "site 1/b\u00fcro+&=/"
HOUR_MS = 3600000
FOUND = -1  # as `error`: the result 1 of an audit or repair
NUMBERS = itertools.count()


class S3Case(Case):
    server, retain_ms = None, 0

    def setUp(self):
        self.server.reset()
        self.many = self.server.page_size + 7
        self.bucket = Bucket(self.server, f"bucket-{next(NUMBERS)}")
        self.bucket.create(self.lock)
        self.settings = {"location": f"s3:http://{self.server.host}/{self.bucket.name}/{PREFIX}",
                         "access_key": ACCESS_KEY, "secret_key": SECRET_KEY,
                         "retain_ms": self.retain_ms, "patience_ms": 1}
        self.open()

    def plant(self, path, data=b"junk", headers=()):
        self.bucket.must("PUT", PREFIX + path, body=data, headers=headers)

    def stored(self, path):
        return self.bucket.must("GET", PREFIX + path)

    def paths(self):
        return sorted(key.removeprefix(PREFIX) for key, _ in self.bucket.versions())


class Plain(Contract, S3Case):
    def test_wrong_settings(self):
        self.open(retain_ms=HOUR_MS, error=errno.EINVAL, says="has no object lock")
        self.open(secret_key="wrong", error=errno.EPERM, says="^the secret key is wrong")
        self.open(access_key="wrong", error=errno.EPERM, says="not know the access key")
        self.open(access_key="", error=errno.EINVAL, says="access key is missing")
        self.open(access_key="a\r\nb: c", error=errno.EINVAL, says="one line")
        self.open(region="us-west-2", error=errno.EREMOTE, says="region eu-test-1, not us-west-2")
        self.open(location=f"s3:http://{self.server.host}/absent", error=errno.ENOTCONN,
                  says="^the bucket does not exist")

    def test_large_put_can_be_repeated(self):
        data = bytes(1100000)
        self.assertEqual(self.put(PACK, data), self.put(PACK, data))
        self.assertEqual(self.reply["retries"], 0)

    def test_host_style(self):
        name = self.put(PACK, b"data")
        self.open(style="host",
                  location=self.settings["location"].replace("127.0.0.1", "localhost"))
        self.assertEqual(self.names(PACK), [name])
        self.assertEqual(self.load(PACK, name), b"data")

    def test_no_repository_under_a_rule_that_expires_it(self):
        expire = "<Expiration><Days>30</Days></Expiration>"
        self.bucket.must("PUT", query={"lifecycle": ""}, body=lifecycle(expire, "site"))
        self.put(CONFIG, b"config", error=errno.EINVAL, says="lifecycle rule .* expires")
        self.bucket.must("PUT", query={"lifecycle": ""}, body=lifecycle(expire, "logs/"))
        self.put(CONFIG, b"config")


class Versioned(Contract, S3Case):
    lock = True


class ObjectLock(S3Case):
    lock, retain_ms = True, HOUR_MS

    def test_thief(self):
        kinds = CONFIG, KEY, SNAPSHOT, INDEX, *[PACK] * 5
        objects = {(kind, self.put(kind, b"data %d" % number)): b"data %d" % number
                   for number, kind in enumerate(kinds)}
        self.assertEqual(self.call("audit"), [9, 0, 0])
        self.assertEqual(len(self.bucket.ravage()), 9)
        self.bucket.must("PUT", query={"lifecycle": ""}, body=lifecycle(
            "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
            "</NoncurrentVersionExpiration>"))
        self.open(retain_ms=0)
        for (kind, name), data in objects.items():
            self.assertEqual(self.load(kind, name), data)
            self.call("remove", kind, name, error=errno.EBUSY, says="locked until")
        self.assertEqual(self.reply["tampered"], 9)
        self.assertEqual(self.names(PACK), sorted(name for kind, name in objects if kind == PACK))
        self.put(CONFIG, b"another repository", error=errno.EEXIST)
        self.call("audit", error=FOUND, says="^tampering since .* 9 of 9 .* lifecycle rule")
        self.assertEqual(self.call("repair"), [9, 9, 0])
        self.open()
        for (kind, name), data in objects.items():
            self.assertEqual(self.stored(path_of(kind, name)), data)
            self.assertEqual(self.load(kind, name), data)
        self.assertEqual(self.call("audit"), [9, 0, 0])
        self.assertEqual(self.reply["tampered"], 0)

    def test_retention_only_grows_and_is_the_originals(self):
        name = self.put(PACK, b"data")
        self.plant(path_of(PACK, name))
        until_ms = self.call("retained", PACK, name)
        self.assertAlmostEqual(until_ms, self.server.now() * 1000 + HOUR_MS, delta=HOUR_MS / 6)
        requests = self.reply["requests"]
        self.call("retain", PACK, name, until_ms=until_ms + HOUR_MS)
        self.assertEqual(self.reply["requests"], requests + 1)
        self.call("retain", PACK, name, until_ms=until_ms)
        self.call("repair")
        self.assertEqual(self.call("retained", PACK, name), until_ms + HOUR_MS)
        self.assertEqual(self.paths(), [path_of(PACK, name)])

    def test_expired_object_is_deleted_for_good(self):
        self.open(retain_ms=5000)
        name = self.put(PACK, b"data")
        self.plant(path_of(PACK, name))
        self.bucket.must("DELETE", PREFIX + path_of(PACK, name))
        self.server.wait_until(self.call("retained", PACK, name) / 1000 + 3)
        self.call("remove", PACK, name)
        self.assertEqual(self.paths(), [])

    def test_junk_never_replaces_a_removed_object(self):
        self.open(retain_ms=0)
        name = self.put(INDEX, b"data")
        self.assertEqual(self.call("retained", INDEX, name), 0)
        self.plant(path_of(INDEX, name), headers=locked_for(3600))
        self.call("remove", INDEX, name, error=errno.EBUSY)
        self.assertEqual(self.load(INDEX, name), b"data")

    def test_legal_hold(self):
        self.open(retain_ms=0)
        name = self.put(PACK, b"data")
        self.bucket.must("PUT", PREFIX + path_of(PACK, name), {"legal-hold": ""},
                         b"<LegalHold><Status>ON</Status></LegalHold>")
        self.call("remove", PACK, name, error=errno.EBUSY, says="legal hold")

    def test_locks_and_notes_can_always_be_removed(self):
        for kind in NOTE, LOCK:
            name = self.put(kind, b"data")
            self.call("remove", kind, name)
        self.assertEqual(self.paths(), [])
        self.plant(path_of(LOCK, name), headers=locked_for(3600))
        self.call("remove", LOCK, name)
        self.assertEqual(self.names(LOCK), [])
        self.call("audit")

    def test_flood_of_versions(self):
        self.open(retain_ms=0)
        name = self.put(PACK, b"data")
        for _ in range(33):
            self.plant(path_of(PACK, name))
            self.bucket.must("DELETE", PREFIX + path_of(PACK, name))
        self.assertEqual(self.get(name, 1, 2), b"at")
        self.call("remove", PACK, name)
        self.assertEqual(self.paths(), [])

    def test_repair_keeps_the_only_good_version(self):
        self.open(retain_ms=0)
        good, lost = self.put(PACK, b"good"), self.put(PACK, b"lost")
        for name in good, lost:
            self.call("remove", PACK, name)
            self.plant(path_of(PACK, name))
            self.plant(path_of(PACK, name), b"good")
        self.assertEqual(self.call("repair", error=FOUND, says="1 have no original"), [2, 1, 1])
        self.assertEqual(self.load(PACK, good), b"good")

# SPDX-License-Identifier: GPL-2.0-or-later
"""What only the mock can do to the S3 backend, and the parts that need no server."""
import errno
import ssl
import subprocess
import tempfile
import threading
from pathlib import Path

from contract import CONFIG, INDEX, PACK, Case, path_of
from on_s3 import FOUND, HOUR_MS, S3Case
from s3_client import lifecycle, sha256
from s3_mock import Mock, error, tags

TRANSIENT = (error(500, "InternalError"), error(503, "SlowDown"), error(400, "RequestTimeout"),
             error(409, "ConditionalRequestConflict"), error(200, "InternalError"), (429, "", {}),
             (200, "<html>Please log in</html>", {}), "drop", "cut", "damage")


class Faults(S3Case):
    lock = True

    def test_transient_faults_are_retried(self):
        name = sha256(b"data")
        for fault in TRANSIENT:
            with self.subTest(fault):
                self.server.faults = [fault]
                self.put(PACK, b"data")
                self.server.faults = [fault]
                self.assertEqual(self.names(PACK), [name])
                self.server.faults = [fault]
                self.assertEqual(self.load(PACK, name), b"data")
                self.assertEqual(self.paths(), [path_of(PACK, name)])
                self.server.faults = [None, fault]
                self.call("remove", PACK, name)
                self.assertEqual(self.paths(), [])

    def test_patience_and_stall(self):
        self.open(patience_ms=600000, stall_s=1)
        self.server.faults = ["stall", *[error(503, "SlowDown")] * 3]
        self.assertEqual(self.names(PACK), [])
        self.assertGreaterEqual(self.reply["retries"], 4)

    def test_lasting_faults_never_mean_missing(self):
        name = self.put(PACK, b"data")
        self.names(PACK)
        for fault, number, says in (
                (error(503, "SlowDown"), errno.EIO, r"\(HTTP 503 SlowDown\), 3 times: cannot"),
                (error(404, "NoSuchBucket"), errno.ENOTCONN, "^the bucket does not exist"),
                (error(403, "AccessDenied"), errno.EACCES, "lacks the permission"),
                (error(403, "QuotaExceeded"), errno.ENOSPC, "^the target is full"),
                (error(403, "InvalidObjectState"), errno.ENOMEDIUM, "archived"),
                (error(307, "TemporaryRedirect"), errno.EREMOTE, "redirects"),
                ((404, "<html>Not found</html>", {}), errno.EINVAL, "not valid S3"),
                ((200, "", {}), errno.EIO, "not valid S3")):
            for do in "put", "get", "stat", "list":
                self.server.faults = [fault] * 3
                self.call(do, PACK, name, len=1, data=b"data".hex(), error=number, says=says)

    def test_one_unreadable_object_is_damage(self):
        self.put(CONFIG, b"config")
        name = self.put(INDEX, b"data")
        self.names(INDEX)
        for fault in error(403, "InvalidObjectState"), error(400, "InvalidRequest"):
            self.server.faults = [fault]
            self.load(INDEX, name, error=errno.EUCLEAN, says=name)
        self.server.faults = [error(403, "AccessDenied")] * 2
        self.load(INDEX, name, error=errno.EACCES, says=name)

    def test_wrong_ranges(self):
        name = self.put(PACK, b"data")
        self.names(PACK)
        for fault in ((206, "da", {"Content-Range": "bytes 0-1/4"}), (200, "data", {"ETag": "x"}),
                      (206, "a", {"Content-Range": "bytes 1-1/4"}), (206, "at", {}),
                      (206, "ata", {"Content-Range": "bytes 1-2/4"})):
            self.server.faults = [fault] * 3
            self.get(name, 1, 2, error=errno.EIO, says="range")

    def test_incomplete_listings(self):
        more = tags(IsTruncated="true", NextKeyMarker="a")
        for text, number in ((more, errno.EPROTO), ("", errno.EIO), ("<Version>", errno.EIO),
                             (tags(IsTruncated="true"), errno.EIO)):
            self.server.faults = [(200, tags(ListVersionsResult=text), {})] * 3
            self.names(PACK, error=number)
        self.server.faults = []
        name = self.put(PACK, b"after an empty page")
        self.server.faults = [(200, tags(ListVersionsResult=more), {})]
        self.assertEqual(self.names(PACK), [name])

    def test_retention_counts_from_the_servers_clock(self):
        for self.server.skew_s in 40 * 86400, -40 * 86400:
            self.open(retain_ms=HOUR_MS)
            until_ms = self.call("retained", PACK, self.put(PACK, b"%d" % self.server.skew_s))
            self.assertAlmostEqual(until_ms, self.server.now() * 1000 + HOUR_MS, delta=HOUR_MS / 6)
        self.server.skew_s = 0
        until_ms = self.call("retained", PACK, self.put(PACK, b"after a jump"))
        self.assertAlmostEqual(until_ms, self.server.now() * 1000 + HOUR_MS, delta=HOUR_MS / 6)

    def test_lesser_servers(self):
        self.server.faults = [error(501, "NotImplemented")]
        self.assertEqual(self.load(INDEX, self.put(INDEX, b"data")), b"data")
        self.server.faults = [error(403, "AccessDenied")]
        self.open(retain_ms=HOUR_MS, error=errno.EACCES, says="object lock setting")
        self.server.honors_lock = False
        self.open(retain_ms=HOUR_MS)
        self.put(PACK, b"data", error=errno.EPROTO, says="has not locked")

    def test_rule_that_archives(self):
        rule = tags(NoncurrentVersionTransition=tags(StorageClass="DEEP_ARCHIVE"))
        self.bucket.must("PUT", query={"lifecycle": ""}, body=lifecycle(rule))
        self.call("audit", error=FOUND, says="lifecycle rule .* archives")

    def test_parallel_requests_reuse_their_connections(self):
        self.server.peers, self.server.barrier = set(), threading.Barrier(8, timeout=120)
        for turn in range(2):
            self.assertEqual(self.put_together(PACK, [bytes([turn, n]) for n in range(8)]), [0] * 8)
        self.assertEqual(len(self.server.peers), 8)

    def test_private_ca(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run("openssl req -x509 -newkey ed25519 -nodes -keyout key -out ca -subj /CN=s3 "
                       "-addext subjectAltName=IP:127.0.0.1".split(), cwd=directory, check=True,
                       capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(directory / "ca", directory / "key")
        server = Mock(tls=tls)
        self.addCleanup(server.close)
        server.buckets = self.server.buckets
        location = f"s3:{server.host}/{self.bucket.name}"
        self.settings |= {"location": location, "ca_pem": (directory / "ca").read_text()}
        self.open()
        self.assertEqual(self.load(PACK, self.put(PACK, b"data")), b"data")
        self.open(ca_pem="", error=errno.ENOTCONN, says="not trusted")
        self.open(ca_pem="nonsense", error=errno.EINVAL, says="CA certificates")
        self.open(location=location.replace("127.0.0.1", "localhost"), error=errno.ENOTCONN,
                  says="not trusted")


class Offline(Case):
    """These calls only compute."""

    def test_examples_of_amazons_reference(self):
        for path, query, more, signature in (
                ("/test.txt", "", {"range": "bytes=0-9"},
                 "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"),
                ("/", "lifecycle=", {},
                 "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
                ("/", "max-keys=2&prefix=J", {},
                 "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")):
            headers = {"host": "examplebucket.s3.amazonaws.com", **more,
                       "x-amz-content-sha256": sha256(b""), "x-amz-date": "20130524T000000Z"}
            signed = self.call("sign", path=path, query=query, headers=headers,
                               secret_key="wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")
            self.assertEqual(signed[-64:], signature)

    def test_locations(self):
        regional = "s3.eu-west-1.amazonaws.com"
        for location, expected in {
                "s3:nas/abc": [True, "nas", "abc", "", "us-east-1", False],
                "s3://NAS:443/abc//a//b/": [True, "nas", "abc", "a/b/", "us-east-1", False],
                "s3:http://[::1]:9000/abc/": [False, "[::1]:9000", "abc", "", "us-east-1", False],
                f"s3:https://{regional}/abc": [True, regional, "abc", "", "eu-west-1", True],
                f"s3:{regional}/a.c": [True, regional, "a.c", "", "eu-west-1", False]}.items():
            self.assertEqual(self.call("endpoint", location=location), expected)
        for region, host in ("eu-west-1", regional), ("x.example/", "s3.amazonaws.com"):
            found = self.call("endpoint", location="s3:s3.amazonaws.com/abc", relocate=region)
            self.assertEqual(found[1], host)
        for location in ("", "nas", "nas/", "/abc", "nas:0/abc", "nas:x/abc", "ftp://nas/abc",
                         "nas/a", "nas/abc/../x", "nas/abc/a?b", "nas/abc/" + "x/" * 101, "[/abc",
                         "user:hunter2@nas/abc"):
            self.call("endpoint", location=f"s3:{location}", error=errno.EINVAL)
            self.assertNotIn("hunter2", self.reply["error"])
        for wrong in {"style": "host"}, {"style": "dns"}, {"region": "eu west"}:
            self.call("endpoint", location="s3:127.0.0.1/abc", error=errno.EINVAL, **wrong)

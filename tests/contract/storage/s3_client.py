# SPDX-License-Identifier: GPL-2.0-or-later
"""A second S3 client, with which tests prepare, inspect and tamper with their own buckets."""
import base64
import hashlib
import hmac
import http.client
import time
from urllib.parse import quote, unquote_plus
from xml.etree import ElementTree

ACCESS_KEY, SECRET_KEY = "tester", "secret/of+the=tester"


def iso(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def md5(data):
    return base64.b64encode(hashlib.md5(data).digest()).decode()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def query_text(query):
    return "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(query.items()))


def authorization(keys, region, method, path, query, headers):
    names, date = sorted(headers), headers["x-amz-date"]
    canonical = "\n".join([method, quote(path), query_text(query),
                           *(f"{name}:{headers[name]}" for name in names), "", ";".join(names),
                           headers["x-amz-content-sha256"]])
    scope = f"{date[:8]}/{region}/s3/aws4_request"
    to_sign = f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{sha256(canonical.encode())}"
    mac = f"AWS4{keys[1]}".encode()
    for step in (*scope.split("/"), to_sign):
        mac = hmac.digest(mac, step.encode(), "sha256")
    return (f"AWS4-HMAC-SHA256 Credential={keys[0]}/{scope}, SignedHeaders={';'.join(names)}, "
            f"Signature={mac.hex()}")


def locked_for(seconds):
    return {"x-amz-object-lock-mode": "COMPLIANCE",
            "x-amz-object-lock-retain-until-date": iso(time.time() + seconds)}


def retention(mode, seconds):
    return (f"<Retention><Mode>{mode}</Mode><RetainUntilDate>{iso(time.time() + seconds)}"
            "</RetainUntilDate></Retention>").encode()


def lifecycle(action, prefix=""):
    return ("<LifecycleConfiguration><Rule><ID>rule</ID><Status>Enabled</Status><Filter><Prefix>"
            f"{prefix}</Prefix></Filter>{action}</Rule></LifecycleConfiguration>").encode()


class Bucket:
    def __init__(self, server, name, keys=(ACCESS_KEY, SECRET_KEY)):
        self.server, self.name, self.keys = server, name, keys

    def ask(self, method, key="", query=(), body=b"", headers=()):
        """Returns the status and the body."""
        path, query = f"/{self.name}/{key}", dict(query)
        headers = dict(headers) | {
            "host": self.server.host, "content-md5": md5(body),
            "x-amz-content-sha256": sha256(body),
            "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(self.server.now()))}
        headers["authorization"] = authorization(self.keys, self.server.region, method, path,
                                                 query, headers)
        connection = http.client.HTTPConnection(self.server.host, timeout=120)
        try:
            connection.request(method, f"{quote(path)}?{query_text(query)}", body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def must(self, *args, **options):
        status, body = self.ask(*args, **options)
        assert status < 300, (args, status, body)
        return body

    def create(self, lock):
        self.must("PUT", headers={"x-amz-bucket-object-lock-enabled": str(lock).lower()})

    def versions(self, prefix=""):
        """The key and ID of each version and delete marker."""
        found, query = [], {"versions": "", "prefix": prefix, "encoding-type": "url"}
        while True:
            page = ElementTree.fromstring(self.must("GET", query=query))
            found += [(unquote_plus(entry.findtext("{*}Key")), entry.findtext("{*}VersionId"))
                      for entry in page if entry.find("{*}Key") is not None]
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query |= {"key-marker": unquote_plus(page.findtext("{*}NextKeyMarker")),
                      "version-id-marker": page.findtext("{*}NextVersionIdMarker")}

    def ravage(self):
        """Deletes what can be deleted, and covers the rest in five ways. Returns the rest."""
        shorter = retention("GOVERNANCE", 5)
        bypass = {"x-amz-bypass-governance-retention": "true"}
        for key, version in self.versions():
            if self.ask("DELETE", key, {"versionId": version}, headers=bypass)[0] >= 300:
                self.ask("PUT", key, {"retention": "", "versionId": version}, shorter, bypass)
                self.ask("DELETE", key, {"versionId": version}, headers=bypass)
        ways = ("lock", "delete"), ("delete",), ("put",), ("put", "delete", "put"), ("lock",)
        keys = sorted(dict(self.versions()))
        for number, key in enumerate(keys):
            junk = b"x" * len(self.must("GET", key))
            for step in ways[number % len(ways)]:
                if step == "delete":
                    self.must("DELETE", key)
                else:
                    self.must("PUT", key, body=junk,
                              headers=locked_for(3600) if step == "lock" else {})
        return keys

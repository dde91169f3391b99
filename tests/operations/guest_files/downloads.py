# SPDX-License-Identifier: GPL-2.0-or-later
"""The web console's API and page."""
import http.client
import json
import ssl
import subprocess
from urllib.parse import quote, unquote, urlencode

from guest_files.world import NODE, TREE
from web_console import console_setup, console_start

BACKUP = {"name": "files", "target": "nas"}


class Client:
    """One connection for all requests, as a browser keeps it."""

    def __init__(self, c, role):
        c.spki = c.spki or console_start(c, NODE)
        token = c.must(NODE, "token", "create", role, role)["token"]
        self.headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        context = ssl.create_default_context(cadata=c.shell(NODE, "cat /run/keys/ca.pem"))
        context.check_hostname = False
        self.connection = http.client.HTTPSConnection(c.backend.address(NODE), 7403,
                                                      context=context, timeout=c.setup_s)

    def send(self, method, path, body=None):
        self.connection.request(method, f"/api/v1/backup-file-{path}", body, self.headers)
        response = self.connection.getresponse()
        return response.status, response.read(), response.getheader("Content-Disposition")

    def get(self, path, **more):
        return self.send("GET", "download?" + urlencode(BACKUP | {"path": path} | more,
                                                        quote_via=quote))


def api(c):
    admin = Client(c, "admin")
    for name, data in TREE.items():
        status, body, disposition = admin.get(f"/disk1-part5/tree/{name}")
        assert (status, body) == (200, data), (name, status, body[:200])
        assert unquote(disposition) == "attachment; filename*=UTF-8''" + name.split("/")[-1]
    for path, status in (("odd/fifo", 400), ("odd/absolute", 400), ("odd", 400), ("none", 404),
                         ("odd/line\\x0abreak", 200)):
        assert admin.get(f"/disk1-part5/{path}")[0] == status, path
    assert admin.get("/disk1-part5/odd/suid", offset=1)[0] == 400
    assert admin.send("POST", "extract", json.dumps(BACKUP))[0] == 404
    failures = c.metric("failures_total")
    try:
        raise AssertionError(f"a damaged file has the status {admin.get('/disk1-part6/late')[0]}")
    except http.client.IncompleteRead:
        assert c.metric("failures_total") == failures + 1
    for role in "viewer", "operator":
        client = Client(c, role)
        assert client.get("/disk1-part5/tree/empty")[0] == 403
        assert client.send("POST", "list", json.dumps(BACKUP))[0] == 403
    point = c.list().body["point"]
    audit = [json.loads(line)
             for line in c.shell(NODE, "clusterctl audit > /dev/null; "
                                       "cat /var/lib/holdfast/audit.log").splitlines() if line]
    assert [(e["user"].split("@")[0], e["text"]) for e in audit
            if e["name"] == "files:/disk1-part5/tree/a/b/random"] == [
        ("token:admin", f"{word}, backup {point} on nas") for word in ("started", "done")], audit
    assert any(e["user"].startswith("token:viewer") and "EACCES" in e["text"] for e in audit)


def browser(c):
    c.spki = c.spki or console_start(c, NODE)
    c.entries("/")
    subprocess.run([*console_setup.BROWSER, "--url", f"https://{NODE}:7403", "--spki", c.spki,
                    "--map", f"{NODE}={c.backend.address(NODE)}", "log_in", "backup_files"],
                   check=True)

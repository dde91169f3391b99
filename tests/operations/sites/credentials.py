# SPDX-License-Identifier: GPL-2.0-or-later
"""An S3 target with a private CA, whose credentials are rotated. The server is the mock."""
import contextlib
import ssl
import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

from agent import HOME
from sites.backups import back_up, copy_holds
from sites.repository import SECRETS, key_is_hidden
from sites.world import MAIN, Guest

sys.path.append(str(Path(__file__).parents[2] / "contract/storage"))
import s3_mock  # noqa: E402
from s3_client import ACCESS_KEY, SECRET_KEY, Bucket  # noqa: E402

ROTATED = "another/secret+key"


def server_start(c):
    address, shared = c.backend.own[0], f"{c.backend.base}/shared"
    subprocess.run("openssl req -x509 -newkey ed25519 -nodes -keyout s3.key -out s3.pem "
                   f"-subj /CN=s3 -addext subjectAltName=IP:{address}".split(),
                   cwd=shared, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{shared}/s3.pem", f"{shared}/s3.key")
    Path(shared, "s3-ca.pem").write_text(Path(shared, "s3.pem").read_text(), "utf-16")
    server = s3_mock.Mock((address, 0), tls)
    with contextlib.closing(s3_mock.Mock()) as plain:  # the test's client has no TLS
        Bucket(plain, "cloud").create(lock=False)
        server.buckets = plain.buckets
    return server


def credentials(c, secret):
    c.shell(MAIN, f"printf 'AWS_ACCESS_KEY_ID={ACCESS_KEY}\\r\\n"
                  f"AWS_SECRET_ACCESS_KEY={secret}\\r\\n' > {HOME}/s3")
    return f"--credentials-file {HOME}/s3"


def rotated_credentials(c):
    g = Guest(c, "cloud")
    g.write(30)
    with contextlib.closing(server_start(c)) as server:
        add = f"backup-target add cloud --location s3:https://{server.host}/cloud"
        c.refused(MAIN, add, "--credentials-file")
        add += f" {credentials(c, SECRET_KEY)}"
        c.refused(MAIN, add, "certificate")
        c.do(MAIN, f"{add} --ca-file /shared/s3-ca.pem")
        c.refused(MAIN, "backup-target set cloud --object-lock 1d", "object lock")
        c.do(MAIN, "backup-job create cloud --target cloud --vms cloud --schedule manual")
        rotate = f"backup-target set cloud {credentials(c, ROTATED)}"
        c.refused(MAIN, rotate, "SignatureDoesNotMatch")
        back_up(c, "cloud")
        with patch.object(s3_mock, "SECRET_KEY", ROTATED):
            c.refused(MAIN, "backup-job run cloud cloud", "SignatureDoesNotMatch")
            c.do(MAIN, rotate)
            last = g.write(30)
            assert back_up(c, "cloud")["points"] == 2 and copy_holds(g, "--target cloud") == last
        key_is_hidden(c, ROTATED)
        c.until(lambda: not any(c.shell(node, f"grep -rlF {SECRET_KEY} {SECRETS}; true")
                                for node in c.nodes))
        for line in "backup-job delete cloud", "backup-target remove cloud --force":
            c.do(MAIN, line)
    g.remove()

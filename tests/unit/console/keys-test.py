#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""console-keys keeps one self-signed certificate, and the console follows a change of its files."""
import hashlib
import http.client
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
TLS = ssl.create_default_context()
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


def shown(state):
    """The fingerprint that the package's installation prints."""
    text = subprocess.check_output([TOP / "conf/console-keys", "show"], text=True,
                                   env=os.environ | {"HOLDFAST_STATE_DIR": str(state)})
    assert ":7403/" in text, text
    return next(line for line in text.split() if line.count(":") == 31).replace(":", "").lower()


def until(what, holds):
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline, what
        time.sleep(0.1)


def connect(port, session=None):
    link = http.client.HTTPConnection("127.0.0.1", port)
    link.sock = TLS.wrap_socket(socket.create_connection(("127.0.0.1", port)), session=session)
    return link


def fingerprint(link):
    return hashlib.sha256(link.sock.getpeercert(True)).hexdigest()


def served(port):
    try:
        link = connect(port)
    except ConnectionRefusedError:
        return None
    with link.sock:
        return fingerprint(link)


def answers(link):
    try:
        link.request("GET", "/")
        return b"<html" in link.getresponse().read()
    except (OSError, http.client.HTTPException):
        return False


def install(state, work, *names):
    for name in names:
        os.replace(shutil.copy(state / "self-signed.pem", work / "new"), work / name)


def follows(work, port, first, second):
    until("the console shows the self-signed certificate", lambda: served(port) == first)
    old = connect(port)
    assert answers(old) and answers(old)
    session = old.sock.session
    install(work / "second", work, "console.pem")
    until("the console reports half a pair", lambda: "stays in use" in (work / "log").read_text())
    assert served(port) == first
    install(work / "second", work, "console.key")
    until("the console shows the new certificate", lambda: served(port) == second)
    assert not answers(old), "a connection with the previous certificate took another request"
    resumed = connect(port, session)
    assert fingerprint(resumed) == second and answers(resumed) and answers(resumed)


def main(work):
    first, second = shown(work / "first"), shown(work / "second")
    assert shown(work / "first") == first != second
    assert (work / "first/self-signed.pem").stat().st_mode & 0o77 == 0
    (work / "second/self-signed.pem").write_text("damaged")
    assert second != (second := shown(work / "second"))
    install(work / "first", work, "console.key", "console.pem")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with open(work / "log", "wb") as log, subprocess.Popen(
            ["console/holdfast-console", "--address", "127.0.0.1", "--port", str(port), "--keys",
             work, "--socket", work / "none", "--pages", TOP / "console/pages"],
            stderr=log) as console:
        try:
            follows(work, port, first, second)
        finally:
            console.terminate()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(Path(directory))
    print("ok")

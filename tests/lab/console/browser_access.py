# SPDX-License-Identifier: GPL-2.0-or-later
"""The part of browser.py for a role that is limited to a tag and requires a second factor."""
import base64
import hmac
import struct
import subprocess
import time
from urllib.parse import parse_qs, urlsplit

from browser_manage import closed


def code(key):
    mac = hmac.digest(base64.b32decode(key.replace(" ", "")),
                      struct.pack(">Q", int(time.time()) // 30), "sha1")
    return f"{(struct.unpack_from('>I', mac, mac[-1] & 15)[0] & 0x7fffffff) % 1000000:06}"


def scanned(p):
    """The parameters in the QR code, as ZBar reads them from the screenshot."""
    uri = subprocess.check_output(["zbarimg", "-q", "--raw", "--nodbus",
                                   f"{p.o.shots}/second-factor.png"], text=True).strip()
    assert uri.startswith("otpauth://totp/"), uri
    return parse_qs(urlsplit(uri).query)


def limited_role(p):
    """Needs the user lena in the group lab, and the VMs `mine`, with the tag lab, and `theirs`."""
    p.go("")
    p.login("alice", p.o.password)
    p.says("Overview")
    p.go("cluster/certificate")
    p.says("Install certificate")
    p.go("cluster/roles")  # an address that bookmarks have
    p.press("Grant role…")
    p.write("name", "lab")
    p.write("role", "operator")
    p.write("tags", ["lab"])
    p.write("require_totp", True)
    p.press("Grant role", "dialog")
    closed(p)
    p.says("Group lab has the operator role")
    p.go("access")
    p.says("Last use")
    p.press("End…")
    p.says("End this session of")
    p.press("Cancel", "dialog")
    closed(p)
    p.press("Log out")
    p.says("You are logged out")

    p.login("lena", p.o.password)
    p.says("Your role requires a second factor")
    p.press("Set up a second factor…")
    p.says("recovery codes")
    key, recovery, *_ = p.texts("dialog code")
    p.shot("second-factor")
    assert scanned(p)["secret"] == [key.replace(" ", "")]
    p.write("code", code(key))
    p.press("Turn on", "dialog")
    p.says("The second factor is on")
    p.login("lena", p.o.password)
    p.says("enter the code")
    p.write("code", recovery)
    p.press("Log in")
    p.says("mine")
    p.until("only her VM and pages", lambda: "theirs" not in p.text()
            and p.texts("#side .pages a") == ["VMs", "Tasks", "Events"])
    p.go("vm/mine")
    p.press("Start")
    p.says("running on node")
    for page, words in (("vm/mine/settings", "Priority"), ("vm/mine/devices", "mine.raw"),
                        ("tasks", "lena@"), ("events", "running on node")):
        p.go(page)
        p.says(words)


PARTS = [limited_role]

# SPDX-License-Identifier: GPL-2.0-or-later
"""Logins through SSSD, with Samba on n3 as the domain controller."""
from integration.logins import code
from integration.world import Client

SECRET = "Dom4in-secret"
PROVISION = f"""set -e; exec >&2; rm -f /etc/samba/smb.conf
samba-tool domain provision --realm EXAMPLE.COM --domain EXAMPLE --adminpass {SECRET} \\
    --host-ip 10.99.0.3 --option='vfs objects = dfs_samba4 acl_xattr xattr_tdb'"""
ACCOUNTS = f"""set -e; exec >&2
for group in 'VM Admins' 'Web Team' Interns; do samba-tool group add "$group"; done
for user in ada bob eve; do samba-tool user create $user {SECRET}; done
samba-tool group addmembers 'VM Admins' ada
samba-tool group addmembers 'Web Team' Interns,eve
samba-tool group addmembers Interns bob
mkdir -p /run/samba; samba -D --option='prefork children = 1' > /dev/null 2>&1"""
TYPIST = f'adcli() {{ printf {SECRET} | command adcli "$@" --stdin-password; }}'


def active_directory(c):
    for node in c.nodes:
        c.shell(node, "rm -f /etc/resolv.conf; echo nameserver 10.99.0.3 > /etc/resolv.conf")
    c.shell("n3", PROVISION)
    c.shell("n3", ACCOUNTS)
    c.until(lambda: "usable = yes" in c.shell("n1", "adcli info example.com || true"))
    for node in "n1", "n2":
        c.guide("login.md", "Join Active Directory", node, TYPIST)
        c.until(lambda node=node: c.shell(node, "getent passwd ada@example.com || true"))
    c.guide("login.md", "Give a group a role")

    ada = Client(c).login("ada@example.com", SECRET)
    key = ada.expect(200, "totp-enroll")["key"]
    ada.expect(200, "totp-confirm", code=code(c, key))
    for spelling in "ADA@Example.COM", "EXAMPLE\\ada":
        Client(c, "n2").expect(401, "login", "enter the code", user=spelling, password=SECRET)
    ada = Client(c, "n2").login("EXAMPLE\\Ada", SECRET, code=code(c, key, 1)).session
    assert (ada["user"], ada["role"]) == ("ada@example.com", "admin"), ada
    Client(c).expect(403, "login", "incorrect", user="bob@example.com", password="wrong")
    bob, eve = (Client(c).login(f"{name}@example.com", SECRET) for name in ("bob", "eve"))
    assert bob.session["limited"] and bob.session["role"] == "operator", bob.session
    c.shell("n3", "samba-tool group removemembers Interns bob && samba-tool user disable eve")
    bob.ends("none of your groups")
    eve.ends("disabled")
    c.never_shown(SECRET)

    # The worst outage: SSSD accepts connections and never answers.
    c.shell("n3", "kill $(cat /run/samba/samba.pid)")
    c.shell("n1", "kill -STOP $(cat /run/sssd.pid) $(ps -o pid= --ppid $(cat /run/sssd.pid))")
    assert Client(c).login("alice").session["role"] == "admin"
    for node in "n1", "n2":
        c.shell(node, "kill -KILL $(cat /run/sssd.pid) $(ps -o pid= --ppid $(cat /run/sssd.pid))")

# SPDX-License-Identifier: GPL-2.0-or-later
"""Logins through SSSD, with Samba or OpenLDAP on n3."""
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
SSSD = "$(cat /run/sssd.pid) $(ps -o pid= --ppid $(cat /run/sssd.pid))"

BASE = "dc=example,dc=com"
SLAPD = f"""include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
moduleload back_mdb
moduleload ppolicy
pidfile /run/slapd.pid
TLSCertificateFile /shared/ldap.pem
TLSCertificateKeyFile /root/ldap.key
database mdb
directory /root
suffix {BASE}
rootdn gidNumber=0+uidNumber=0,cn=peercred,cn=external,cn=auth
overlay ppolicy
ppolicy_default cn=policy,{BASE}
"""
SLAPD_START = """set -e; mkdir -p /run/slapd
openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=ldap.example.com \\
    -keyout /root/ldap.key -out /shared/ldap.pem
slapd -f /root/slapd.conf -h 'ldaps:// ldapi://'"""
ENTRIES = (
    f"dn: {BASE}|objectClass: domain",
    f"dn: cn=policy,{BASE}|objectClass: device|objectClass: pwdPolicy|pwdAttribute: userPassword|"
    "pwdLockout: TRUE",
    f"dn: cn=vm admins,{BASE}|objectClass: posixGroup|gidNumber: 7001",
    f"dn: cn=web team,{BASE}|objectClass: posixGroup|gidNumber: 7002|memberUid: bob|"
    "memberUid: eve|memberUid: kim|memberUid: max",
    *(f"dn: uid={user},{BASE}|objectClass: account|objectClass: posixAccount|cn: {user}|"
      f"uidNumber: {uid}|gidNumber: 100|homeDirectory: /|userPassword: {SECRET}"
      for uid, user in enumerate(("bob", "eve", "kim", "max"), 7000)))


def operators_login(c):
    """bob and eve get into the console, and no shell."""
    Client(c).expect(403, "login", "incorrect", user="bob@example.com", password="wrong")
    bob, eve = (Client(c).login(f"{name}@example.com", SECRET) for name in ("bob", "eve"))
    assert bob.session["limited"] and bob.session["role"] == "operator", bob.session
    for service in "sshd", "login":
        c.shell("n1", f"pamtester {service} alice acct_mgmt")
        said = c.shell("n1", f"pamtester {service} bob@example.com acct_mgmt 2>&1 | cat")
        assert "Permission denied" in said, (service, said)
    return bob, eve


def directory_is(c, state, text, node="n1"):
    """Asks n3, so that the answer crosses the network."""
    def shown():
        reply = c.do("n3", "node directory")
        return next(x for x in reply["nodes"] if x["node"] == node)
    return c.until(shown, lambda x: x["state"] == state and text in x["text"])


def outage(c, nodes):
    """The worst one: SSSD accepts connections and never answers."""
    c.shell("n1", f"kill -STOP {SSSD}")
    assert Client(c).login("alice").session["role"] == "admin"
    assert "alice" in directory_is(c, "unknown", "SSSD d")["administrators"]
    for node in nodes:
        c.shell(node, f"kill -KILL {SSSD} && rm /run/sssd.pid /var/lib/sss/db/* /var/lib/sss/mc/*")
        directory_is(c, "offline", "SSSD is not running", node)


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

    directory_is(c, "online", "SSSD")
    ada = Client(c).login("ada@example.com", SECRET)
    key = ada.expect(200, "totp-enroll")["key"]
    ada.expect(200, "totp-confirm", code=code(c, key))
    for spelling in "ADA@Example.COM", "EXAMPLE\\ada":
        Client(c, "n2").expect(401, "login", "enter the code", user=spelling, password=SECRET)
    ada = Client(c, "n2").login("EXAMPLE\\Ada", SECRET, code=code(c, key, 1)).session
    assert (ada["user"], ada["role"]) == ("ada@example.com", "admin"), ada
    bob, eve = operators_login(c)
    c.shell("n3", "samba-tool group removemembers Interns bob && samba-tool user disable eve")
    bob.ends("none of your groups")
    eve.ends("disabled")
    c.never_shown(SECRET)
    c.shell("n3", "kill $(cat /run/samba/samba.pid)")
    outage(c, ("n1", "n2"))


def ldap_apply(c, *records):
    """Each record is LDIF, with | between its lines."""
    c.write("n3", "/root/change.ldif", "\n\n".join(records).replace("|", "\n") + "\n")
    c.shell("n3", "ldapadd -Q -Y EXTERNAL -H ldapi:// -f /root/change.ldif")


def ldap(c):
    c.until(lambda: not c.shell("n3", "ss -Hlnt sport :636"))  # Samba has ended
    c.write("n3", "/root/slapd.conf", SLAPD)
    c.shell("n3", SLAPD_START)
    ldap_apply(c, *ENTRIES)
    c.shell("n1", "echo 10.99.0.3 ldap.example.com >> /etc/hosts && "
                  "cp /shared/ldap.pem /etc/sssd/ldap-ca.pem")
    c.guide("login.md", "Use another LDAP server")
    c.until(lambda: ":7000:" in c.shell("n1", "getent passwd bob@example.com || true"))
    c.guide("login.md", "Give a group a role")

    shown = directory_is(c, "online", "SSSD")
    assert shown["domains"] == [{"name": "example.com", "online": True}], shown
    directory_is(c, "none", "local accounts", "n3")
    bob, eve = operators_login(c)
    # The guide's warning: only its PAM line keeps LDAP users out.
    c.shell("n1", "sed -i '$d' /etc/pam.d/sshd && pamtester sshd bob@example.com acct_mgmt")
    ldap_apply(c, f"dn: cn=web team,{BASE}|changetype: modify|delete: memberUid|memberUid: bob",
               f"dn: uid=eve,{BASE}|changetype: modify|add: pwdAccountLockedTime|"
               "pwdAccountLockedTime: 000001010000Z")
    bob.ends("none of your groups")
    eve.ends("disabled")
    c.never_shown(SECRET)
    Client(c).login("kim@example.com", SECRET)
    c.shell("n3", "kill $(cat /run/slapd.pid)")
    c.until(lambda: not c.shell("n3", "ss -Hlnt sport :636"))
    directory_is(c, "offline", "cannot reach a server of the domain example.com")
    Client(c).expect(403, "login", "the directory cannot be reached", user="max@example.com",
                     password=SECRET)
    Client(c).login("kim@example.com", SECRET)
    outage(c, ("n1",))

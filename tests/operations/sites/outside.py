# SPDX-License-Identifier: GPL-2.0-or-later
"""Definitions from a backup target, a peer and a checkpoint."""
import ctypes
import json
import shlex

from agent import HOME
from sites.backups import PLACE, back_up, job
from sites.world import DR, MAIN

ASK = """import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("/run/holdfast/console.sock")
s.sendall(sys.argv[1].encode() + b"\\n")
print(s.makefile().readline())"""


def switches_define(c, site):
    """`switch create` needs a kernel with VLAN filtering. No VM of these checks is started."""
    config = json.loads(c.shell(site, "clusterctl config export"))
    config = {key: config[key] for key in ("format", "version", "cluster")}
    config["networking"] = [{"kind": "switch", "name": name, "settings": {"type": "private"}}
                            for name in ("sw", "dr-isolated")]
    c.shell(site, f"printf %s {shlex.quote(json.dumps(config))} > /run/switches.json")
    c.do(site, "config import /run/switches.json")


def create(c, name, options):
    c.do(MAIN, f"vm create {name} --kernel {HOME}/kernel --memory 64M "
               f"--disk vol1/{name}.img,size=1M {options}")


def manifest_edit(c, vm, old, new):
    """As anyone can who writes to the target: the manifest's checksum has no key."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype, xxh3.argtypes = ctypes.c_uint64, (ctypes.c_char_p, ctypes.c_size_t)
    path = c.shell(MAIN, f"ls {PLACE}/{vm}/*/*-manifest.json").strip()
    point = json.loads(c.shell(MAIN, f"cat {path}").replace(old.encode().hex(), new.encode().hex()))
    del point["check"]
    text = json.dumps(point, separators=(",", ":"), sort_keys=True).encode()
    point["check"] = xxh3(text, len(text)) & (1 << 52) - 1
    c.shell(MAIN, f"printf %s {shlex.quote(json.dumps(point))} > {path}")


def edited_backup(c):
    c.shell(MAIN, "echo a > /run/initrd-a && echo b > /run/secret-b")
    create(c, "edited", "--initrd /run/initrd-a --net sw,vlan=20,mirror=destination")
    job(c, "edited")
    back_up(c, "edited")
    c.do(MAIN, "vm delete edited")
    c.do(MAIN, "vm restore edited --target nas")  # the seal is valid
    assert c.vm(MAIN, "edited")["nets"][0]["mirror"] == "destination"
    manifest_edit(c, "edited", "initrd-a", "secret-b")
    files = c.shell(MAIN, "ls -R /clusterstorage/vol1/restored")
    for how in "--replace", "--as copy":
        c.refused(MAIN, f"vm restore edited --target nas {how}", "add --allow /run/secret-b")
    assert c.shell(MAIN, "ls -R /clusterstorage/vol1/restored") == files
    c.do(MAIN, "vm restore edited --target nas --replace --allow /run/secret-b")
    assert c.vm(MAIN, "edited")["initrd"] == "/run/secret-b"
    c.do(MAIN, "vm delete edited")
    c.refused(MAIN, "vm restore edited --target nas", "--allow /run/secret-b,vlan=20,mirror")
    c.do(MAIN, "vm restore edited --target nas --allow /run/secret-b,vlan=20,mirror")
    c.do(MAIN, "backup-job delete edited")
    c.do(MAIN, "vm delete edited")


def peer_vlans(c):
    create(c, "tagged", "--net sw,trunk=1-4094 --net sw,vlan=20,mirror=destination")
    c.do(DR, "replica pair main --map sw=sw --vlans 20-29")
    c.do(MAIN, "replica enable tagged")
    c.until(lambda: c.replica(DR, "tagged").get("point_ms"))
    c.refused(MAIN, "replica failover tagged", "VLAN 1-19+30-4094 for NIC 1 is outside the --vlans")
    c.do(DR, "replica failover tagged --force")
    assert [(n["switch"], n.get("vlan"), n.get("trunk") or None, n.get("mirror", "none"))
            for n in c.vm(DR, "tagged")["nets"]] == [("dr-isolated", None, None, "none"),
                                                     ("sw", 20, None, "none")]
    c.do(DR, "replica pair main --map none --vlans none")
    for site in DR, MAIN:
        c.until(lambda site=site: c.ctl(site, "replica", "disable", "tagged")
                and not c.replica(site, "tagged"))
        c.do(site, "vm delete tagged")


def ask(c, role, request):
    message = json.dumps({"do": "ask", "id": 1, "by": "test", role: True, "admin": role == "admin",
                          "request": request})
    return c.shell(MAIN, f"python3 -c {shlex.quote(ASK)} {shlex.quote(message)}")


def operator_checkpoint(c):
    create(c, "held", "--net sw,vlan=20")
    c.do(MAIN, "vm checkpoint create held free")
    c.do(MAIN, "vm nic set held 1 link=down")
    request = {"do": "vm-checkpoint-apply", "name": "held", "checkpoint": "free",
               "with_settings": True}
    assert "requires the admin role" in ask(c, "operator", request)
    assert c.vm(MAIN, "held")["nets"][0]["link"] == "down"
    c.do(MAIN, "vm nic set held 1 link=up")
    c.do(MAIN, "vm set held --memory 128M")
    assert "EACCES" not in ask(c, "operator", request)
    c.until(lambda: c.vm(MAIN, "held")["memory_mib"] == 64)
    c.until(lambda: not c.ctl(MAIN, "vm", "delete", "held").status)


def outside_definitions(c):
    for site in MAIN, DR:
        switches_define(c, site)
    edited_backup(c)
    operator_checkpoint(c)
    peer_vlans(c)

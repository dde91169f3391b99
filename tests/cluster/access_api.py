# SPDX-License-Identifier: GPL-2.0-or-later
"""The parts of access.py for API tokens, uploads, browsing and the audit log."""
import copy
import glob
import os
import time
import urllib.parse

import schedule
from access_requests import AGENT
from oracle import Violation

PART = 8 << 20


def check(what, holds, seen=""):
    if not holds:
        raise Violation(f"{what}: {seen}")


def expect(status, user, verb, **members):
    response, reply = user.send(verb, members)
    check(f"{verb} {members} must give {status}", response.status == status, reply)
    return reply


def bearer(user, token):
    client = copy.copy(user)
    client.headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    return client


def tokens(world, admin):
    n1 = world.nodes[0]
    secrets = {role: expect(200, admin, "token-create", name=role, role=role, days=1)["token"]
               for role in ("viewer", "operator", "admin")}
    viewer, operator, root = (bearer(admin, secret) for secret in secrets.values())
    expect(409, admin, "token-create", name="viewer", role="admin")
    for bad in ({"name": "../x"}, {"name": "x", "days": 0}, {"name": "x", "role": "root"}):
        expect(400, admin, "token-create", **bad)
    for bad in ("hf_", "hf_" + "0" * 64, secrets["admin"][:-1], secrets["admin"] + "0"):
        expect(401, bearer(admin, bad), "status")
    expect(200, viewer, "status")
    expect(200, viewer, "schedule-preview", schedule="22:00")
    expect(403, viewer, "vm-stop", name="v1")
    expect(200, operator, "vm-stop", name="v1", force=True)
    for verb in ("vm-delete", "token-list", "audit", "volume-files", "volume-locks",
                 "token-revoke", "node-inventory", "directory-show"):
        expect(403, operator, verb)
    expect(403, root, "token-create", name="child")
    listed = expect(200, root, "token-list")["tokens"]
    check("all tokens are listed", [t["name"] for t in listed] == list(secrets), listed)
    status, stored = n1.run("cat", "/var/lib/holdfast/audit.log",
                            "/shared/logs/n1.clusterd.log", "/shared/logs/console.log")
    check("no secret is stored", status == 0 and all(s[3:] not in stored for s in secrets.values()))
    for secret in secrets.values():
        check("no secret is in the cluster state",
              n1.run("grep", "-rqF", "-e", secret[3:], "/var/lib/holdfast")[0] == 1)

    expect(200, admin, "token-revoke", name="operator")
    expect(404, admin, "token-revoke", name="operator")
    expect(401, operator, "status")
    entries = expect(200, root, "audit")["entries"]
    check("the latest entry comes first", entries[0]["command"] == "token-revoke", entries[0])
    check("the audit log names the token", any(
        e["user"].startswith("token:operator@") and e["name"] == "v1" for e in entries), entries)
    client = bearer(admin, n1.ctl("token", "create", "nightly", "operator", "90")[1]["token"])
    expect(200, client, "status")
    check("clusterctl lists the token", n1.ctl("token", "list")[1]["tokens"][-1]["expires_ms"])
    schedule.must(n1, "token", "revoke", "nightly")
    expect(401, client, "status")
    check("clusterctl is audited", n1.ctl("audit")[1]["entries"][0]["name"] == "nightly")
    expect(400, admin, "token-create", name="brief", expires_ms=1)
    end_s = int(time.time()) + 8
    brief = bearer(admin, expect(200, admin, "token-create", name="brief",
                                 expires_ms=end_s * 1000)["token"])
    schedule.wait_for("the token expires", 60, lambda: brief.send("summary", {})[0].status == 401)
    check("the token was valid until its expiry", time.time() >= end_s)
    expect(200, admin, "token-revoke", name="brief")
    print("ok: tokens have their role, are not logged and can be revoked")
    return root


def part(status, user, data, **members):
    query = urllib.parse.urlencode({"volume": "data", "size": len(data), **members})
    response, reply = user.send(f"volume-upload?{query}", data)
    check(f"upload {members} must give {status}", response.status == status, reply)
    return reply


def content(path):
    with open(path, "rb") as file:
        return file.read()


def uploads(world, admin, token, operator):
    top, data = f"{world.shared}/volumes/data", os.urandom(2 * PART + 5)
    iso = {"path": "iso/new/Größe 1.iso", "size": len(data)}
    iso["id"] = part(200, admin, data[:PART], **iso)["id"]
    part(400, admin, data[2 * PART:], offset=2 * PART, **iso)
    part(404, admin, b"x", offset=PART, **{**iso, "size": PART + 1})
    for user in (admin, token):
        part(200, user, data[PART:2 * PART], offset=PART, **iso)
    check("no partial file has the final name", not os.path.exists(f"{top}/{iso['path']}"))
    check("complete", part(200, admin, data[2 * PART:], offset=2 * PART, **iso)["complete"])
    part(409, admin, b"x", path=iso["path"])
    check("the file has the uploaded bytes", content(f"{top}/{iso['path']}") == data)

    slow = part(200, admin, b"a", path="race", size=2)["id"]
    part(200, admin, b"first", path="race")
    part(409, admin, b"b", path="race", size=2, offset=1, id=slow)
    check("the slower upload replaces nothing", content(f"{top}/race") == b"first")
    os.symlink("/shared", f"{top}/link")
    part(409, admin, b"x", path="link/outside")
    expect(409, admin, "volume-files", volume="data", path="link")
    for path in ("../outside", "/shared/outside", ".holdfast/x", "iso/"):
        part(400, admin, b"x", path=path)
    part(400, admin, b"long", path="x", size=1)
    part(409, admin, b"x", path="x", size=1 << 60)
    part(403, operator, data[:PART], path="x")
    part(401, bearer(admin, "hf_0"), b"x", path="x")
    part(200, admin, b"a", path="abandoned", size=2)
    os.utime(glob.glob(f"{top}/.holdfast-upload-*")[0], (0, 0))
    started = part(200, admin, b"a", path="x", size=2)["id"]
    expect(200, admin, "volume-upload", volume="data", path="x", size=2, id=started, cancel=True)
    check("no temporary file is left", not glob.glob(f"{top}/.holdfast-upload-*"))
    print("ok: an upload is whole or absent, replaces nothing and stays inside the volume")


def browsing(world, admin):
    part(200, admin, b"cd", path="iso/cd.iso")
    schedule.must(world.nodes[0], "vm", "create", "cd", "--kernel", "/shared/kernel",
                  "--disk", "data/iso/cd.iso,readonly")
    files = expect(200, admin, "volume-files", volume="data", path="iso")["files"]
    check("files, directories and owners", [(f["name"], f["directory"], f["vm"]) for f in files]
          == [("cd.iso", False, "cd"), ("new", True, None)] and files[0]["size"] == 2, files)
    names = [f"{n:04}" for n in range(2001)]
    for name in names:
        os.makedirs(f"{world.shared}/volumes/data/many/{name}")
    first = expect(200, admin, "volume-files", volume="data", path="many")
    rest = expect(200, admin, "volume-files", volume="data", path="many",
                  after=first["files"][-1]["name"])
    check("two pages have all files", first["more"] and not rest["more"]
          and [f["name"] for f in first["files"] + rest["files"]] == names)
    expect(404, admin, "volume-files", volume="data", path="absent")
    expect(200, admin, "volume-locks")
    print("ok: a volume is listed in pages, with the VM of each disk")


def finding(world, admin):
    top = f"{world.shared}/volumes/data/found"

    def find(endings, *created, path="found"):
        for name in created:
            os.makedirs(os.path.dirname(f"{top}/{name}"), exist_ok=True)
            os.mknod(f"{top}/{name}")
        reply = expect(200, admin, "volume-files", volume="data", path=path, find=endings)
        return [f["name"] for f in reply["files"]], reply["truncated"]

    names = ["a.iso/B.ISO", "a/" * 8 + "deep.iso", "z.img"]
    find(".iso", *names, "iso", "a/x.iso.txt")
    os.symlink(top, f"{top}/loop")
    os.symlink("z.img", f"{top}/link.iso")
    check("only regular files match", find(".iso,.IMG") == (names, False), find(".iso,.IMG"))
    check("names are relative to the path", find("b.iso", path="")[0] == ["found/a.iso/B.ISO"])
    flat, cut = find(".x", *(f"{n}.x" for n in range(2001)))
    check("the count is bounded", len(flat) == 2000 and cut, len(flat))
    check("the depth is bounded", find(".y", "a/" * 9 + "deep.y") == ([], True))
    for bad in ({"find": ""}, {"find": ".a,,.b"}, {"find": "a/b"}, {"find": "x" * 256},
                {"find": ".iso", "after": "a"}):
        expect(400, admin, "volume-files", volume="data", **bad)
    expect(404, admin, "volume-files", volume="data", path="absent", find=".iso")
    print("ok: a search finds files by their endings, within its bounds")


def choices(world, admin):
    n1, n2 = world.nodes
    for command in ("ip link add choice0 type bridge", "ip link add choice1 type veth",
                    "ip link set choice1 master choice0 address 02:00:00:00:00:07",
                    "ip address add 192.0.2.7/24 dev choice0", "ip link add hfv-choice type bridge",
                    "mount --mkdir -t tmpfs chosen /mnt/choice"):
        check(command, n2.run(*command.split())[0] == 0)
    reply = expect(200, admin, "node-inventory")
    first, second = reply["nodes"]
    nics = {nic["name"]: nic for nic in second["nics"]}
    check("each node reports its own", not reply["silent"] and not second["problems"]
          and "choice0" not in str(first) and not {"lo", "hfv-choice"} & set(nics), reply)
    check("a bridge", [nics["choice0"][key] for key in ("kind", "state", "addresses", "master")]
          == ["bridge", "down", ["192.0.2.7/24"], None], nics)
    check("its port", [nics["choice1"][key] for key in ("mac", "master")]
          == ["02:00:00:00:00:07", "choice0"], nics)
    check("a mount", {"directory": "/mnt/choice", "source": "chosen", "type": "tmpfs"}
          in second["mounts"] and AGENT in second["resource_agents"], second)
    first, second = expect(200, admin, "directory-show")["nodes"]
    check("no directory", first["state"] == second["state"] == "none"
          and "holdfast-admin" in first["groups"] and "alice" in first["administrators"], first)

    kept = n1.ctl("backup-job", "preview", "every 1m", "--keep-last", "1",
                  "--keep-monthly", "120")[1]["kept"]
    check("ten years are kept", kept["count"] == 120 and kept["oldest_age_s"] > 3500 * 86400, kept)
    check("a job's default", expect(200, admin, "schedule-preview", schedule="22:00",
                                    keep_daily=0)["kept"]["count"] == 7)
    manual = expect(200, admin, "schedule-preview", schedule="manual", keep_last=3)
    check("a manual job has no runs", manual["next_ms"] == [] and "kept" not in manual, manual)
    for bad in ({"schedule": "25:00"}, {"schedule": "22:00", "keep_last": 0}):
        errors = (expect(400, admin, "schedule-preview", **bad)["error"],
                  expect(400, admin, "backup-job-create", name="j", settings=bad)["error"])
        check("a preview has a job's errors", errors[0] == errors[1], errors)
    check("a schedule is needed", "missing" in expect(400, admin, "schedule-preview")["error"])
    check("agents have descriptions", "descriptions" in expect(200, admin, "fence-agents"))
    for command, text in (("node inventory", "192.0.2.7/24"), ("node directory", "alice"),
                          ("backup-job preview 22:00 --keep-weekly 4", "--keep-weekly")):
        status, shown = n1.run("/hf/clusterd/ctl/clusterctl", *command.split())
        check(command, status == 0 and text in shown, shown)
    print("ok: the nodes list what a form offers, and a schedule has its preview")


def editing(world, admin):
    """Follows browsing()."""
    top = f"{world.shared}/volumes/data"
    expect(200, admin, "volume-mkdir", volume="data", path="a/b")
    for path in ("a/b/old.iso", "iso/cd.iso.1.avhdx"):
        part(200, admin, b"x", path=path)
    for path in ("iso/cd.iso", "iso/cd.iso.1.avhdx", "a/b", "link/kernel"):
        expect(409, admin, "volume-file-delete", volume="data", path=path)
    for verb in ("volume-mkdir", "volume-file-delete"):
        for path in ("", "../x", ".holdfast"):
            expect(400, admin, verb, volume="data", path=path)
    for path in ("a/b/old.iso", "a/b"):
        expect(200, admin, "volume-file-delete", volume="data", path=path)
    expect(404, admin, "volume-file-delete", volume="data", path="a/b")
    check("only the unused file is gone",
          not os.listdir(f"{top}/a") and content(f"{top}/iso/cd.iso") == b"cd")
    print("ok: an unused file and an empty directory are deleted, a VM's files are not")


def identities(admin):
    """The name v0 has passed from another VM to the present one."""
    before = expect(200, admin, "status", vm="v0")["vms"][0]
    other = "11111111-1111-4111-8111-111111111111"
    for verb, more in (("vm-delete", {}), ("vm-stop", {"force": True}),
                       ("vm-disk-remove", {"disk": before["disks"][0]["path"]}),
                       ("vm-checkpoint-apply", {"checkpoint": "one"})):
        reply = admin.send(verb, {"name": "v0", "uuid": other, **more})[1]
        check(f"{verb} of another VM is refused", reply.get("code") == "ESTALE", reply)
    expect(400, admin, "vm-delete", name="v0", uuid="v0")
    expect(200, admin, "vm-delete", name="v0", uuid=before["uuid"], plan=True)
    print("ok: a request with another VM's UUID changes nothing")


def two_nodes(world, admin):
    """Leaves n1 without quorum."""
    n1, n2 = world.nodes

    def answers(client, status):
        schedule.wait_for(f"n1 answers the token with {status}", 60,
                          lambda: client.send("summary", {})[0].status == status or "not yet")

    kept, revoked = (bearer(admin, n2.ctl("token", "create", name, "admin")[1]["token"])
                     for name in ("kept", "revoked"))
    answers(revoked, 200)
    schedule.must(n2, "token", "revoke", "revoked")
    answers(revoked, 401)
    entries = expect(200, kept, "audit")["entries"]
    times = [entry["time_ms"] for entry in entries]
    check("the audit logs are merged", {entry["node"] for entry in entries} == {"n1", "n2"}
          and times == sorted(times, reverse=True), entries)
    n2.power_off()
    schedule.wait_for("n1 loses quorum", 60,
                      lambda: not n1.ctl("status")[1]["quorate"] or "not yet")
    expect(200, kept, "summary")
    expect(503, kept, "volume-mkdir", volume="data", path="late")
    expect(403, kept, "audit")
    check("the missing node is named", list(expect(200, admin, "audit")["silent"]) == ["n2"])
    print("ok: a token and its revocation apply on another node; without quorum it is read-only")

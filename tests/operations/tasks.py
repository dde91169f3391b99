#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Import, export and backup tasks on the native backend.  usage: tasks.py STAGE"""
import shutil
import signal
import subprocess
import sys

import clones
import guest_os
import interrupts
import kept_files
import machine_types
from cluster import Cluster, NodeError, wait_until
from native import launch
from native.backend import Native
from operations import MACHINE

IMAGE = "/clusterstorage/vol1/source.raw"
URL = "http://127.0.0.1:8099"
TRUSTED = "/etc/ssl/certs/ca-certificates.crt"
# Sends half of the image, and the rest once the file /run/NAME exists.
SERVER = f"""
import http.server, os, ssl, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if "missing" in self.path:
            return self.send_error(404)
        data = open("{IMAGE}", "rb").read()
        self.send_response(200)
        self.send_header("Content-Length", len(data))
        self.end_headers()
        self.wfile.write(data[:len(data) // 2])
        while not os.path.exists("/run" + self.path):
            time.sleep(0.05)
        self.wfile.write(data[len(data) // 2:])
server = http.server.ThreadingHTTPServer(("127.0.0.1", 8099), Handler)
if not os.fork():
    server.serve_forever()
server = http.server.ThreadingHTTPServer(("127.0.0.1", 8443), Handler)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("/shared/tls.crt", "/shared/tls.key")
server.socket = tls.wrap_socket(server.socket, server_side=True)
if not os.fork():
    server.serve_forever()
"""


def start(c, *words):
    return str(c.must(c.nodes[0], "vm", *words, "--background")["job"])


def start_import(c, source, name, *words):
    return start(c, "import", source, "--volume", "vol2", "--name", name, *words)


def done(c, task):
    return c.must(c.nodes[2], "task", "wait", task)["task"]


def failed(c, task):
    reply = c.ctl(c.nodes[2], "task", "wait", task)
    assert reply.status == 1, reply
    print(f"  {reply}")
    return reply.body


def imported(c, name):
    """The VM, after comparing its first disk with the image."""
    vm = c.must(c.nodes[0], "vm", "show", name)["vm"]
    c.shell(c.nodes[0], f"cmp {IMAGE} /clusterstorage/vol2/{vm['disks'][0]['path']} >&2")
    return vm


def import_and_export(c):
    c.shell(c.nodes[0], "echo 'hostname: seeded' > /run/user-data")
    task = done(c, start_import(c, "vol1/source.raw", "a", "--memory", "96M", "--priority", "high",
                                "--cloud-init", "/run/user-data"))
    assert task["user"].startswith("root") and task["ended_ms"] >= task["started_ms"] > 0, task
    assert task in c.must(c.nodes[2], "task", "list")["tasks"]
    vm = imported(c, "a")
    assert vm["memory_mib"] == 96 and vm["policy"]["priority"] == "high", vm
    c.shell(c.nodes[0], "grep -q 'hostname: seeded' /clusterstorage/vol2/a-seed.img")
    done(c, start_import(c, done(c, start(c, "export", "a", "vol1/export"))["text"], "b"))
    imported(c, "b")
    c.shell(c.nodes[0], "mkdir -p /srv/full && mount -t tmpfs -o size=1M tmpfs /srv/full")
    assert "No space" in failed(c, start(c, "export", "a", "/srv/full/a"))["error"]


def guest_cluster(c):
    """clusterd accepts what an import carries over, and a task takes the options of `vm set`."""
    vmx = ("guestOS = rhel9-64", "memSize = 64", "numvcpus = 2", "annotation = ledger",
           "uuid.bios = 42 00 11 22 33 44 55 66-77 88 99 aa bb cc dd ee",
           "scsi0:0.present = TRUE", "scsi0:0.fileName = source.raw",
           "sched.scsi0:0.throughputCap = 500", "nvme0:0.present = TRUE",
           "nvme0:0.fileName = log.raw", "scsi1.sharedBus = physical", "scsi1:0.present = TRUE",
           "scsi1:0.fileName = quorum.raw")
    c.shell(c.nodes[0], "cd /clusterstorage/vol1 && cp source.raw log.raw && "
                        "cp source.raw quorum.raw && printf '%s\\n' "
                        + " ".join(f"'{line}'" for line in vmx) + " > db.vmx")
    done(c, start_import(c, "vol1/db.vmx", "db1", "--sockets", "2", "--clock", "local", "--nested",
                         "off", "--memory-limit", "1G", "--thin"))
    c.must(c.nodes[0], "vm", "import", "/clusterstorage/vol1/db.vmx", "--volume", "vol2", "--name",
           "db2", "--disk", "vol2/db1-2.img,shared")
    first, second = (c.must(c.nodes[0], "vm", "show", name)["vm"] for name in ("db1", "db2"))
    assert [first[key] for key in ("os", "sockets", "clock", "memory_limit_mib", "bios_uuid")] == [
        "linux", 2, "local", 1024, "22110042-4433-6655-7788-99aabbccddee"], first
    for vm in first, second:
        boot, shared, log = vm["disks"]
        assert (vm["policy"]["disk_bus"], vm["policy"]["description"], boot["iops"], log["bus"],
                shared["path"], shared["shared"]) == ("sata", "ledger", 500, "nvme", "db1-2.img",
                                                      True), vm
    for name in "db2", "db1":
        c.must(c.nodes[0], "vm", "delete", name)


def backup_from_another_node(c):
    c.shell(c.nodes[0], f"cp {IMAGE} /clusterstorage/vol1/web.img")
    c.must(c.nodes[0], "vm", "create", "web", *MACHINE, "--disk", "vol1/web.img")
    c.must(c.nodes[0], "vm", "start", "web", "--to", c.nodes[1])
    for name in "full", "incremental":
        task = done(c, start(c, "backup", "web", "vol1/backups"))
        assert task["node"] == c.nodes[1], task
        done(c, start_import(c, task["text"], name))
        imported(c, name)
    c.shell(c.nodes[1], f"test -s {done(c, start(c, 'backup', 'web', '/srv/web'))['text']}")


def cloud_init_of_a_clone(c):
    c.must(c.nodes[0], "vm", "clone", "a", "copy")
    for word in "first", "second", "second":
        c.shell(c.nodes[0], f"echo 'fqdn: {word}' > /run/user-data")
        done(c, start(c, "cloud-init", "copy", "/run/user-data"))
        _, seed = imported(c, "copy")["disks"]
        c.shell(c.nodes[0], f"grep -q 'fqdn: {word}' /clusterstorage/vol2/{seed['path']}")
    assert c.shell(c.nodes[0], "ls /clusterstorage/vol2").count("copy-seed") == 1
    c.shell(c.nodes[0], "grep -q 'hostname: seeded' /clusterstorage/vol2/a-seed.img")


def pending_seed(c):
    def attached():
        vm = c.must(node, "vm", "show", "a")["vm"]
        _, seed = vm["disks"]
        path = f"/clusterstorage/vol2/{seed['path']}"
        return c.shell(vm["node"], f"grep -ao 'seeded[0-9]*' {path}").strip()

    owner = next(v["owner"] for v in c.status()["volumes"] if v["name"] == "vol2")
    node, host = (name for name in c.nodes if name != owner)  # `node` may not read the VM's disks
    c.must(node, "vm", "start", "a", "--to", host)
    for word in "seeded1", "seeded2":
        c.shell(node, f"echo 'hostname: {word}' > /run/user-data")
        c.must(node, "vm", "set", "a", "--cloud-init", "/run/user-data")
    c.must(node, "vm", "migrate", "a")
    assert attached() == "seeded" and "seed" in c.must(node, "vm", "show", "a")["vm"]["pending"]
    c.must(node, "vm", "reset", "a")
    assert attached() == "seeded2"
    assert c.shell(node, "ls /clusterstorage/vol2").count("a-seed") == 1
    c.must(node, "vm", "stop", "a", "--force")


def set_takes_devices(c):
    node = c.nodes[0]
    c.shell(node, "echo 'fqdn: third' > /run/user-data")
    c.must(node, "vm", "set", "copy", "--cpus", "2", "--disk", "vol2/extra.img,size=1M",
           "--cloud-init", "/run/user-data")
    assert "extra.img" in [disk["path"] for disk in imported(c, "copy")["disks"]]
    c.shell(node, "grep -q 'fqdn: third' /clusterstorage/vol2/copy-seed*")
    assert not c.ctl(node, "vm", "set", "copy", "--cpus", "3", "--disk", "nonsense").body["ok"]
    assert imported(c, "copy")["cpus"] == 2
    error = c.ctl(node, "vm", "set", "copy", "--cpus", "3", "--disk", "vol2/no.img").body["error"]
    assert "no.img" in error and "applied: the settings" in error, error


def pending_cd(c):
    """Only a legacy VM has no drive that takes a CD at once."""
    def check(inserted, pending):
        vm = c.must(node, "vm", "show", "b")["vm"]
        assert [d["path"] for d in vm["disks"] if d["cdrom"]] == inserted, vm
        assert vm["pending"].get("cdrom") == pending and vm["state"] == "running", vm

    node = c.nodes[0]
    c.shell(node, f"cd /clusterstorage/vol1 && cp {IMAGE} 1.iso && cp {IMAGE} 2.iso")
    c.must(node, "vm", "set", "b", "--machine-type", "legacy", "--bios-uuid", "",
           "--cdrom", "vol1/1.iso")
    c.must(node, "vm", "start", "b")
    assert c.must(node, "why", "vm", "b")["reason_code"] == "VM_STARTED"
    assert c.ctl(node, "vm", "set", "b", "--cdrom", "vol1/3.iso").status == 1
    c.must(node, "vm", "set", "b", "--cdrom", "vol1/2.iso")
    c.must(node, "vm", "migrate", "b")
    check(["1.iso"], "vol1/2.iso")
    c.must(node, "vm", "reset", "b")
    check(["2.iso"], None)
    c.must(node, "vm", "set", "b", "--cdrom", "none")
    c.must(node, "vm", "save", "b")
    c.must(node, "vm", "start", "b")
    check(["2.iso"], "none")
    c.must(node, "vm", "reset", "b")
    check([], None)
    c.must(node, "vm", "stop", "b", "--force")
    c.shell(node, f"cd /clusterstorage/vol1 && cmp {IMAGE} 1.iso && cmp {IMAGE} 2.iso")


def cancel_new_files(c):
    """The owner's csvd is suspended, so that the cancellation arrives before the file exists."""
    node = c.nodes[0]
    owner = next(v["owner"] for v in c.status()["volumes"] if v["name"] == "vol1")
    before = c.call(node, "files")
    for words in "disk add web vol1/new.img,size=8M", "checkpoint create web":
        c.call(owner, "send_signal", "csvd", signal.SIGSTOP)
        task = str(c.must(node, "vm", *words.split(), "--no-wait")["job"])
        c.must(node, "task", "cancel", task)
        c.call(owner, "send_signal", "csvd", signal.SIGCONT)
        assert failed(c, task)["code"] == "ECANCELED"
        assert c.call(node, "files") == before


def answers(c, node, vm):
    try:
        c.call(node, "guest", vm, [5], 0.5)
    except NodeError:
        return False
    return True


def paused_migration_and_deadline(c):
    c.call(c.nodes[1], "guest", "web", [4, 77, 0, 8, 1], 30)  # leaves a stamp in memory
    c.must(c.nodes[0], "vm", "pause", "web")
    for node in c.nodes[2], c.nodes[1]:
        c.must(c.nodes[0], "vm", "migrate", "web", "--to", node)
        assert not answers(c, node, "web")
    c.must(c.nodes[0], "vm", "resume", "web")
    assert c.call(c.nodes[1], "guest", "web", [5], 30)[:2] == [0, 77]  # errors, stamp
    stop = c.must(c.nodes[0], "vm", "stop", "web", "--timeout", "1", "--force", "--no-wait")
    assert done(c, str(stop["job"]))["command"] == "vm-stop"


def https(c):
    url = "https://localhost:8443/tls.raw"
    assert "(60)" in failed(c, start_import(c, url, "tls"))["error"]  # curl: unknown issuer
    c.shell(c.nodes[0], f"touch /run/tls.raw && cp /shared/tls.crt {TRUSTED}")
    done(c, start_import(c, url, "tls"))
    imported(c, "tls")


def certificate_create(stem):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj",
                    "/CN=localhost", "-keyout", f"{stem}.key", "-out", f"{stem}.crt"],
                   check=True, capture_output=True)


def bad_input(c):
    for to in "/run/x", "vol1/../x", "vol1", "nowhere/x", "/srv/" + "x" * 600, URL:
        assert c.ctl(c.nodes[0], "vm", "export", "a", to, "--background").status == 1, to
    assert c.ctl(c.nodes[0], "task", "cancel", "999999").body["code"] == "ENOENT"
    failed(c, start_import(c, "vol1/missing.raw", "x"))
    assert "404" in failed(c, start_import(c, f"{URL}/missing.raw", "x"))["error"]
    c.shell(c.nodes[0], f"cp {IMAGE} /run/outside.raw && ln -s /run/outside.raw /srv/link.raw")
    failed(c, start_import(c, "/srv/link.raw", "x"))
    c.must(c.nodes[0], "vm", "import", "/srv/link.raw", "--volume", "vol2", "--name", "x")


def cancel_and_restart(c):
    doomed, survivor = (start_import(c, f"{URL}/{name}.raw", name) for name in ("doomed", "url"))
    for task in doomed, survivor:
        wait_until(c.setup_s, "stuck", lambda task=task: "" if c.must(
            c.nodes[1], "task", "show", task)["task"]["progress"] else "no progress")
    c.must(c.nodes[1], "task", "cancel", doomed)
    assert failed(c, doomed)["code"] == "ECANCELED"
    c.call(c.nodes[0], "send_signal", "clusterd", signal.SIGKILL)
    wait_until(c.setup_s, "stuck", lambda: "" if c.status().get("quorate") else "no clusterd")
    c.shell(c.nodes[0], "touch /run/url.raw")
    done(c, survivor)
    imported(c, "url")
    files = c.shell(c.nodes[0], "ls -A /clusterstorage/vol2")
    assert "download" not in files and "doomed" not in files, files


def main():
    options = launch.isolated(sys.argv[1])
    backend = Native(options)
    c = Cluster(backend, f"{options.build}/tests/operations/guest.bzImage")
    try:
        c.create()
        for name in "tls", "other":
            certificate_create(f"{backend.base}/shared/{name}")
        c.shell(c.nodes[0], f"install -D /shared/other.crt {TRUSTED}")
        shutil.copy("/usr/bin/curl", f"{backend.base}/shared")  # the nodes have only libcurl
        c.shell(c.nodes[0], f"cp /shared/curl /usr/bin && head -c 2M /dev/urandom > {IMAGE} && "
                            f"python3 -c '{SERVER}' > /dev/null 2>&1 < /dev/null")
        for check in (import_and_export, guest_cluster, backup_from_another_node,
                      cloud_init_of_a_clone,
                      set_takes_devices, pending_cd, pending_seed, cancel_new_files,
                      paused_migration_and_deadline, https, bad_input, cancel_and_restart,
                      *interrupts.CHECKS, *machine_types.CHECKS, *guest_os.CHECKS,
                      *kept_files.CHECKS, *clones.CHECKS):
            check(c)
            print(f"ok {check.__name__}")
        print(c.shell(c.nodes[0], "clusterctl task list"))
    finally:
        c.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())

# SPDX-License-Identifier: GPL-2.0-or-later
"""Backup jobs, and what is restored from them."""
from cluster import wait_until
from sites.world import DR, MAIN, Guest

MIB = 1 << 20
PLACE = "/clusterstorage/vol1/backups"


def job(c, name, options="", vms=None):
    c.shell(MAIN, f"mkdir -p {PLACE}")
    c.ctl(MAIN, "backup-target", "add", "nas", "--location", PLACE)
    c.do(MAIN, f"backup-job create {name} --target nas --vms {vms or name} "
               f"--schedule manual {options}")


def record(c, name):
    return next((b for b in c.do(MAIN, "backup-job list")["backups"] if b["name"] == name), {})


def back_up(c, name):
    c.do(MAIN, f"backup-job run {name}")
    return record(c, name)


def points(c, name, target="nas"):
    return [p["id"] for p in c.do(MAIN, f"backup-target show {target} {name}")["points"]]


def by_qemu(g, point):
    return g.prefix(g.c.call(MAIN, "image_disks", f"{PLACE}/{g.name}/*/{point}-*.qcow2", "qcow2"))


def copy_holds(g, options):
    g.c.do(MAIN, f"vm restore {g.name} --as copy {options}")
    assert g.c.vm(MAIN, "copy")["uuid"] != g.c.vm(MAIN, g.name)["uuid"]
    g.c.do(MAIN, "vm start copy")
    last = g.holds(MAIN, "copy")
    g.c.do(MAIN, "vm stop copy --force")
    g.c.do(MAIN, "vm delete copy")
    return last


def incremental(c):
    g, held = Guest(c, "files", more="--priority high"), []
    job(c, "files", "--keep-last 3 --verify-every 1s")
    for event in ("show files", "migrate files", "disk grow files vol1/files.vhdx 12M",
                  "stop files", "show files"):
        c.ctl(MAIN, "vm", "start", "files")
        held.append(g.write(30))
        c.do(MAIN, f"vm {event}")
        assert (back_up(c, "files")["read_bytes"] < 20 * MIB) == (len(held) > 1), event
    kept = points(c, "files")
    assert [by_qemu(g, point) for point in kept] == held[-3:]
    assert copy_holds(g, f"--target nas --point {kept[0]}") == held[-3]
    g.write(30)
    before = c.vm(MAIN, "files")
    c.refused(MAIN, "vm restore files --target nas", "exists")
    c.refused(MAIN, "vm restore files --target nas --replace", "is running")
    for lines in (["restore files --target nas --replace"],
                  [f"restore files --target nas --replace --only-disk {n}" for n in (1, 2)],
                  ["delete files", "restore files --target nas"]):
        for line in "stop files", *lines, "start files":
            c.do(MAIN, f"vm {line}")
        assert g.holds() == held[-1]
        assert all(c.vm(MAIN, "files")[key] == before[key] for key in ("uuid", "policy"))
        last = g.write(30)
    back_up(c, "files")
    assert by_qemu(g, points(c, "files")[-1]) == last
    g.remove()


def interrupted(c):
    g = Guest(c, "slow")
    safe = g.write(1500)
    job(c, "slow", "--limit 1M")
    g.write()
    task = c.do(MAIN, "backup-job run slow slow --no-wait")["job"]
    c.until(lambda: c.shell(MAIN, f"grep -s 'sent_bytes.: [1-9]' {PLACE}/slow/*/*.json || true"))
    c.do(MAIN, "vm migrate slow")
    c.do(MAIN, f"task wait {task}")
    point, = points(c, "slow")
    assert by_qemu(g, point) > safe and record(c, "slow")["read_bytes"] < 110 * MIB
    g.remove()


def damaged(c):
    g = Guest(c, "rot")
    last = g.write(30)
    job(c, "rot")
    back_up(c, "rot")
    c.shell(MAIN, f"qemu-io -c 'write 9M 512' $(ls {PLACE}/rot/*/*.qcow2 | head -n 1)")
    c.do(MAIN, "vm stop rot")
    c.refused(MAIN, "vm restore rot --target nas --replace", "is damaged")
    c.refused(MAIN, "vm restore rot --target nas --as saved --salvage", "disk 1 at unknown offsets")
    c.do(MAIN, "vm delete saved")
    c.refused(MAIN, "backup-target verify nas rot", "checksum")
    back_up(c, "rot")
    assert copy_holds(g, "--target nas") == last
    c.shell(MAIN, f"mv {PLACE} {PLACE}.away && mkdir {PLACE}")
    c.refused(MAIN, "backup-job run rot", "is the share mounted")
    c.until(lambda: record(c, "rot")["alarm"])
    c.shell(MAIN, f"rmdir {PLACE} && mv {PLACE}.away {PLACE}")
    kept = points(c, "rot")
    c.shell(MAIN, "cd /clusterstorage/vol1 && dd if=/dev/urandom of=rot.raw bs=1M count=60 "
                  "conv=notrunc && "
                  "fallocate -l $(($(df -k --output=avail . | tail -1) - 30000))K x")
    c.refused(MAIN, "backup-job run rot", "full")
    c.shell(MAIN, "rm /clusterstorage/vol1/x")
    assert points(c, "rot") == kept and by_qemu(g, kept[-1]) == last
    g.remove()


def scheduled(c):
    g = Guest(c, "nightly", more="--tags gold")
    last = g.write(30)
    job(c, "nightly")
    c.must(MAIN, "backup-job", "set", "nightly", "--vms", "", "--tags", "gold",
           "--schedule", "every 1m")
    wait_until(c.setup_s, "stuck", lambda: "" if record(c, "nightly") else "no backup has begun")
    c.until(lambda: record(c, "nightly"), lambda b: b.get("state") == "ok")
    assert by_qemu(g, points(c, "nightly")[0]) == last
    c.shell(MAIN, "clusterctl config export > /run/configuration")
    before = c.do(MAIN, "backup-job list")["jobs"]
    for row in before:
        c.do(MAIN, f"backup-job delete {row['name']}")
    c.do(MAIN, "backup-target remove nas")
    c.do(MAIN, "config import /run/configuration")
    after = c.do(MAIN, "backup-job list")["jobs"]
    assert [j["settings"] for j in after] == [j["settings"] for j in before]
    c.do(MAIN, "backup-job delete nightly")
    g.remove()


def overdue(c):
    """The backup is still running when the next one is due."""
    g, mailer = Guest(c, "late"), "/usr/local/sbin/sendmail"
    for node in c.nodes:
        c.shell(node, f"printf '#!/bin/sh\\ncat >> /run/mail' > {mailer} && chmod +x {mailer}")
    c.do(MAIN, "notify add mail:ops@example.org")
    g.write(2000)
    job(c, "late", "--limit 40K")
    c.must(MAIN, "backup-job", "set", "late", "--schedule", "every 1m")
    wait_until(2 * c.setup_s, "stuck", lambda: "" if any(
        c.shell(node, "grep -s 'is overdue' /run/mail || true") for node in c.nodes) else "no mail")
    assert record(c, "late")["alarm"] and not points(c, "late")
    c.do(MAIN, "backup-job set late --limit none")
    c.until(lambda: record(c, "late"), lambda b: b["state"] == "ok" and not b["alarm"])
    c.do(MAIN, "backup-job delete late")
    g.remove()


def nbd_and_seed(c):
    """The other cluster restores the backup, and uses that VM as the first copy of a replica."""
    g = Guest(c, "seed")
    names = [f"seed-{slot}-{part}" for slot in "ab" for part in ("manifest", "disk1", "disk2")]
    c.shell(DR, f"cd /var/lib && truncate -s 64M {' '.join(names)} && "
                "qemu-storage-daemon --daemonize "
                "--nbd-server addr.type=inet,addr.host=0.0.0.0,addr.port=10809 "
            + " ".join(f"--blockdev file,filename={n},node-name={n} "
                       f"--export nbd,id={n},node-name={n},writable=on" for n in names)
            + " >/dev/null 2>&1")
    for site in MAIN, DR:
        c.do(site, f"backup-target add box --location nbd://{c.backend.address(DR)}/{{name}}")
    c.do(MAIN, "backup-job create seed --target box --vms seed --schedule manual")
    for count in 2000, 10, 10:
        last = g.write(count)
        read = back_up(c, "seed")["read_bytes"]
    assert read < 20 * MIB
    assert copy_holds(g, f"--target box --point {points(c, 'seed', 'box')[0]}") == last - 10
    c.do(MAIN, "backup-target verify box seed")
    c.do(DR, "vm restore seed --target box")
    c.do(DR, "replica seed seed")
    last = g.write(2)
    c.do(MAIN, "replica enable seed")
    assert g.replicated()["sent_bytes"] < 10000
    assert g.tested(DR) == last
    g.remove()


CHECKS = incremental, interrupted, damaged, scheduled, overdue, nbd_and_seed

#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""stand_in.py SOCKET: clusterd's socket for the web console, without a cluster: a small invented one whose VMs start, stop and
move in seconds.  For tests of the console alone, and for work on its pages:

    tests/unit/console/stand_in.py /tmp/c.sock &
    mkdir /tmp/pages && ln -s $PWD/console/pages/* $PWD/build/console/openapi.json /tmp/pages
    build/console/holdfast-console --socket /tmp/c.sock --pages /tmp/pages --certificate C --key K

Users are alice (admin) and victor (view); each password is the name backwards. The verb `asked` tells tests what was asked for."""
import json
import os
import socketserver
import sys
import threading
import time

GIB = 1 << 30
START = time.time()
lock = threading.Condition()
asked, events, jobs = [], [], []
delays = {"status": 0.0}


def ago(thing):
    return int((time.time() - thing["since"]) * 1000)


def node(i, **more):
    return {"id": i, "name": f"n{i}", "address": f"10.77.1.{10 + i}", "state": "up", "self": i == 1, "voter": True, "incarnation": i,
            "pr_key": "c5ab00000%d" % i, "proof": "none", "memory_mib": 65536, "cpus": 16, "reason": "it reports in time",
            "since": START - 86400 * i, "pause": False, "drain": False, "corosync": True, "level": 5, "losses": 0, "space": None,
            "admission": i, "links": [{"address": f"10.77.1.{10 + i}", "connected": True, "used": True, "latency_us": 210 + i}],
            "certificates": {"end_s": 2400000000, "ca_end_s": 2400000000, "ca_key": i < 3, "soon": False}, **more}


def vm(name, on, mib, priority="medium", **more):
    return {"name": name, "uuid": "0" * 8, "state": "running" if on else "stopped", "run": bool(on), "paused": False, "node": on,
            "home": on, "generation": 3, "memory_mib": mib, "cpus": 2, "kernel": "/boot/vmlinuz", "initrd": "", "append": "console=ttyS0",
            "disks": [{"volume": "fast", "path": f"{name}.img", "size": 20 * GIB, "readonly": False}],
            "nets": [{"switch": "vmbr0", "mac": "52:54:00:00:00:01"}], "reason": "an operator started it" if on else "an operator stopped it",
            "saved": False, "migration": None, "since": START - 7200, "failures": 0,
            "policy": {"priority": priority, "preferred": [], "possible": [], "anti_affinity": None, "failover_limit": None,
                       "failback": "never", "drain": "live"}, **more}


def volume(name, owner, used, **more):
    return {"name": name, "uuid": "1" * 8, "lun": "naa.60014050000000K1", "size": 2000 * GIB, "used": used * GIB, "free": (2000 - used) * GIB,
            "state": "active", "owner": owner, "term": 7, "attached": ["n1", "n2", "n3"], "registered": ["n1", "n2", "n3"], "mute": [],
            "reason": "its owner has it mounted", "since": START - 40000,
            "local": {"name": name, "state": "direct", "reason": "", "since_ms": 40000000, "role": "owner" if owner == "n1" else "client"},
            **more}


nodes = [node(1), node(2), node(3)]
volumes = [volume("fast", "n1", 640), volume("archive", "n2", 1310)]
vms = [vm("web1", "n1", 4096, "high"), vm("web2", "n2", 4096, "high"), vm("db", "n3", 16384, "high"), vm("build", "n2", 8192, "low"),
       vm("old-mail", None, 2048)]


def happened(obj, name, new, text):
    events.append({"id": len(events) + 1, "ts_ms": int(time.time() * 1000), "seq": 100 + len(events), "object": obj, "name": name,
                   "old": "", "new": new, "reason": "", "node": "", "n1": 0, "n2": 0, "text": text})
    lock.notify_all()


def progress(v):
    """A third of its memory a second."""
    m = v["migration"]
    if m:
        size = v["memory_mib"] << 20
        sent = min(size, int((time.time() - m["begun"]) * size / 3))
        m["progress"] = {"pass": 1, "sent": sent, "left": size - sent, "rate": size // 3}


def status():
    for v in vms:
        progress(v)
    for n in nodes:
        n["used_mib"] = sum(v["memory_mib"] for v in vms if v["node"] == n["name"])
    clean = [[{**{k: x for k, x in t.items() if k != "since"}, "since_ms": ago(t)} for t in kind] for kind in (nodes, volumes, vms)]
    for t in (t for kind in clean for t in kind):
        t["since_ms"] -= t["since_ms"] % 1000
    return {"ok": True, "cluster": "berlin", "uuid": "2" * 8, "node": "n1", "node_id": 1, "state": "open", "quorate": True,
            "votes": {"expected": 3, "total": 3, "needed": 2}, "log": {"epoch": 4, "seq": 900, "commit": 900, "refused": 0},
            "frozen": False, "trouble": "", "nodes": clean[0], "volumes": clean[1], "vms": clean[2],
            "jobs": [j for j in jobs if j["state"] == "running"], "level": 5, "level_here": 5, "disarmed": None, "rekey": None,
            "witness": None, "missing": "", "voters": ["n1", "n2", "n3"], "present": ["n1", "n2", "n3"], "outside": None,
            "fence_devices": [{"name": "ipmi-n1", "agent": "fence_ipmilan", "nodes": [{"node": "n1", "plug": "", "seen_on": True}],
                               "able": ["n2", "n3"], "reason": "", "level": 1}],
            "settings": {"spare": 1}, "spare": {"losses": 1, "wanted": 1, "limit": "quorum", "lost": [], "vm": None},
            "leases": [{"volume": "fast", "state": "joined", "text": "", "watchdog": True}]}


def find(kind, name):
    return next((x for x in kind if x["name"] == name), None)


def later(seconds, job, change):
    def run():
        with lock:
            change()
            job["state"] = "done"
            lock.notify_all()
    threading.Timer(seconds, run).start()


def job_new(verb, name, seconds, change, text):
    job = {"id": len(jobs) + 1, "command": verb, "name": name, "state": "running", "text": text}
    jobs.append(job)
    later(seconds, job, change)
    return {"ok": True, "job": job["id"], "state": "running", "text": text}


def refuse(code, text):
    return {"ok": False, "code": code, "error": text}


def other(name):
    return next(n["name"] for n in nodes if n["name"] != name and not n["pause"])


def move(v, to):
    v.update(state="live-migrating", migration={"phase": "copying", "quick": False, "rung": "live", "source": v["node"], "target": to,
                                                "begun": time.time(), "progress": None})

    def done():
        v.update(state="running", node=to, migration=None, since=time.time(), reason=f"it moved live to {to}")
        happened("vm", v["name"], "running", f"VM {v['name']} moved from {v['home']} to {to}, paused for 41 ms")
    return done


def plan(items, text):
    return {"ok": True, "plan": True, "finished": True, "end_ms": 4000 * len(items), "text": text, "items": items, "paces": []}


def moves(name):
    return [{"object": "vm", "name": v["name"], "method": "live", "from": name, "to": other(name), "before": "running", "after": "running",
             "begin_ms": 4000 * i, "end_ms": 4000 * i + 4000, "measured": True, "blocker": None}
            for i, v in enumerate(x for x in vms if x["node"] == name)]


def pause_node(r, n):
    if r.get("plan"):
        return plan(moves(n["name"]), f"node {n['name']} will be empty")
    n.update(pause=True, drain=bool(r.get("drain")), state="draining")
    todo = [move(v, other(n["name"])) for v in vms if r.get("drain") and v["node"] == n["name"]]

    def done():
        for t in todo:
            t()
        n.update(drain=False, state="paused", reason="an operator paused it")
        happened("node", n["name"], "paused", f"node {n['name']} is paused and empty")
    return job_new("node-pause", n["name"], 6, done, f"node {n['name']} is being emptied")


def vm_verb(r, verb, v):
    name = v["name"]
    if verb == "vm-start":
        to = r.get("to") or "n1"
        v.update(state="starting", node=to, run=True)
        return job_new(verb, name, 2, lambda: (v.update(state="running", since=time.time(), reason="an operator started it"),
                                               happened("vm", name, "running", f"VM {name} runs on {to}")), f"VM {name} starts on {to}")
    if verb == "vm-stop":
        v.update(state="stopping", run=False)
        return job_new(verb, name, 2, lambda: (v.update(state="stopped", node=None), happened("vm", name, "stopped", f"VM {name} stopped")),
                       f"VM {name} is being shut down")
    if verb == "vm-migrate":
        to = r.get("to") or other(v["node"])
        if r.get("plan"):
            return plan([{"object": "vm", "name": name, "method": "live", "from": v["node"], "to": to, "before": "running", "after": "running",
                          "begin_ms": 0, "end_ms": 4000, "measured": True, "blocker": None}], f"VM {name} moves to {to}")
        return job_new(verb, name, 5, move(v, to), f"VM {name} moves to {to}")
    if verb == "vm-delete":
        if r.get("plan"):
            return plan([{"object": "vm", "name": name, "method": "delete", "from": None, "to": None, "before": v["state"], "after": "deleted",
                          "begin_ms": 0, "end_ms": 0, "measured": False, "blocker": None, "disks": [{"volume": "fast", "path": name + ".img"}]}],
                        f"VM {name} and its disks are deleted")
        vms.remove(v)
        happened("vm", name, "deleted", f"VM {name} was deleted")
    return {"ok": True, "job": 0, "state": "done", "text": ""}


def answer(r):
    verb, name = r.get("do"), r.get("name")
    if verb == "status":
        time.sleep(delays["status"])
        return status()
    if verb == "summary":
        return {**answer({"do": "status"}), "vms": [], "bridges": {}, "log": {"commit": len(events)}}
    if verb == "vm-list":
        at = r.get("from", 0)
        return {"ok": True, "next": at + 2 if at + 2 < len(vms) else None,
                "vms": [{**v, "volumes": [d["volume"] for d in v["disks"]]} for v in status()["vms"][at:at + 2]]}
    if verb == "vm-show" and find(vms, name):
        return {"ok": True, "vm": find(status()["vms"], name)}
    if verb == "events":
        end = time.time() + r.get("wait_ms", 0) / 1000
        while len(events) <= r.get("since", 0) and time.time() < end:
            lock.wait(end - time.time())
        return {"ok": True, "newest": len(events), "events": events[r.get("since", 0):][:200]}
    if verb == "job":
        job, end = jobs[r["id"] - 1], time.time() + r.get("wait_ms", 0) / 1000
        while job["state"] == "running" and time.time() < end:
            lock.wait(end - time.time())
        return {"ok": True, "job": job, "object": None}
    if verb == "why":
        return {"ok": True, "object": r["object"], "name": name, "text": f"{r['object']} {name}: {find(nodes + volumes + vms, name)['reason']}",
                "missing": ""}
    if verb == "luns":
        return {"ok": True, "luns": [], "nodes": ["n1"], "silent": {}, "keys": {}}
    if verb == "vm-create":
        if find(vms, name):
            return refuse("EEXIST", f"VM {name} already exists")
        vms.append(vm(name, None, r["memory_mib"], disks=r.get("disks", []), nets=r.get("nets", []), cpus=r["cpus"], kernel=r["kernel"], append=r.get("append", "")))
        happened("vm", name, "stopped", f"VM {name} was created")
        return {"ok": True, "job": 0, "state": "done", "text": f"VM {name} was created"}
    if verb in ("node-pause", "node-resume", "node-fail", "node-fence", "node-remove"):
        n = find(nodes, name)
        if not n:
            return refuse("ENOENT", f"node {name}: there is no such node")
        if verb == "node-pause":
            return pause_node(r, n)
        if verb != "node-resume":
            return plan(moves(name), f"VMs of node {name} start elsewhere")
        n.update(pause=False, drain=False, state="up", reason="it reports in time")
        happened("node", name, "up", f"node {name} takes VMs again")
        return {"ok": True, "job": 0, "state": "done", "text": ""}
    if verb and verb.startswith("vm-"):
        v = find(vms, name)
        return vm_verb(r, verb, v) if v else refuse("ENOENT", f"there is no VM {name}")
    return refuse("ENOSYS", f"the stand-in does not know '{verb}'")


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            m = json.loads(line)
            if m["do"] == "login":
                good = m["password"] == m["user"][::-1] and m["user"] in ("alice", "victor")
                out = {"ok": good, "result": {"ok": True, "admin": m["user"] == "alice"}} if good else \
                    {"ok": False, "code": "EACCES", "error": "incorrect user name or password"}
            elif m["do"] != "ask":  # as a clusterd that is older than the console
                out = refuse("ENOSYS", f"the stand-in does not know '{m['do']}'")
            else:
                with lock:
                    if m["request"]["do"] not in ("status", "summary", "vm-list", "events"):
                        asked.append({"by": m.get("by"), **m["request"]})
                        print(json.dumps(asked[-1]), flush=True)
                    out = {"ok": True, "result": answer(m["request"])}
            self.wfile.write(json.dumps({"id": m["id"], **out}).encode() + b"\n")


class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True


if __name__ == "__main__":
    if os.path.exists(sys.argv[1]):
        os.unlink(sys.argv[1])
    with lock:
        happened("node", "n1", "up", "node n1 is up")
        happened("vm", "db", "running", "VM db runs on n3: it was started again after node n2 had lost its power")
    Server(sys.argv[1], Client).serve_forever()

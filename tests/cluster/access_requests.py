# SPDX-License-Identifier: GPL-2.0-or-later
"""The requests that access.py sends: derived from verb_table.h, so a new verb is covered."""
import os
import runpy

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
MARK = "viewermark"  # in every text that the viewer invents; no exec or open may contain it
AGENT = "ocf:test:recorder"
HEADER = {"format": "holdfast-config", "version": 1}
SECRET_FILE = "/var/lib/holdfast/tls/ca.key"

# The existing object that a verb's `name` refers to, by the verb's first word.
OBJECTS = {"vm": "v0", "node": "n2", "volume": "data", "resource": "r0", "why": "v0"}
# Members without which a verb stops at its first check.
NEEDED = {"to": "n2", "disk": "v0.img", "volume": "data", "path": "new.img", "size": 8 << 20,
          "checkpoint": "c0", "object": "vm"}
# Values that pass a member's syntax check and lead to a program, a file or an address.
POINTED = {
    "agent": [f"fence_{MARK}", MARK, f"ocf:test:{MARK}"],
    "kernel": [SECRET_FILE, f"/shared/{MARK}"],
    "initrd": [SECRET_FILE, f"/shared/{MARK}"],
    "schedule": ["22:00"],
    "path": ["../../var/lib/holdfast/tls/ca.key"],
    "parameters": [{"note": MARK}, {"trace_ra": "1", "trace_dir": f"/shared/{MARK}"}],
    "others": [{MARK: {"address": "10.99.0.2"}}],
    "config": [{**HEADER, **part} for part in (
        {"resources": [{"name": "r1", "agent": AGENT, "parameters": {"note": MARK}}]},
        {"resources": [{"name": "r0", "agent": AGENT, "parameters": {"note": MARK}}]},
        {"resources": [{"name": "r2", "agent": f"ocf:test:{MARK}"}]},
        {"resources": [{"name": "r3", "agent": f"systemd:{MARK}"}]},
        {"vms": [{"name": "v9", "memory_mib": 64, "cpus": 1, "kernel": SECRET_FILE}]},
    )],
}
BY_TYPE = {"s": [MARK], "i": [2000], "b": [True], "o": [{MARK: MARK}], "a": [[MARK]]}


def verbs():
    """{verb: {member: type}} of every request that clusterd serves."""
    table = runpy.run_path(f"{SOURCE}/tests/compat/verb_table.py")["verbs"](SOURCE)
    if not table:
        raise RuntimeError(f"{SOURCE} has no verb_table.h")
    return table


def requests(verb, members):
    """A request that names existing objects, and one more for each value of each member."""
    base = {key: NEEDED[key] for key in members if key in NEEDED}
    if "name" in members:
        base["name"] = OBJECTS.get(verb.split("-")[0], MARK)
    yield base
    for key, kind in members.items():
        if key != "plan":
            for value in POINTED.get(key, []) + BY_TYPE.get(kind, kind.split("|")):
                yield {**base, key: value}

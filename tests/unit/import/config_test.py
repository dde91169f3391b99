#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""`config check` reports each mistake at its member's line, with the cause."""
import copy
import json

from harness import ImportCase, main, write

GOOD = {
    "format": "holdfast-config", "version": 1,
    "cluster": {"name": "c", "settings": {"silent-ms": 30000, "retry-ms": 3000}},
    "nodes": [{"name": "n1"}],
    "vms": [{"name": "a", "memory_mib": 64, "cpus": 1, "kernel": "/k", "tpm": False,
             "nets": [{"switch": "br0", "mtu": 1400}],
             "policy": {"tags": ["a"], "description": "b", "restart_wait_s": 60}}],
    "resources": [{"name": "r", "agent": "ocf:x:y", "with": "vm:a", "possible": ["n1"],
                   "parameters": {"first": "1", "second": "2"}}],
    "networking": [{"kind": "switch", "name": "sw", "settings": {"bridge": "br0", "mtu": 1500}}],
    "protection": [{"name": "nightly", "kind": "backup-job", "settings": {}}],
}
MISTAKES = [
    ("cluster/settings/retry-ms", "3001", "remove the quotes"),
    ("vms/0/cpus", "3", "remove the quotes"),
    ("vms/0/tpm", "no", "true or false, without quotes"),
    ("vms/0/nets/0/mtu", 1400.5, "whole number"),
    ("vms/0/policy/restart_wait_s", "61", "remove the quotes"),
    ("vms/0/policy/description", 7, "string in quotes"),
    ("vms/0/policy/tags", "prod", "list in brackets"),
    ("vms/0/policy/colour", "red", "not known"),
    ("resources/0/with", "a-vm", "allowed are vm:NAME"),
    ("resources/0/parameters/second", 22, "must be text"),
    ("networking/0/settings/mtu", "9000", "remove the quotes"),
    ("protection/0/kind", "job", "expected a kind"),
    ("protection/0/settings/shade", 5, "no setting"),
]


class Config(ImportCase):
    def check(self, *changes):
        document = copy.deepcopy(GOOD)
        for path, value, *_ in changes:
            *parents, key = path.split("/")
            node = document
            for parent in parents:
                node = node[int(parent) if parent.isdigit() else parent]
            node[key] = value
        self.text = json.dumps(document, indent=1)
        return self.ctl("config", "check", write("c.json", self.text))

    def reported(self, path, value, cause):
        member = f'"{path.split("/")[-1]}": {json.dumps(value)}'
        line = self.text[:self.text.index(member)].count("\n") + 1
        self.assertRegex(self.said, f"c.json:{line}:.*{cause}")

    def test_each_mistake(self):
        for mistake in MISTAKES:
            self.assertEqual(self.check(mistake), 1, mistake)
            self.reported(*mistake)

    def test_all_mistakes_of_a_policy(self):
        mistakes = [m for m in MISTAKES if "policy" in m[0]]
        self.check(*mistakes)
        for mistake in mistakes:
            self.reported(*mistake)

    def test_whole_number_with_a_decimal_point(self):
        self.assertEqual(self.check(("vms/0/policy/restart_wait_s", 60.0)), 0, self.said)


main()

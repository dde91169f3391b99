#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`cluster start` against the mock of clusterd, which can hold a state that lasts milliseconds."""
from harness import ImportCase, main


class ClusterStart(ImportCase):
    def start(self, stale):
        node = {"name": "n3", "state": "paused", "shutdown": True, "corosync": True}
        self.answer("status", state="open", quorate=True, members_stale=stale, nodes=[node],
                    vms=[], disarmed={"by": "cluster-shutdown"})
        return self.ctl("cluster", "start", "--timeout", "1")

    def test_arms_only_with_the_current_membership(self):
        self.assertNotEqual(self.start(stale=True), 0)
        self.assertEqual(list(self.requests), ["status"])
        self.assertEqual(self.start(stale=False), 0, self.said)
        self.assertIn("cluster-arm", self.requests)


main()

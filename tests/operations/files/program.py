# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs on the nodes, in one directory of a volume."""
import ast
import select
import subprocess
from pathlib import Path

from cluster import wait_until

VOLUME = "vol1"
PATIENCE_S = 300


class Program:
    """A process that runs remote.py. A failed call returns the name of its errno."""

    def __init__(self, cluster, node, directory):
        self.node, self.line = node, None
        self.process = subprocess.Popen(
            [*cluster.backend.command(node), "/usr/bin/python3", "-c",
             Path(__file__).with_name("remote.py").read_text(encoding="utf-8"), directory],
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def begin(self, line):
        self.line = line
        print(line, file=self.process.stdin, flush=True)

    def answered(self, seconds=0):
        return select.select([self.process.stdout], [], [], seconds)[0]

    def result(self):
        assert self.answered(PATIENCE_S), f"{self.line} hangs"
        answer = self.process.stdout.readline()
        assert answer, f"{self.node}: the program has exited in {self.line}"
        return ast.literal_eval(answer)

    def __call__(self, line):
        self.begin(line)
        return self.result()

    def gives(self, line, expected):
        seen = self(line)
        assert seen == expected, f"{self.node}: {line}: {seen!r}, expected {expected!r}"

    def do(self, line):
        self.gives(f"[{line}, None][-1]", None)

    def ends(self, expected=None):
        seen = self.result()
        assert seen == expected, f"{self.node}: {self.line}: {seen!r}, expected {expected!r}"


class Directory:
    """The setting of one test. `nodes` begins with the volume's owner."""

    def __init__(self, cluster, name):
        self.cluster, self.path, self.programs = cluster, f"/clusterstorage/{VOLUME}/{name}", []
        owner = self.settle()
        self.nodes = sorted(cluster.nodes, key=lambda node: node != owner)
        cluster.shell(owner, f"mkdir -m 777 {self.path}")

    def settle(self):
        status = self.cluster.settle(self.cluster.nodes, self.cluster.setup_s)
        return next(volume["owner"] for volume in status["volumes"] if volume["name"] == VOLUME)

    def start(self, *indexes):
        """One program for each index into `nodes`, with the file "f" open as f."""
        programs = [Program(self.cluster, self.nodes[i], self.path) for i in indexes]
        self.programs += programs
        for program in programs:
            program.do("f := rw('f')")
        return programs

    def move_to(self, index):
        self.cluster.must(self.nodes[index], "volume", "move", VOLUME, self.nodes[index])

    def provisioned(self):
        return next(volume["provisioned"] for volume in self.cluster.status()["volumes"]
                    if volume["name"] == VOLUME)

    def locks(self):
        return [{**lock, "node": report["node"]}
                for report in self.cluster.must(self.nodes[0], "volume", "locks")["nodes"]
                for lock in report["locks"]]

    def await_waiters(self, count):
        def complaint():
            waiting = sum(lock["waiting"] for lock in self.locks())
            return "" if waiting == count else f"{waiting} waiters, expected {count}"
        wait_until(self.cluster.setup_s, "stuck", complaint)

    def csvd(self, index, verb, **arguments):
        """A request to the control socket of a node's csvd."""
        return self.cluster.call(self.nodes[index], "csvd", {"id": 1, "do": verb, **arguments})

    def access(self, index, brief=True):
        return next(volume for volume in self.csvd(index, "status", brief=brief)["volumes"]
                    if volume["name"] == VOLUME)

    def close(self):
        for program in self.programs:
            program.process.communicate()
        wait_until(self.cluster.setup_s, "leak", self.locks)

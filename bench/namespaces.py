# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes with one guest each, as network namespaces. A veth pair stands for the tap."""
import contextlib
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

BUILD = os.environ.get("BUILD_DIR") or os.path.join(os.path.dirname(__file__), "../build")


class Namespace:
    """Lasts as long as its process, which is clusterd's code for a node's networking."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.process = stack.enter_context(subprocess.Popen(
            ["unshare", "-n", f"{BUILD}/tests/unit/clusterd/network/apply"], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env={**os.environ, "HOLDFAST_RUN_DIR": directory}))
        self.enter = ["nsenter", "-n", "-t", str(self.process.pid)]
        self.apply({})

    def ask(self, line: str) -> Any:
        assert self.process.stdin and self.process.stdout
        print(line, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def findings(self) -> Any:
        return self.ask("")

    def apply(self, wanted: dict[str, Any]) -> None:
        plan = self.ask(json.dumps(wanted))
        if plan["steps"] or plan.get("problems"):
            raise RuntimeError(plan)

    def sh(self, script: str) -> str:
        return subprocess.check_output([*self.enter, "sh", "-ec", script], text=True, timeout=120)


def mac(number: int) -> str:
    return f"02:00:00:00:00:0{number}"


def port(number: int, bridge: str, **settings: Any) -> dict[str, Any]:
    return {"ports": {"hf0.0": {"managed": True, "bridge": bridge, "mac": mac(number),
                                "ip": f"192.168.0.{number}", **settings}}}


def tenant(number: int, vni: int = 7, **settings: Any) -> dict[str, Any]:
    peer = f"10.0.0.{3 - number}"
    network = {"kind": "tenant", "bridge": f"hfv-{vni}", "device": f"hfx-{vni}", "vni": vni,
               "mtu": 1450,
               "fdb": {f"{address} dst {peer}": True
                       for address in ("00:00:00:00:00:00", mac(3 - number))}}
    return {"node": number, "links": {peer: "peer"}, "objects": {"t": network},
            **port(number, f"hfv-{vni}", tenant=True, **settings)}


@contextlib.contextmanager
def pair() -> Iterator[tuple[list[Namespace], list[Namespace]]]:
    """The nodes, at 10.0.0.N on `wire`, and their guests, at 192.168.0.N."""
    with contextlib.ExitStack() as stack:
        nodes, guests = ([Namespace(stack), Namespace(stack)] for _ in range(2))
        nodes[0].sh(f"ip link add wire type veth peer name wire netns {nodes[1].process.pid}")
        for i, (node, guest) in enumerate(zip(nodes, guests), 1):
            node.sh(f"ip addr add 10.0.0.{i}/24 dev wire; ip link set wire up;"
                    f"ip link add hf0.0 up type veth peer name eth0 address {mac(i)}"
                    f" mtu 1450 netns {guest.process.pid}")
            guest.sh(f"ip addr add 192.168.0.{i}/24 dev eth0; ip link set eth0 up")
        yield nodes, guests

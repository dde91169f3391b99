# SPDX-License-Identifier: GPL-2.0-or-later
"""The module holdfast.cluster.node."""
from __future__ import annotations

from ..module_utils.api import Api, Failure, Json, named
from ..module_utils.plan import Plan, run

DOCUMENTATION = """
module: node
short_description: Begin or end the maintenance of a node
description:
  - With C(drained), the task succeeds only when no VM runs on the node any more.
author: Holdfast maintainers
extends_documentation_fragment: [holdfast.cluster.api]
options:
  name:
    description: The name in the cluster.
    required: true
  state:
    description: A paused node gets no further VMs. A drained node has also given up its own.
    choices: [active, paused, drained]
    required: true
  failback:
    description: With C(active), move the node's VMs back.
    type: bool
    default: false
"""

EXAMPLES = """
- name: Drain a node
  holdfast.cluster.node:
    name: n2
    state: drained
"""


def state_read(api: Api, node: Json) -> str:
    if not node["pause"]:
        return "active"
    busy = any(vm.get("node") == node["name"]
               and vm["state"] not in ("stopped", "failed", "waiting") for vm in api.vms())
    return "drained" if node["drain"] and node["state"] != "draining" and not busy else "paused"


def planner(api: Api, options: Json, plan: Plan) -> None:
    node, want = named(api.read("summary")["nodes"], plan.name), options["state"]
    if not node:
        raise Failure(f"there is no node {plan.name}")
    # A rolling update must not go on to the next node before this one is back.
    if want == "active" and node["state"] not in ("up", "paused", "draining"):
        raise Failure(f"node {plan.name} is {node['state']}: {node['reason']}")
    have = state_read(api, node)
    if have == want or (have, want) == ("drained", "paused"):
        return
    plan.note("state", have, want)
    if want == "active":
        plan.add("node-resume", failback=options["failback"])
    else:
        plan.add("node-pause", drain=want == "drained")


if __name__ == "__main__":
    run(planner, {"state": {"choices": ["active", "paused", "drained"], "required": True},
                  "failback": {"type": "bool", "default": False}})

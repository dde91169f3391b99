# SPDX-License-Identifier: GPL-2.0-or-later
"""The module holdfast.cluster.network."""
from __future__ import annotations

from ..module_utils.api import Api, Failure, Json, named
from ..module_utils.fields import Fields
from ..module_utils.plan import PRESENCE, Plan, run

DOCUMENTATION = """
module: network
short_description: Manage a virtual switch, network or ACL
description:
  - Settings that the task does not name stay as they are.
author: Holdfast maintainers
extends_documentation_fragment: [holdfast.cluster.api]
options:
  name:
    description: The name in the cluster.
    required: true
  state:
    description: Whether the object exists.
    choices: [present, absent]
    default: present
  kind:
    description: The kind of object.
    choices: [switch, network, acl, host-network, pci-pool]
    default: network
  settings:
    description: The options of C(clusterctl KIND create), with underscores for hyphens.
    type: dict
    default: {}
  force:
    description: Keep a change although its probes fail.
    type: bool
    default: false
"""

EXAMPLES = """
- name: VLAN 20 on the switch lan
  holdfast.cluster.network:
    name: office
    settings: {switch: lan, vlan: 20}
"""


def planner(api: Api, options: Json, plan: Plan) -> None:
    listing, kind = api.read("network-list", local=True), options["kind"]
    have = named(listing["objects"], plan.name)
    if have and have["kind"] != kind:
        raise Failure(f"{plan.name} is of the kind {have['kind']}, not {kind}")
    plan.define("network", Fields(listing["settings"], kind), have, options)


if __name__ == "__main__":
    run(planner, {"state": PRESENCE, "settings": {"type": "dict", "default": {}},
                  "kind": {"choices": ["switch", "network", "acl", "host-network", "pci-pool"],
                           "default": "network"},
                  "force": {"type": "bool", "default": False}})

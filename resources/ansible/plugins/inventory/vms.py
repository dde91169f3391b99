# SPDX-License-Identifier: GPL-2.0-or-later
"""The inventory plugin holdfast.cluster.vms."""
from __future__ import annotations

import contextlib
import ipaddress
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ansible.errors import AnsibleParserError  # type: ignore
from ansible.plugins.inventory import BaseInventoryPlugin, Constructable  # type: ignore
from ansible.utils.unsafe_proxy import wrap_var  # type: ignore

from ..module_utils.api import Api, Failure, Json

DOCUMENTATION = """
name: vms
short_description: The VMs of a Holdfast cluster
description:
  - The name of the inventory file must end in C(holdfast.yml) or C(holdfast.yaml).
  - Each VM but the templates is in the groups C(holdfast_vms), C(state_STATE), C(node_NODE) and
    C(tag_TAG), and has its row of the VM list in the variable C(holdfast).
author: Holdfast maintainers
extends_documentation_fragment: [constructed]
options:
  plugin:
    description: The name of this plugin.
    choices: [holdfast.cluster.vms]
    required: true
  urls:
    description: The consoles of one or more nodes.
    type: list
    elements: str
    required: true
    env: [name: HOLDFAST_URLS]
  token:
    description: An API token; the viewer role is enough.
    type: str
    required: true
    env: [name: HOLDFAST_TOKEN]
  ca_file:
    description: The CA to trust; by default the system's CAs.
    type: path
    env: [name: HOLDFAST_CA_FILE]
  guest_addresses:
    description:
      - Set C(ansible_host) to an address that the guest agent reports for one of the VM's NICs.
        A guest can report any address, so keep SSH's check of host keys on.
    type: bool
    default: false
"""


def guest_address(api: Api, row: Json) -> str | None:
    """Without an agent, Ansible connects by the VM's name."""
    found = []
    with contextlib.suppress(Failure, ValueError):
        vm = api.read("vm-show", name=row["name"])["vm"]
        if vm["state"] == "running" and vm["policy"]["guest_agent"]:
            guest = api.send("vm-guest", {"name": row["name"]})["guest"]
            found = [ipaddress.ip_interface(text.split("%")[0]).ip for nic in vm["nets"]
                     for interface in guest.get("interfaces", ())
                     if interface.get("mac", "").lower() == nic["mac"]
                     for text in interface.get("addresses", ())]
    usable = [x for x in found if not (x.is_loopback or x.is_link_local or x.is_unspecified)]
    return str(min(usable, key=lambda x: x.version)) if usable else None


class InventoryModule(BaseInventoryPlugin, Constructable):  # type: ignore
    NAME = "holdfast.cluster.vms"

    def verify_file(self, path: str) -> bool:
        return path.endswith(("holdfast.yml", "holdfast.yaml")) and bool(super().verify_file(path))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        try:
            api = Api(*map(self.get_option, ("urls", "token", "ca_file")))
            rows = [row for row in api.vms() if not row["policy"].get("template")]
        except Failure as failure:
            raise AnsibleParserError(str(failure)) from failure
        wanted = self.get_option("guest_addresses")
        with ThreadPoolExecutor(4) as pool:
            addresses = pool.map(lambda row: guest_address(api, row) if wanted else None, rows)
            for row, address in zip(rows, addresses):
                self.host_add(row, address)

    def host_add(self, row: Json, address: str | None) -> None:
        name, strict = row["name"], self.get_option("strict")
        groups = ["holdfast_vms", f"state_{row['state']}"]
        groups += [f"tag_{tag}" for tag in row["policy"].get("tags", ())]
        groups += [f"node_{row['node']}"] if row.get("node") else []
        for group in groups:
            self.inventory.add_host(name, self.inventory.add_group(re.sub(r"\W", "_", group)))
        variables = {"holdfast": wrap_var(row)}  # a display name or a reason is not a template
        self.inventory.set_variable(name, "holdfast", variables["holdfast"])
        if address:
            self.inventory.set_variable(name, "ansible_host", address)
        self._set_composite_vars(self.get_option("compose"), variables, name, strict)
        self._add_host_to_composed_groups(self.get_option("groups"), variables, name, strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), variables, name, strict)

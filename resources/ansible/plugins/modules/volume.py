# SPDX-License-Identifier: GPL-2.0-or-later
"""The module holdfast.cluster.volume."""
from __future__ import annotations

from ..module_utils.api import Api, Failure, Json, named
from ..module_utils.fields import size_parse
from ..module_utils.plan import PRESENCE, Plan, run

DOCUMENTATION = """
module: volume
short_description: Manage a cluster shared volume
description:
  - A LUN that has data is never overwritten, and a volume that is in use is never removed.
author: Holdfast maintainers
extends_documentation_fragment: [holdfast.cluster.api]
options:
  name:
    description: The name in the cluster.
    required: true
  state:
    description: Whether the volume exists.
    choices: [present, absent]
    default: present
  lun:
    description: The ID that C(clusterctl lun list) shows.
  share:
    description: In place of a LUN, a directory on an NFS or SMB share.
  size:
    description: Of a new volume on a share, such as C(500G).
  adopt:
    description: Take over the existing volume on the LUN or share.
    type: bool
    default: false
"""

EXAMPLES = """
- name: A volume
  holdfast.cluster.volume:
    name: vol2
    lun: "{{ lun }}"
"""


def planner(api: Api, options: Json, plan: Plan) -> None:
    have = named(api.read("summary")["volumes"], plan.name)
    place = (options["lun"] or options["share"] or "").rstrip("/")
    if have and place and have["lun"].lower() != place.lower():
        raise Failure(f"volume {plan.name} is on {have['lun']}, not on {place}")
    if have and options["state"] == "absent":
        plan.note("state", "present", "absent")
        plan.add("volume-remove")
    elif not have and options["state"] == "present":
        if not place:
            raise Failure(f"volume {plan.name} does not exist; a new one needs lun or share")
        plan.note("state", "absent", "present")
        plan.note("location", None, place)
        plan.add("volume-add", lun=options["lun"], share=options["share"],
                 size=options["size"] and size_parse(options["size"]),
                 **{"import": options["adopt"]})


if __name__ == "__main__":
    run(planner, {"state": PRESENCE, "lun": {}, "share": {}, "size": {},
                  "adopt": {"type": "bool", "default": False}})

# SPDX-License-Identifier: GPL-2.0-or-later
"""The module holdfast.cluster.backup_job."""
from __future__ import annotations

from ..module_utils.api import Api, Json, named
from ..module_utils.fields import Fields
from ..module_utils.plan import PRESENCE, Plan, run

DOCUMENTATION = """
module: backup_job
short_description: Manage a backup job
description:
  - Settings that the task does not name stay as they are.
  - The target must exist. The backups of a deleted job remain.
author: Holdfast maintainers
extends_documentation_fragment: [holdfast.cluster.api]
options:
  name:
    description: The name in the cluster.
    required: true
  state:
    description: Whether the job exists.
    choices: [present, absent]
    default: present
  settings:
    description:
      - The keys of C(clusterctl backup-job list --json), such as C(target), C(vms), C(tags),
        C(schedule), C(keep_last) and C(verify_s). Put a time of day in quotes.
    type: dict
    default: {}
"""

EXAMPLES = """
- name: Nightly backups of all VMs
  holdfast.cluster.backup_job:
    name: nightly
    settings: {target: nas, vms: "*", schedule: "22:00", keep_daily: 14}
"""


def planner(api: Api, options: Json, plan: Plan) -> None:
    listing = api.read("backup-job-list")
    plan.define("backup-job", Fields(listing["fields"], "backup-job"),
                named(listing["jobs"], plan.name), options)


if __name__ == "__main__":
    run(planner, {"state": PRESENCE, "settings": {"type": "dict", "default": {}}})

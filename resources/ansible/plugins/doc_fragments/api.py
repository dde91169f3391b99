# SPDX-License-Identifier: GPL-2.0-or-later
"""The options that all modules share."""


class ModuleDocFragment:
    DOCUMENTATION = """
options:
  urls:
    description:
      - The consoles of one or more nodes, such as C(https://n1:7403).
      - The first with quorum is used.
      - By default the variable C(HOLDFAST_URLS), separated by commas.
    type: list
    elements: str
    required: true
  token:
    description: An API token. By default the variable C(HOLDFAST_TOKEN).
    type: str
    required: true
  ca_file:
    description: The CA to trust. By default the variable C(HOLDFAST_CA_FILE), or the system's CAs.
    type: path
  timeout:
    description: Seconds to wait for each task. The task continues afterwards.
    type: int
    default: 3600
"""

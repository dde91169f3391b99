# SPDX-License-Identifier: GPL-2.0-or-later
# Needs the variables `node`, and `state`: drained or active.
---
- name: Maintenance of a node
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Drain or resume the node
      holdfast.cluster.node:
        name: "{{ node }}"
        state: "{{ state }}"
        failback: true

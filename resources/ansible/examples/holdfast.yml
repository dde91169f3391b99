# SPDX-License-Identifier: GPL-2.0-or-later
---
plugin: holdfast.cluster.vms
guest_addresses: true

# SPDX-License-Identifier: GPL-2.0-or-later
---
namespace: holdfast
name: cluster
version: 1.0.0
description: Manage the VMs, networks, volumes, backup jobs and nodes of a Holdfast cluster
readme: README.md
authors: [Holdfast maintainers]
license: [GPL-2.0-or-later]
repository: https://holdfast.example/holdfast
tags: [infrastructure]

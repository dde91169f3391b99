#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The guide's pages on logins, certificates, the UPS and Ansible, with the programs that they name.

usage: integrations.py STAGE [CHECK...]      in the build directory
"""
import sys

from integration import (certificates, directory, durations, logins, playbooks, restores, sessions,
                         ups, world)
from native import backend, layered

PACKAGES = """adcli ansible-core ansible-lint certbot libnss-sss libpam-sss libwebsockets17
    nut-client nut-server ldap-utils oathtool pamtester pebble samba-ad-dc samba-ad-provision slapd
    dbus sssd-ad sssd-dbus sssd-ldap sssd-tools""".split()
CHECKS = (logins.tags, logins.second_factor, logins.browser, certificates.own_ca,
          certificates.acme, directory.active_directory, directory.ldap, playbooks.ansible,
          sessions.sessions, durations.durations, restores.vm_tags, ups.power_failure,
          restores.cluster_rights)


class Nodes(layered.Nodes):
    layer, packages = "integrations", PACKAGES

    def prepare(self):
        super().prepare()
        backend.ip("link set lo up", "addr add 10.99.0.200/24 dev br0")


if __name__ == "__main__":
    backend.LUNS = 3
    sys.exit(layered.main(Nodes, world.World, CHECKS, "integrations"))

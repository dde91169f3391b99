/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The settings of struct core_netdef, as in vm/settings/fields.h. `bit` says which kinds have one.
 */
#ifndef CLUSTERD_CORE_NETWORK_FIELDS_H
#define CLUSTERD_CORE_NETWORK_FIELDS_H

#define CORE_OF(kind) (1u << CORE_NETDEF_##kind)
#define CORE_MBIT_MAX 1000000u

/* clang-format off */
#define CORE_NETDEF_FIELDS(X) \
X(1, type, CHOICE, "type", "type", "external|internal|private", "", "Type", \
  "external: with an uplink; internal: VMs and their node; private: only the VMs of one node", \
  .bit = CORE_OF(SWITCH), .choices = "external|internal|private", .common = true) \
X(2, devices, LINE, "uplinks", "uplinks", "NIC[+NIC][,NODE=NIC[+NIC]]...", "", "Uplinks", \
  "For example eno2, eno2+eno3 for a team, or bond0,n3=eno4", \
  .bit = CORE_OF(SWITCH), .valid = core_uplinks_valid, .nullable = true, \
  .control = "node-nics", .common = true) \
X(3, bridge, INTERFACE, "bridge", "bridge", "BRIDGE", "", "Host bridge", \
  "A bridge of the nodes to use instead of uplinks", .bit = CORE_OF(SWITCH), .nullable = true, \
  .control = "bridge", .common = true) \
X(4, lacp, CHOICE, "teaming", "teaming", "active-backup|lacp", "", "Teaming", \
  "How several uplinks are combined", .bit = CORE_OF(SWITCH), .choices = "active-backup|lacp", \
  .common = true) \
X(5, parent, NAME, "switch", "switch", "SWITCH", "", "Switch", "Empty for a tenant network", \
  .bit = CORE_OF(NETWORK), .nullable = true, .control = "switch", .common = true) \
X(6, vlan, NUMBER, "vlan", "vlan", "N", "", "VLAN", "Empty for the native VLAN", \
  .bit = CORE_OF(NETWORK), .min = 1, .max = CORE_VLAN_MAX, .nullable = true, .common = true) \
X(7, trunk, LINE, "trunk", "trunk", "VLAN[-VLAN][+...] (1 to 4094)", "", "Trunk", \
  "VLANs that the guests tag themselves, as 10-20+30", \
  .bit = CORE_OF(NETWORK), .valid = core_trunk_valid, .nullable = true) \
X(8, vni, NUMBER, "vni", "vni", "N", "", "VNI", "Makes a tenant network over VXLAN", \
  .bit = CORE_OF(NETWORK), .min = 1, .max = 0xffffff, .nullable = true, .common = true) \
X(9, isolation, CHOICE, "isolation", "isolation", "none|isolated|community", "", "Private VLAN", \
  "isolated: the VMs do not reach each other; community: only those of this network do", \
  .bit = CORE_OF(NETWORK), .choices = "none|isolated|community") \
X(10, addresses, LINE, "addresses", "addresses", "NODE=ADDRESS[/BITS],...", "", "Addresses", \
  "The nodes' addresses, as n1=10.0.5.1/24,n2=10.0.5.2/24", \
  .bit = CORE_OF(SWITCH) | CORE_OF(HOST), .valid = core_addresses_valid, .nullable = true, \
  .control = "node-addresses", .common = true) \
X(11, roles, LINE, "roles", "roles", "migration+volume+tenant, or some of them", "", "Roles", \
  "The traffic to carry, as migration+volume+tenant", \
  .bit = CORE_OF(HOST), .valid = core_roles_valid, .nullable = true, \
  .control = "flags", .common = true) \
X(12, metric, NUMBER, "metric", "metric", "N", "", "Metric", \
  "The working network with the lowest metric is used", .bit = CORE_OF(HOST), .max = 1000) \
X(13, mtu, NUMBER, "mtu", "mtu", "N", "", "MTU", "By default 1500, and 1450 with a VNI", \
  .bit = CORE_OF(SWITCH) | CORE_OF(NETWORK) | CORE_OF(HOST), .min = CL_MTU_MIN, .max = 9216, \
  .nullable = true) \
X(14, speed_mbit, NUMBER, "speed_mbit", "speed-mbit", "N", "", "Speed (Mbit/s)", \
  "The bandwidth that reservations divide; by default the link's speed", \
  .bit = CORE_OF(SWITCH) | CORE_OF(HOST), .min = 1, .max = CORE_MBIT_MAX, .nullable = true) \
X(15, reserve_mbit, NUMBER, "corosync_mbit", "corosync-mbit", "N", "", "For corosync (Mbit/s)", \
  "Bandwidth reserved for cluster heartbeats", \
  .bit = CORE_OF(SWITCH) | CORE_OF(HOST), .min = 1, .max = CORE_MBIT_MAX, .nullable = true) \
X(16, rules, PROSE, "rules", "rules", "RULES", "", "Rules", \
  "The first match decides, as in: allow in tcp from 10.0.0.0/8 port 22; deny in tcp port 22", \
  .bit = CORE_OF(ACL), .common = true) \
X(17, functions, LINE, "devices", "devices", "0000:3b:00.0[+...][,NODE=...]...", "", "Devices", \
  "PCI addresses, as 0000:3b:00.0+0000:3b:00.1,n3=0000:5e:00.0", \
  .bit = CORE_OF(PCI), .valid = core_functions_valid, .control = "node-pci", .common = true) \
X(18, vfs, NUMBER, "vfs", "vfs", "N", "", "Virtual functions", \
  "SR-IOV: offer this many virtual functions of each device", \
  .bit = CORE_OF(PCI), .min = 1, .max = 256, .nullable = true, .common = true) \
X(19, storage, CHOICE, "storage", "storage", "refuse|unfenced", "", "Storage adapters", \
  "unfenced admits storage adapters, whose disks fencing does not protect", \
  .bit = CORE_OF(PCI), .choices = "refuse|unfenced")

/* From CORE_LEVEL_R5 on, as their kinds. */
#define CORE_STORAGE_FIELDS(X) \
X(20, portals, LINE, "portals", "portals", "1 to 32 times ADDRESS[:PORT], as a list", \
  "", "Portals", \
  "Every portal that the nodes use, as 10.0.1.5,10.0.2.5", \
  .bit = CORE_OF(ISCSI), .valid = core_portals_valid, .required = true) \
X(21, target, LINE, "target", "target", "iqn.NAME, eui.NAME or naa.NAME", "", "Target", \
  "The target's name; by default all that the portals offer", \
  .bit = CORE_OF(ISCSI), .valid = core_target_valid, .nullable = true) \
X(22, interfaces, LINE, "interfaces", "interfaces", "NIC[+NIC][,NODE=NIC[+NIC]]...", "", \
  "Interfaces", "For NICs in one subnet: each logs in to each portal", \
  .bit = CORE_OF(ISCSI), .valid = core_uplinks_valid, .nullable = true, .control = "node-nics") \
X(23, source, LINE, "source", "source", "SERVER:/EXPORT or //SERVER/SHARE", "", \
  "Source", "SERVER:/EXPORT for NFS, or //SERVER/SHARE for SMB", \
  .bit = CORE_OF(SHARE), .valid = core_source_valid, .required = true) \
X(24, user, LINE, "user", "user", "USER", "", "User", "The user for CHAP or SMB", \
  .bit = CORE_OF(ISCSI) | CORE_OF(SHARE), .nullable = true, .common = true) \
X(25, mutual_user, LINE, "mutual_user", "mutual-user", "USER", "", "Mutual user", \
  "The user that the target presents for mutual CHAP", .bit = CORE_OF(ISCSI), .nullable = true) \
X(26, options, LINE, "options", "options", \
  "mount options other than credentials, bg, suid and dev, as a list", "", \
  "Mount options", "Further mount options, as vers=4.1,nconnect=4", \
  .bit = CORE_OF(SHARE), .valid = core_mount_options_valid, .nullable = true)
/* clang-format on */

#endif

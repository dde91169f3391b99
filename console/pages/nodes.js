// SPDX-License-Identifier: GPL-2.0-or-later
// The node list.
import { h } from "/dom.js";
import { mib } from "/format.js";
import { heading, link, meter, state, table } from "/widgets.js";

export const title = () => "Nodes";

export const nodeTable = (s) => table("Nodes", [
  ["Node", (n) => link("node", n.name)], ["State", (n) => state("node", n)], ["Address", (n) => n.address],
  ["VMs", (n) => s.vms.filter((vm) => vm.node === n.name && vm.state !== "stopped").length, "number"], ["CPUs", (n) => n.cpus, "number"],
  ["VM memory", (n) => meter(`memory on ${n.name}`, n.used_mib, n.memory_mib, `${mib(n.used_mib)} of ${mib(n.memory_mib)}`)],
  ["Reason", (n) => n.reason, "why"],
], s.nodes, "The cluster has no nodes.");

export const view = ({ status: s }) => [heading(title()), nodeTable(s),
  h("p", { class: "quiet pager" }, "To add a node, run ", h("code", null, "clusterctl cluster token"), " on a member and ", h("code", null, "clusterctl cluster join"), " on the new node.")];

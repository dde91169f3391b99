// SPDX-License-Identifier: GPL-2.0-or-later
// The node list.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { mib, span } from "/format.js";
import { linksButton } from "/links.js";
import { action, adminActions, copyable, heading, link, meter, reasonText, state, table } from "/widgets.js";

export const title = () => "Nodes";

export const nodeTable = (s) => table("Nodes", [
  ["Node", (n) => link("node", n.name)], ["State", (n) => state("node", n)], ["Address", (n) => n.links.map((l) => h("div", null, l.address))],
  ["VMs", (n) => s.vms.filter((vm) => vm.node === n.name && vm.state !== "stopped").length, "number"], ["CPUs", (n) => n.cpus, "number"],
  ["VM memory", (n) => meter(`memory on ${n.name}`, n.used_mib, n.memory_mib, `${mib(n.used_mib)} of ${mib(n.memory_mib)}`)],
  ["Version", (n) => n.version], ["Reason", reasonText, "why"],
], s.nodes, "The cluster has no nodes.");

const joinSteps = (name, { join_information, expires_s }) => infoDialog(`Add node ${name}`, h("ol", { class: "instructions" },
  h("li", null, `Install the packages holdfast and holdfast-console on ${name}. The node gets the cluster's iSCSI targets, shares and switches when it joins.`),
  h("li", null, `Within ${span(expires_s * 1000)}, open https://${name}:7403/, choose Join cluster, and paste this join information:`, copyable(join_information),
    "In a shell, give the same text to clusterctl cluster join --token."),
  h("li", null, "Give the node access to the LUNs on the array. When the node is listed as up, run Cluster > Validation.")));

const add = () => formDialog({ title: "Add node", does: "Create join information",
  fields: [{ key: "name", label: "Host name", type: "name", required: true, help: "The new node's short host name. Only that node can use the join information" }],
  submit: async ({ name }) => joinSteps(name, await ask("cluster-token", { name })) });

export const nodeList = (s) => [adminActions(action("Add node…", add, { primary: s.nodes.length < 3 }), linksButton(s)), nodeTable(s)];
export const view = ({ status: s }) => [heading(title()), nodeList(s)];

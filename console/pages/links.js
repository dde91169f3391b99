// SPDX-License-Identifier: GPL-2.0-or-later
// The second cluster link: an address of each node, over which the nodes reach each other if the first link fails.
import { asked } from "/choices.js";
import { fieldError, formDialog } from "/form.js";
import { complete } from "/plan.js";
import { action, notice } from "/widgets.js";

const addressesOf = (n) => n.links.map((link) => link.address);
const isUsable = (address) => !/^(fe80:|169\.254\.)/i.test(address);

function secondField(n) {
  const rowsOf = ({ nodes }) => (nodes.find(({ node }) => node === n.name)?.nics || [])
    .flatMap((nic) => nic.addresses.map((text) => [text.split("/")[0], `${text} (${nic.name}${nic.state === "up" ? "" : ", no link"})`]))
    .filter(([address]) => address !== n.links[0].address && isUsable(address));

  return () => ({ key: n.name, label: `Second address of ${n.name}`, type: "choice", required: true, choose: true, value: n.links[1]?.address, help: `The first link is ${n.links[0].address}`,
    list: asked("node-inventory", rowsOf, "The node has no other address. Give one of its NICs an address first.") });
}

// corosync uses a link only when every node has it, so the nodes can change one after the other.
async function linksSet(nodes, values) {
  for (const n of nodes.filter((each) => each.links[1]?.address !== values[each.name])) {
    const [first, , ...further] = addressesOf(n);
    await complete("node-address", { name: n.name, addresses: [first, values[n.name], ...further] }).catch((e) => { throw fieldError(n.name, e.message); });
  }
  notice("The nodes have a second cluster link");
}

export const linksButton = (s) => action("Second cluster link…", () => formDialog({ title: "Second cluster link", fields: s.nodes.map(secondField), submit: (values) => linksSet(s.nodes, values),
  words: "Choose addresses in one network, on NICs and a switch that carry no storage traffic." }),
{ blocked: (s.nodes.length < 2 && "the cluster has one node") || (s.nodes.some((n) => !n.corosync) && "a node is down") });

// SPDX-License-Identifier: GPL-2.0-or-later
// Virtual switches, networks, ACLs, host networks and PCI pools.
import { ask, mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog, pick } from "/form.js";
import { bytes } from "/format.js";
import { grid } from "/grid.js";
import { health, networkMap } from "/network-map.js";
import { complete, confirm, submit } from "/plan.js";
import { loaded, query, refresh } from "/query.js";
import { adminActions, badge, button, heading, link, menu, section, table } from "/widgets.js";

export const title = () => "Networks";

const KINDS = [["switch", "switch", "Switches"], ["network", "network", "VM networks"], ["acl", "ACL", "ACLs"],
  ["host-network", "host network", "Host networks"], ["pci-pool", "PCI pool", "PCI pools"]];
const PROBE_MS = 4000;
const NAME = { key: "name", label: "Name", required: true };
const PLAN = { key: "plan", label: "Only show the steps", type: "boolean" };
const FORCE = { key: "force", label: "Apply even if the probes fail, or guests lose their tagged frames", type: "boolean" };

// The dialog stays open during the change, so that a rollback keeps the input.
function edit(kind, noun, rows, object) {
  const verb = object ? "network-set" : "network-create", fields = rows.map((row) => ({ ...row, value: object?.settings[row.key] ?? (row.nullable ? null : row.default) }));

  formDialog({ title: object ? `Edit ${noun} ${object.name}` : `Create ${noun}`, fields: object ? [...fields, FORCE, PLAN] : [NAME, ...fields, ...(kind === "switch" ? [FORCE] : []), PLAN],
    submit: async ({ name = object.name, plan, force, ...values }, changed) => {
      const members = { kind, name, force, settings: pick(values, changed) };
      if (!plan) return complete(verb, members).then(() => [0, PROBE_MS].forEach((ms) => setTimeout(refresh, ms)));
      const { steps, affected = [] } = await ask(verb, { ...members, plan });
      infoDialog("Steps", [affected.map(({ node, port }) => h("p", { class: "error" }, `Node ${node}: ${port} will carry only untagged frames.`)),
        table("Steps", [["Node", (step) => step.node], ["Command", (step) => h("code", null, step.command)]], steps, "No node needs a change.")]);
      throw new Error("Nothing was changed.");
    } });
}

function definitions(reply, [kind, noun, label]) {
  const rows = reply.settings.filter((row) => row.scope === kind);
  const remove = ({ name }) => confirm({ title: `Delete ${noun} ${name}?`, verb: "network-delete", members: { kind, name }, does: "Delete" });

  return section(label, kind, adminActions(button(`Create ${noun}…`, () => edit(kind, noun, rows))), table(label, [
    ["Name", (o) => o.name], ["State", health],
    ["Settings", (o) => rows.filter((row) => row.key in o.settings).map((row) => `${row.label}: ${o.settings[row.key]}`).join("; "), "why"],
    ...(kind === "pci-pool" ? [["Assigned", (o) => o.nodes.flatMap((n) => n.uplinks.map((d) => `${d.state}: ${d.name}`)).join(", "), "why"]] : []),
    ["", (o) => mayChange() && menu("Actions", button("Edit…", () => edit(kind, noun, rows, o)), button("Delete…", () => remove(o))), "controls"],
  ], reply.objects.filter((o) => o.kind === kind), "None."));
}

const ports = (rows) => section("NICs of running VMs", "ports", grid({ label: "NICs", rows, sort: 0, empty: "None.", text: (p) => [p.vm, p.node, p.network].join(" "), columns: [
  ["VM", (p) => link("vm", p.vm), null, (p) => p.vm], ["NIC", (p) => p.nic, "number"], ["Network", (p) => p.network, null, (p) => p.network],
  ["VLAN", (p) => p.vlan || "–", "number"], ["Link", (p) => (p.connected ? badge("good", "connected") : badge("bad", "disconnected"))],
  ["Received", (p) => bytes(p.received_bytes), "number"], ["Sent", (p) => bytes(p.sent_bytes), "number"],
  ["Blocked frames", (p) => p.blocked_frames, "number", (p) => p.blocked_frames]] }));

function clusterName(s) {
  const names = (s.resources || []).filter((r) => r.agent === "ocf:holdfast:name");
  const add = () => formDialog({ title: "Add cluster name", fields: [{ key: "address", label: "Address/prefix", required: true }, { ...NAME, label: "DNS name" },
    ...[["server", "DNS server"], ["key", "TSIG key file"], ["keytab", "Kerberos keytab"], ["principal", "Kerberos principal"]]
      .map(([key, label]) => ({ key, label, optional: true }))],
  submit: (parameters) => submit("Cluster name", "resource-add", { name: "cluster-name", agent: "ocf:holdfast:name", parameters }) });

  return section("Cluster name", "cluster-name", !names.length && adminActions(button("Add cluster name…", add)), table("Cluster name", [
    ["Resource", (r) => h("a", { href: "#/resources" }, r.name)], ["DNS name", (r) => r.parameters.name], ["Address", (r) => r.parameters.address],
    ["Node", (r) => link("node", r.node)]], names, "None."));
}

export const view = ({ status: s, live }) => [heading(title(), button("Refresh", refresh)),
  loaded(query("network-list", {}, live.events[0]?.id), (reply) => [
    Object.entries(reply.silent).map(([node, why]) => h("p", { class: "error" }, `Node ${node} could not be checked: ${why}`)),
    reply.warnings.map(({ node, text }) => h("p", { class: "error" }, `Node ${node}: ${text}`)),
    networkMap(reply), KINDS.map((kind) => definitions(reply, kind)), clusterName(s), ports(reply.ports)])];

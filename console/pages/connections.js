// SPDX-License-Identifier: GPL-2.0-or-later
// The cluster's iSCSI targets and shares, and the nodes' initiator names.
import { ask, mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog, pick } from "/form.js";
import { bytes } from "/format.js";
import { complete, confirm } from "/plan.js";
import { loaded, query, refresh } from "/query.js";
import { adminActions, badge, button, menu, notice, section, table } from "/widgets.js";

const LEVEL = 11, CONNECTING_MS = 2000;
const KINDS = [["iscsi", "iSCSI target", "iSCSI targets"], ["share", "share", "NFS and SMB shares"]];
const SECRETS = { user: ["password", "Password"], mutual_user: ["mutual_password", "Mutual password"] };
let timer;

function edit(kind, noun, rows, object) {
  const fields = rows.flatMap((row) => [{ ...row, value: object?.settings[row.key] ?? null }, ...(row.key in SECRETS
    ? [{ key: SECRETS[row.key][0], label: SECRETS[row.key][1], type: "password", optional: true, help: object ? "Empty keeps the stored one" : "" }] : [])]);

  formDialog({ title: object ? `Edit ${noun} ${object.name}` : `Add ${noun}`, does: object ? "Save" : "Add",
    fields: object ? fields : [{ key: "name", label: "Name", required: true }, ...fields],
    submit: async ({ name = object.name, password, mutual_password: mutual, ...values }, changed) => {
      await complete(object ? "storage-set" : "storage-add", { kind, name, password, mutual_password: mutual, settings: pick(values, changed) });
      refresh();
    } });
}

function details(node) {
  if (node.text || node.state !== "up") return node.text;
  return node.luns ? `sessions: ${node.sessions}, LUNs: ${Object.keys(node.luns).length}` : `${bytes(node.free)} free of ${bytes(node.size)}`;
}

const states = (object) => object.nodes.map((node) => h("div", null, `${node.node}: `, badge({ up: "good", down: "bad" }[node.state] || "warn", node.state), " ", details(node)));

function definitions(reply, [kind, noun, label]) {
  const rows = reply.settings.filter((row) => row.scope === kind);
  const settings = (o) => [...rows.filter((row) => row.key in o.settings).map((row) => [row.label, o.settings[row.key]]), ...(o.directory ? [["Directory", o.directory]] : [])];
  const remove = ({ name }) => confirm({ title: `Remove ${noun} ${name}?`, verb: "storage-remove", members: { kind, name }, does: "Remove", words: "The nodes disconnect. No data is deleted." });

  return section(label, kind, adminActions(button(`Add ${noun}…`, () => edit(kind, noun, rows))), table(label, [
    ["Name", (o) => o.name], ["Settings", (o) => settings(o).map(([name, value]) => h("div", null, `${name}: `, h("code", null, value)))], ["Nodes", states, "why"],
    ["", (o) => mayChange() && menu("Actions", button("Edit…", () => edit(kind, noun, rows, o)), button("Remove…", () => remove(o))), "controls"],
  ], reply.objects.filter((o) => o.kind === kind), "None."));
}

const initiators = (reply) => section("Initiators", "initiators", h("p", { class: "quiet" }, "Give each of these names access to the LUNs, on the array."), table("Initiators", [
  ["Node", (i) => i.node], ["Type", (i) => (i.type === "fc" ? "Fibre Channel" : "iSCSI")], ["Name", (i) => h("code", null, i.name)],
], Object.entries(reply.initiators).flatMap(([node, list]) => list.map((one) => ({ node, ...one }))), "No node has open-iscsi or a Fibre Channel adapter."));

async function rescan() {
  notice("The nodes are scanning for LUNs.");
  const { nodes, silent } = await ask("lun-rescan");
  const problems = [...Object.entries(silent), ...nodes.flatMap((n) => n.problems.map((text) => [n.node, text]))];

  refresh();
  infoDialog("Rescan", [problems.map(([node, text]) => h("p", { class: "error" }, `Node ${node}: ${text}`)), table("Changes", [
    ["Node", (lun) => lun.node], ["LUN", (lun) => h("code", null, lun.id)], ["Size", (lun) => bytes(lun.size), "number"], ["Change", (lun) => (lun.former_size ? `was ${bytes(lun.former_size)}` : "new")],
  ], nodes.flatMap((n) => n.luns.map((lun) => ({ node: n.node, ...lun }))), "No new or grown LUN was found.")]);
}

export const rescanButton = (s) => s.level >= LEVEL && button("Rescan LUNs", () => rescan().catch((e) => notice(`Rescan: ${e.message}`, "bad")));

export function connections(s) {
  if (s.level < LEVEL) return null;
  const { reply, previous, error } = query("storage-list", {}, JSON.stringify(s.nodes.map((node) => [node.state, node.warning])));

  return loaded({ reply: reply || previous, error }, (shown) => {
    if (!timer && shown.objects.some((o) => o.nodes.some((node) => node.state === "connecting"))) timer = setTimeout(() => (timer = refresh()), CONNECTING_MS);
    return [Object.entries(shown.silent).map(([node, why]) => h("p", { class: "error" }, `The connections of node ${node} could not be checked: ${why}`)),
      KINDS.map((kind) => definitions(shown, kind)), initiators(shown)];
  });
}

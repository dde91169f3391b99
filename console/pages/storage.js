// SPDX-License-Identifier: GPL-2.0-or-later
// Volumes, and the LUNs and paths that each node sees.
import { connections, rescanButton } from "/connections.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { bytes } from "/format.js";
import { submit } from "/plan.js";
import { loaded, query, refresh } from "/query.js";
import { adminActions, badge, button, heading, link, meter, section, state, table } from "/widgets.js";

export const title = () => "Storage";

export const volumeField = (s) => ({ key: "volume", label: "Volume", type: "choice", required: true,
  choices: s.volumes.filter((v) => !v.pass_through).map((v) => [v.name, v.free === null ? v.name : `${v.name} (${bytes(v.free)} free)`]) });

export const volumeTable = (s) => table("Volumes", [
  ["Volume", (v) => link("volume", v.name)], ["State", (v) => state("volume", v)], ["Owner", (v) => link("node", v.owner)],
  ["Space", (v) => (v.used === null ? "unknown" : meter(`space on ${v.name}`, v.used, v.used + v.free, `${bytes(v.free)} free of ${bytes(v.used + v.free)}`))],
  ["Reason", (v) => v.reason, "why"],
], s.volumes, "The cluster has no volumes. Add a volume on the Storage page.");

const addButton = (lun) => button("Add volume…", () => formDialog({
  title: "Add volume", does: "Add volume",
  fields: [{ key: "name", label: "Name", required: true }, { key: "lun", label: "LUN ID", required: true, value: lun },
    { key: "mode", label: "Contents", type: "choice", choices: [["", "Format the LUN if it is empty"], ["import", "Import an existing Holdfast volume"],
      ["pass_through", "Pass the LUN through to a VM"], ["force", "Format the LUN and destroy its data"]] }],
  submit: ({ mode, ...members }) => submit(`Volume ${members.name}`, "volume-add", mode ? { ...members, [mode]: true } : members),
}));

const shareButton = () => button("Add volume on a share…", () => formDialog({
  title: "Add volume on an NFS or SMB share", does: "Add volume",
  fields: [{ key: "name", label: "Name", required: true }, { key: "share", label: "Directory, mounted on every node", required: true },
    { key: "size", label: "Size; empty to import an existing volume", type: "gib" }],
  submit: ({ size, ...members }) => submit(`Volume ${members.name}`, "volume-add", size ? { ...members, size } : { ...members, import: true }),
}));

const paths = (lun) => Object.entries(lun.nodes).map(([node, seen]) => h("details", null,
  h("summary", null, `${node}: `, badge({ optimal: "good", missing: "bad" }[seen.state] || "warn", seen.state), seen.state !== "unknown" && `, ${seen.answering} of ${seen.of}`),
  (seen.paths || []).map((path) => h("div", null, h("code", null, path.device), " ", [path.state, path.alua, path.text].filter(Boolean).join(", ")))));

const luns = (reply) => [
  Object.entries(reply.silent).map(([node, why]) => h("p", { class: "error" }, `The LUNs of node ${node} could not be checked: ${why}`)),
  table("LUNs", [
    ["LUN", (lun) => h("code", null, lun.id)], ["Model", (lun) => [lun.vendor, lun.product].join(" ")], ["Size", (lun) => bytes(lun.size), "number"], ["Paths", paths],
    ["Use", (lun) => (lun.volume ? link("volume", lun.volume) : [lun.found, adminActions(addButton(lun.id))])],
  ], reply.luns, "No LUNs were reported.")];

export const view = ({ status: s }) => [
  heading(title(), button("Refresh", refresh), adminActions(rescanButton(s), addButton(""), shareButton())),
  section("Volumes", "volumes", volumeTable(s)),
  section("LUNs and paths", "luns", loaded(query("luns", {}, s.volumes.length), luns)),
  connections(s),
];

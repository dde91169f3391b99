// SPDX-License-Identifier: GPL-2.0-or-later
// Resources: services that the cluster runs through OCF agents or systemd units.
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog, pick } from "/form.js";
import { grid } from "/grid.js";
import { change, confirm, submit } from "/plan.js";
import { adminActions, button, heading, link, menu, state } from "/widgets.js";

export const title = () => "Resources";

const FIELDS = [
  { key: "parameters", label: "Parameters", type: "pairs", help: "One NAME=VALUE on each line" },
  { key: "with", label: "Run with", help: "vm:NAME, volume:NAME or node:NAME; empty for independent placement" },
  { key: "after", label: "Start after", type: "list", help: "Resource names, separated by commas" },
  { key: "possible", label: "Possible nodes", type: "nodes", help: "Empty for any node" },
  ...[["start_ms", "Start timeout"], ["stop_ms", "Stop timeout"], ["monitor_ms", "Monitor timeout"], ["every_ms", "Monitor interval"]]
    .map(([key, label]) => ({ key, label, type: "integer", unit: "ms", optional: true })),
];

const add = () => formDialog({ title: "Add resource", does: "Add resource",
  fields: [{ key: "name", label: "Name", required: true }, { key: "agent", label: "Agent", required: true, help: "ocf:PROVIDER:TYPE or systemd:UNIT" }, ...FIELDS],
  submit: (values) => submit(`Resource ${values.name}`, "resource-add", values) });

function edit(r) {
  // resource-set merges parameters; null removes one.
  const removed = Object.fromEntries(Object.keys(r.parameters).map((key) => [key, null]));
  formDialog({ title: `Edit resource ${r.name}`, words: "Changing the parameters restarts a running resource.", fields: FIELDS.map((spec) => ({ ...spec, value: r[spec.key] })),
    submit: (values, changed) => changed.length && submit(`Resource ${r.name}`, "resource-set",
      { name: r.name, ...pick({ ...values, parameters: { ...removed, ...values.parameters } }, changed) }) });
}

function actions(s, r) {
  const name = r.name, planned = (does, verb, more) => button(`${does}…`, () => confirm({ title: `Resource ${name}: ${does}?`, verb, members: { name, ...more }, planned: true, does }));
  return menu("Actions", button("Start", () => change(`Resource ${name}`, "resource-start", { name })), r.run && planned("Stop", "resource-stop"),
    s.nodes.filter((n) => r.node && n.state === "up" && n.name !== r.node).map((n) => planned(`Move to ${n.name}`, "resource-move", { to: n.name })),
    button("Edit…", () => edit(r)), planned("Remove", "resource-remove"));
}

export const view = ({ status: s }) => [heading(title(), adminActions(button("Add resource…", add, { class: "primary" }))),
  grid({ label: title(), rows: s.resources || [], sort: 0, empty: "The cluster has no resources.", text: (r) => [r.name, r.agent, r.state, r.node].join(" "), columns: [
    ["Resource", (r) => r.name, null, (r) => r.name], ["State", (r) => state("resource", r), null, (r) => r.state], ["Node", (r) => link("node", r.node), null, (r) => r.node],
    ["Agent", (r) => h("code", null, r.agent)], ["Reason", (r) => r.reason, "why"], ["", (r) => mayChange() && actions(s, r), "controls"]] })];

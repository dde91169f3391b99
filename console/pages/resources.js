// SPDX-License-Identifier: GPL-2.0-or-later
// Resources: services that the cluster runs through OCF agents or systemd units.
import { mayChange } from "/api.js";
import { LISTS, nameField, namesOf } from "/choices.js";
import { h } from "/dom.js";
import { formDialog, pick } from "/form.js";
import { grid } from "/grid.js";
import { changeButton, requestButton, submit } from "/plan.js";
import { destinationField } from "/vm-actions.js";
import { action, adminActions, heading, link, menu, reasonText, state } from "/widgets.js";

export const title = () => "Resources";

const COMPANIONS = [["vm", "VM"], ["volume", "Volume"], ["node", "Node"]];
const companions = (s) => COMPANIONS.flatMap(([kind, noun]) => s[`${kind}s`].map(({ name }) => [`${kind}:${name}`, `${noun} ${name}`]));

// r: the resource to edit, or {}.
const fieldsOf = (s, r) => [
  { key: "parameters", option: "param", label: "Parameters", type: "pairs", help: "One NAME=VALUE on each line" },
  { key: "with", label: "Run with", type: "choice", choices: companions(s), empty: "Nothing: on any node" },
  { key: "after", label: "Start after", control: "many", list: LISTS.resource(), except: r.name, advanced: !r.after?.length },
  { key: "possible", label: "Possible nodes", type: "nodes", help: "None selected: any node", advanced: !r.possible?.length },
  ...[["start_ms", "Start timeout"], ["stop_ms", "Stop timeout"], ["monitor_ms", "Monitor timeout"], ["every_ms", "Monitor interval"]]
    .map(([key, label]) => ({ key, label, type: "integer", unit: "ms", optional: true, advanced: true, placeholder: "as the agent says" })),
].map((spec) => ({ ...spec, value: r[spec.key] }));

const addButton = (s) => requestButton("Add resource", { verb: "resource-add", subject: "Resource", primary: true,
  fields: [{ key: "agent", label: "Agent or systemd unit", control: "resource-agent", required: true, choose: true },
    ({ agent }) => nameField((agent || "resource").split(":").pop().replace(/\.\w+$/, "").replace(/[^\w.-]/g, "-").toLowerCase(), namesOf(s.resources)), fieldsOf(s, {})] });

function edit(s, r) {
  // resource-set merges parameters; null removes one.
  const removed = Object.fromEntries(Object.keys(r.parameters).map((key) => [key, null]));
  formDialog({ title: `Edit resource ${r.name}`, words: "Changing the parameters restarts a running resource.", fields: fieldsOf(s, r),
    submit: (values, changed) => changed.length && submit(`Resource ${r.name}`, "resource-set",
      { name: r.name, ...pick({ ...values, parameters: { ...removed, ...values.parameters } }, changed) }) });
}

function actions(s, r) {
  const name = r.name, planned = (does, verb, more) => requestButton(does, { title: `${does} resource ${name}?`, verb, members: (values) => ({ name, ...values }), planned: true, ...more });
  const destination = () => ({ ...destinationField(s, r.node)(), required: true });

  return menu("Actions", changeButton("Start", `Resource ${name}`, "resource-start", { name }, { blocked: r.run && r.state === "running" && "the resource is running" }),
    planned("Stop", "resource-stop", { danger: true, blocked: !r.run && "the resource is stopped" }),
    planned("Move", "resource-move", { fields: [destination], blocked: (!r.node && "the resource is not running") || (!s.nodes.some((n) => n.state === "up" && n.name !== r.node) && "no other node is up") }),
    action("Edit…", () => edit(s, r)), planned("Remove", "resource-remove", { danger: true }));
}

export const view = ({ status: s }) => [heading(title(), adminActions(addButton(s))),
  grid({ label: title(), rows: s.resources || [], sort: 0, empty: "The cluster has no resources. A resource is a service other than a VM, such as an address or a file server.", text: (r) => [r.name, r.agent, r.state, r.node].join(" "), columns: [
    ["Resource", (r) => r.name, null, (r) => r.name], ["State", (r) => state("resource", r), null, (r) => r.state], ["Node", (r) => link("node", r.node), null, (r) => r.node],
    ["Agent", (r) => h("code", null, r.agent)], ["Reason", reasonText, "why"], ["", (r) => mayChange() && actions(s, r), "controls"]] })];

// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's settings. Labels, types, groups and help come from the cluster's settings table.
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { change, submit } from "/plan.js";
import { loaded, query } from "/query.js";
import { button, facts } from "/widgets.js";

const FIRST_GROUPS = ["General", "Hardware", "Boot"];
const current = (vm, row) => (row.scope === "policy" ? vm.policy : vm)[row.key];
const isPending = (vm, row) => row.key in (vm.pending || {});

function show(row, value) {
  if (row.type === "boolean") return value ? "on" : "off";
  if (value === null || value === undefined || value.length === 0) return h("span", { class: "quiet" }, "not set");
  return Array.isArray(value) ? value.join(", ") : `${value} ${row.unit}`.trim();
}

function fieldOf(vm, row) {
  const help = [row.help, ["nodes", "list"].includes(row.type) && "Separate names with commas", row.applies === "restart" && "Applies at the next cold start"];
  return { ...row, type: row.key === "description" ? "prose" : row.type, help: `${help.filter(Boolean).join(". ")}.`,
    value: isPending(vm, row) ? vm.pending[row.key] : current(vm, row) };
}

// Only changed settings are sent, so that another administrator's changes survive.
// A row without an option is part of the preceding row, and the cluster sets both together.
function request(vm, rows, values, changed) {
  const owner = (i) => (rows[i].option || !i ? i : owner(i - 1));
  const owners = changed.map((key) => owner(rows.findIndex((row) => row.key === key)));
  const members = { name: vm.name, policy: {} };

  for (const row of rows.filter((_, i) => owners.includes(owner(i)))) (row.scope === "policy" ? members.policy : members)[row.key] = values[row.key];
  return members;
}

function card(vm, group, rows) {
  const edit = () => formDialog({ title: `${group} settings of VM ${vm.name}`, fields: rows.map((row) => fieldOf(vm, row)),
    submit: (values, changed) => changed.length && submit(`VM ${vm.name}`, "vm-set", request(vm, rows, values, changed)) });

  return rows.length > 0 && h("section", { class: "card", "data-key": group },
    h("div", { class: "tools" }, h("h2", null, group), mayChange() && button("Edit…", edit, { "aria-label": `Edit ${group} settings` })),
    facts(rows.map((row) => [row.label, !(row.scope === "policy" && isPending(vm, row)) && show(row, current(vm, row)), isPending(vm, row) && h("span", { class: "tag pending" }, "pending: ", show(row, vm.pending[row.key]))])));
}

export function pendingBanner(vm) {
  return Object.keys(vm.pending || {}).length > 0 && h("div", { class: "progress tools", "data-key": "pending" },
    "Pending changes apply when the VM is next shut down and started.",
    mayChange() && button("Discard pending changes", () => change(`VM ${vm.name}`, "vm-set", { name: vm.name, revert: true })));
}

export const settings = (s, vm) => loaded(query("vm-settings"), (reply) => {
  const rows = reply.settings.filter((row) => ["vm", "policy"].includes(row.scope) && row.applies !== "create");
  const groups = [...new Set([...FIRST_GROUPS, ...rows.map((row) => row.group)])];
  return h("div", { class: "columns" }, groups.map((group) => card(vm, group, rows.filter((row) => row.group === group))));
});

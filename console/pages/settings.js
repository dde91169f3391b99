// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's settings. Labels, controls, groups and help come from the cluster's settings table.
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog, tableField, valueText } from "/form.js";
import { osChoices } from "/guest-os.js";
import { changeButton, submit } from "/plan.js";
import { loaded, query } from "/query.js";
import { action, facts } from "/widgets.js";

const HARDWARE_GROUPS = ["Hardware", "Boot"];
const current = (vm, row) => (row.scope === "policy" ? vm.policy : vm)[row.key];
const isPending = (vm, row) => row.key in (vm.pending || {});
const shown = (spec, value) => valueText(spec, value) || h("span", { class: "quiet" }, "not set");

function bootDevices(vm) {
  const disks = vm.disks.filter((d) => !d.cdrom && !d.nvram && d.slot).map((d) => [`disk${d.slot}`, `Disk ${d.slot} (${d.path})`]);
  const drives = Array.from({ length: vm.cd_drives || 2 }, (_, i) => [`cd${i + 1}`, `CD drive ${i + 1}`]);
  return [["disk", "Any disk"], ...disks, ["cd", "Any CD drive"], ...drives, ["net", "Network"]];
}

function fieldOf(vm, row) {
  const spec = tableField(row, isPending(vm, row) ? vm.pending[row.key] : current(vm, row));
  const help = [row.control === "boot-order" ? "Select the devices in the order in which to try them" : spec.help, row.applies === "restart" && vm.node && "Applies at the next cold start"];
  return { ...spec, help: help.filter(Boolean).join(". "),
    ...(row.control === "boot-order" && { choices: bootDevices(vm) }), ...(row.key === "os" && { choices: osChoices(row) }) };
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

// A card of settings: [{ advanced, fact }]. The rare ones are folded away, unless all are rare.
export function settingsCard(group, rows, edit) {
  const folded = rows.some((row) => !row.advanced) ? rows.filter((row) => row.advanced) : [], list = (some) => facts(some.map((row) => row.fact));

  return rows.length > 0 && h("section", { class: "card", "data-key": group, "aria-label": `${group} settings` },
    h("div", { class: "tools" }, h("h2", null, group), mayChange() && action("Edit…", edit, { name: `Edit… ${group} settings` })),
    list(rows.filter((row) => !folded.includes(row))), folded.length > 0 && h("details", null, h("summary", null, `${folded.length} more`), list(folded)));
}

function card(vm, group, all) {
  const rows = [...all.filter((row) => row.scope === "vm"), ...all.filter((row) => row.scope !== "vm")], fields = rows.map((row) => fieldOf(vm, row));
  const fact = (spec) => [spec.label, !(spec.scope === "policy" && isPending(vm, spec)) && shown(spec, current(vm, spec)),
    isPending(vm, spec) && h("span", { class: "tag pending" }, "pending: ", shown(spec, vm.pending[spec.key]))];

  return settingsCard(group, fields.map((spec) => ({ advanced: spec.advanced && !isPending(vm, spec), fact: fact(spec) })), () => formDialog({ title: `${group} settings of VM ${vm.name}`, fields,
    submit: (values, changed) => changed.length && submit(`VM ${vm.name}`, "vm-set", request(vm, rows, values, changed)) }));
}

export function pendingBanner(vm) {
  return Object.keys(vm.pending || {}).length > 0 && h("div", { class: "progress tools", "data-key": "pending" },
    "Pending changes apply when the VM is next shut down and started.",
    mayChange() && changeButton("Discard pending changes", `VM ${vm.name}`, "vm-set", { name: vm.name, revert: true }));
}

function cards(vm, table, groupsOf) {
  const rows = table.filter((row) => ["vm", "policy"].includes(row.scope) && row.applies !== "create");
  return h("div", { class: "columns cards-of-settings" }, groupsOf(rows).map((group) => card(vm, group, rows.filter((row) => row.group === group))));
}

export const hardwareCards = (vm, table) => cards(vm, table, () => HARDWARE_GROUPS);
export const settings = (s, vm) => loaded(query("vm-settings"), (reply) => cards(vm, reply.settings,
  (rows) => [...new Set(["General", ...rows.map((row) => row.group)])].filter((group) => !HARDWARE_GROUPS.includes(group))));

// SPDX-License-Identifier: GPL-2.0-or-later
// The VM list, with actions on several VMs.
import { mayChange, mayOperate, me } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { count, mib, stateWords } from "/format.js";
import { grid } from "/grid.js";
import { complete, effects, planOf, planView } from "/plan.js";
import { POWER, unlessRunning } from "/power.js";
import { redraw } from "/query.js";
import { destinationField } from "/vm-actions.js";
import { action, button, facts, heading, link, menu, notice, reasonText, state } from "/widgets.js";
import { consoleWords } from "/words.js";

export const title = () => "Virtual machines";

const PARALLEL = 3, NAMES_SHOWN = 20;
const MIGRATE = { label: "Migrate", verb: "vm-migrate", blocked: unlessRunning };
const DELETE = { label: "Delete", verb: "vm-delete", blocked: (vm) => vm.run, warning: "The VMs and the disks that were created for them are deleted permanently." };
const selected = new Set(); // UUIDs: a new VM with the name of a deleted VM is not selected
let batch = null;

addEventListener("hashchange", () => selected.clear());
addEventListener("beforeunload", (e) => batch && e.preventDefault());

async function runBatch(step, vms, members) {
  const failures = [];
  batch = { label: step.label, queue: [...vms], total: vms.length, done: 0 };
  const worker = async () => {
    while (batch.queue.length) {
      const { name, uuid } = batch.queue.shift();
      await complete(step.verb, { name, ...(step === DELETE && { uuid }), ...step.members, ...members }).catch((e) => failures.push([name, consoleWords(e.message)]));
      batch.done++;
      redraw();
    }
  };

  redraw();
  await Promise.all(Array.from({ length: PARALLEL }, worker));
  const summary = `${step.label}: ${batch.done - failures.length} of ${count(vms.length, "VM")} succeeded`;
  batch = null;
  redraw();
  if (failures.length) infoDialog(summary, facts(failures));
  else notice(summary);
}

// The cluster's plans for the first VMs, as one plan.
function deletionPlan(vms) {
  const plans = vms.slice(0, NAMES_SHOWN).map(({ name }) => planOf("vm-delete", { name })), replies = plans.map((plan) => plan.reply).filter(Boolean);
  const reply = plans.every((plan) => !plan.loading) && { items: replies.flatMap((plan) => plan.items), finished: true, end_ms: replies.reduce((sum, plan) => sum + plan.end_ms, 0) };
  return [planView({ reply }), plans.map((plan) => plan.error && h("p", { class: "error" }, consoleWords(plan.error))),
    vms.length > NAMES_SHOWN && h("p", { class: "loss" }, `${count(vms.length - NAMES_SHOWN, "further VM")} and their disks are deleted too.`)];
}

function batchButton(s, step, chosen) {
  const vms = chosen.filter((vm) => !step.blocked(vm)), names = vms.map((vm) => vm.name), skipped = chosen.length - names.length;

  return action(`${step.label}…`, () => formDialog({
    title: `${step.label} ${count(names.length, "VM")}?`, does: step.label, danger: Boolean(step.warning), fields: step === MIGRATE ? [destinationField(s, "", "The best node for each VM")] : [],
    preview: () => (step === DELETE ? deletionPlan(vms) : effects(`${step.label}: ${names.slice(0, NAMES_SHOWN).join(", ")}${names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : ""}.`)),
    words: [step.warning, skipped ? ` Skipped because of their state: ${count(skipped, "VM")}.` : ""].join(""),
    submit: (members) => { runBatch(step, vms, members); },
  }), { blocked: (batch && "another action on several VMs is in progress") || (!chosen.length && "select VMs first") || (!names.length && "no selected VM is in a suitable state") });
}

function checkbox(label, vms) {
  return h("input", { type: "checkbox", "aria-label": label, checked: vms.length > 0 && vms.every((vm) => selected.has(vm.uuid)), onchange: (e) => {
    for (const vm of vms) selected[e.target.checked ? "add" : "delete"](vm.uuid);
    redraw();
  } });
}

// An action never reaches a VM that the filter hides.
function tools(s, matching) {
  if (!mayOperate() || !matching.length) return null;
  const chosen = matching.filter((vm) => selected.has(vm.uuid));
  return h("div", { class: "actions" },
    batch && [h("span", { role: "status" }, `${batch.label}: ${batch.done} of ${batch.total}`), button("Skip the rest", () => batch.queue.splice(0))],
    h("label", { class: "select" }, checkbox("Select all", matching), `Select all (${chosen.length} of ${matching.length})`),
    menu("Actions", [...POWER, MIGRATE, ...(mayChange() ? [DELETE] : [])].map((step) => batchButton(s, step, chosen))));
}

const tags = (vm) => [...(vm.policy.template ? ["template"] : []), ...(vm.policy.tags || [])];
const COLUMNS = [
  ["VM", (vm) => h("span", { class: "select" }, mayOperate() && checkbox(`Select ${vm.name}`, [vm]), link("vm", vm.name), h("small", null, vm.policy.display_name)), null, (vm) => vm.name],
  ["State", (vm) => state("vm", vm), null, stateWords],
  ["Node", (vm) => link("node", vm.node), null, (vm) => vm.node],
  ["vCPUs", (vm) => vm.cpus, "number", (vm) => vm.cpus],
  ["Memory", (vm) => mib(vm.memory_mib), "number", (vm) => vm.memory_mib],
  ["Tags", (vm) => tags(vm).map((tag) => h("span", { class: "tag" }, tag)), null, (vm) => tags(vm).join()],
  ["Reason", reasonText, "why"],
];

export const vmList = (s, rows, empty) => grid({ label: title(), columns: COLUMNS, rows, empty, sort: 0, tools: (matching) => tools(s, matching),
  text: (vm) => [vm.name, vm.policy.display_name, vm.node, stateWords(vm), ...tags(vm)].join(" ") });

export const newVmButton = () => mayChange() && h("a", { class: "button primary", href: "#/new-vm" }, "New VM");
export const view = ({ status: s }) => [heading(title(), s.level >= 10 && !me.limited && h("a", { class: "button", href: "#/import" }, mayChange() ? "Import VMs" : "Imports"), newVmButton()), vmList(s, s.vms, "The cluster has no VMs.")];

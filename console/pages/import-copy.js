// SPDX-License-Identifier: GPL-2.0-or-later
// The last two steps of the import wizard: the plan, and the copy with its cut-over.
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { bytes, count, span } from "/format.js";
import { grid } from "/grid.js";
import { STEP, activity, attempt, isRemote, members, restart, run, update, wizard } from "/import-state.js";
import { submit } from "/plan.js";
import { errorText, loaded, query, refresh } from "/query.js";
import { recentTasks } from "/tasks.js";
import { action, badge, button, facts, link } from "/widgets.js";
import { consoleWords } from "/words.js";

const BUSY = "a request is under way";
const TONES = { new: "off", copying: "busy", queued: "busy", ready: "good", imported: "good", interrupted: "warn" };
export const stateBadge = (state) => badge(TONES[state] || "bad", state);
export const importStatus = (s) => query("import-status", {}, JSON.stringify([s.jobs.map((job) => job.id), s.vms.length]));
export const warnings = (reply) => reply.warnings.map(errorText);

const time = (seconds) => (seconds === undefined ? "unknown" : span(1000 * seconds));
const named = (vm, name = vm.name) => [name, vm.title !== vm.name && h("small", { class: "quiet" }, " ", vm.title)];
const searched = (vm) => `${vm.name} ${vm.title}`;

const START = { key: "start", label: "Start each VM that ran, as soon as it is imported", type: "boolean", value: true };
const START_STOPPED = { key: "start_stopped", label: "Also start VMs that were not seen running", type: "boolean", help: "Such a VM may be a replica or an old clone of one that runs" };
const POWER_OFF = { key: "power_off", label: "Power off a guest that does not shut down", type: "boolean", help: "Its unsaved data is lost" };

// cold: no pass has completed.
function cutOver(vms, cold) {
  formDialog({
    title: `Cut over ${vms.length === 1 ? `VM ${vms[0].name}` : count(vms.length, "VM")}?`, does: "Cut over", danger: true, fields: isRemote() ? [START, START_STOPPED, POWER_OFF] : [START, START_STOPPED],
    words: [isRemote() ? "Each source VM is shut down when its turn comes. " : "Shut the source VMs down first. ",
      cold && h("strong", null, "The downtime lasts for the whole copy. "), "To go back, stop the new VM and power its source on."],
    submit: (values) => run(vms, { ...values, start_stopped: Boolean(values.start_stopped), warm: false, shutdown: isRemote() }),
  });
}

// imports: rows of import-status.
export function abandon(imports) {
  formDialog({
    title: `Abandon ${count(imports.length, "import")}?`, does: "Abandon", danger: true,
    words: "The copies, and the snapshots that Holdfast has taken, are deleted. The source VMs keep their data.",
    async submit() {
      const refusals = [];
      for (const { name, from, source, volume } of imports) {
        await submit(`VM ${name}`, "vm-import", { name, source, volume, from: from || undefined, abandon: true }).catch((e) => refusals.push(`${name}: ${e.message}`));
      }
      if (refusals.length) throw new Error(refusals.join("; "));
    },
  });
}

function findings(vm) {
  return [vm.problems.map((text) => h("p", { class: "loss" }, consoleWords(text))),
    vm.risks.length > 0 && h("details", null, h("summary", null, count(vm.risks.length, "risk")), h("ul", null, vm.risks.map((text) => h("li", null, consoleWords(text)))))];
}

const unlessImported = (cell) => (vm) => (vm.state === "imported" ? "–" : cell(vm));
const PLAN_COLUMNS = [
  ["VM", named, null, (vm) => vm.name],
  ["State", (vm) => stateBadge(vm.problems.length ? "blocked" : vm.state), null, (vm) => -vm.problems.length],
  ["Disks", unlessImported((vm) => bytes(vm.size_bytes)), "number"],
  ["At cut-over", unlessImported((vm) => bytes(vm.cutover_bytes)), "number"],
  ["Downtime", unlessImported((vm) => time(vm.downtime_s)), "number", (vm) => vm.downtime_s ?? -1],
  ["Findings", findings, "why"],
];

function planShow(plan) {
  return [warnings(plan),
    facts([["Blocked", `${plan.blocked} of ${count(plan.vms.length, "VM")}`], ["Space", `up to ${bytes(plan.needed_bytes)} needed, ${bytes(plan.free_bytes)} free`],
      ["Cut-over of all VMs", time(plan.cutover_s)]]),
    grid({ label: "Plan", columns: PLAN_COLUMNS, rows: plan.vms, text: searched }),
    h("p", { class: "pager quiet" }, "Times are known once a copy from this source has been measured. Add each guest's shutdown, driver adaptation and boot.")];
}

export function planStep() {
  const { vms, options } = wizard(), plan = query("import-plan", members(vms, { shutdown: isRemote() && !options.warm }));
  const props = { primary: true, blocked: (activity.busy && BUSY) || ((plan.loading || !plan.reply) && "there is no plan yet") || (plan.reply.blocked === vms.length && "every VM is blocked") };

  return [loaded(plan, planShow), h("div", { class: "actions pager" },
    button("Back", () => update({ step: STEP.options })), button("Plan again", refresh, { disabled: Boolean(plan.loading) }),
    vms.some((vm) => vm.result || vm.state !== "new") && button("Show progress", () => update({ step: STEP.copy })),
    options.warm ? action("Start copying", () => attempt(() => run(vms)), props) : action("Cut over…", () => cutOver(vms, true), props))];
}

// A row for each chosen VM, from its latest task, its record and the cluster's VMs.
function progressRows(s, tasks, imports) {
  const latest = new Map(tasks.filter((t) => t.command === "vm-import").reverse().map((t) => [t.name, t]));
  const records = new Map(imports.map((record) => [record.name, record])), existing = new Set(s.vms.map((vm) => vm.name));

  return wizard().vms.map((vm) => {
    const record = records.get(vm.name)?.source === vm.source ? records.get(vm.name) : null, task = record || vm.result?.ok ? latest.get(vm.name) : null;
    const row = { id: vm.id, vm, task, record, state: record?.state || "new", error: vm.result?.error || (task?.state === "failed" && task.text) };

    if (vm.state === "imported") row.state = "imported";
    else if (task?.state === "running") row.state = Number.isInteger(task.progress) ? "copying" : "queued";
    else if (vm.result?.ok && !record && existing.has(vm.name) && (!row.error || vm.result.skipped)) Object.assign(row, { state: "imported", error: task?.text.startsWith("warning") && task.text });
    else if (row.error) row.state = "failed";
    else if (row.state === "ready" && task?.text.startsWith("warning")) row.error = task.text;
    return row;
  });
}

const isIdle = (row) => !["copying", "queued", "imported"].includes(row.state);
const COPY_COLUMNS = [
  ["VM", ({ vm, state }) => named(vm, state === "imported" ? link("vm", vm.name) : vm.name), null, ({ vm }) => vm.name],
  ["State", ({ vm, state, task }) => [stateBadge(state), state === "copying" && h("progress", { max: 100, value: task?.progress, "aria-label": `Progress of ${vm.name}` })], null, (row) => row.state],
  ["Passes", ({ record }) => record?.passes ?? "–", "number"],
  ["Copied", ({ record }) => (record ? bytes(record.bytes) : "–"), "number"],
  ["Message", (row) => h("span", { class: "loss" }, consoleWords(row.error || "")), "why"],
  ["Actions", (row) => isIdle(row) && h("span", { class: "actions" }, button("Cut over…", () => cutOver([row.vm], !row.record?.passes)), row.record && button("Abandon…", () => abandon([row.record])))],
];

function progressShow(rows) {
  const { warm } = wizard().options, idle = rows.filter(isIdle), records = idle.map((row) => row.record).filter(Boolean);
  // The buttons for all VMs must neither take an abandoned import up again, nor shut down a VM that has no copy.
  const vms = idle.filter((row) => row.state !== "new" || !row.vm.result).map((row) => row.vm);
  const ready = warm ? idle.filter((row) => row.record?.state === "ready").map((row) => row.vm) : vms;
  const blocked = (activity.busy && BUSY) || (!vms.length && "each VM is being copied, or is imported");

  return [h("p", { role: "status" }, `${rows.filter((row) => row.state === "imported").length} of ${count(rows.length, "VM")} imported. The tasks continue if you close this page.`),
    grid({ label: "Progress", columns: COPY_COLUMNS, rows, text: (row) => `${searched(row.vm)} ${row.state}` }),
    h("div", { class: "actions pager" },
      button("Close", () => restart()), button("Show the plan", () => { update({ step: STEP.plan }); refresh(); }),
      action("Abandon all…", () => abandon(records), { blocked: blocked || (!records.length && "no VM has a copy") }),
      warm && action("Copy the changes", () => attempt(() => run(vms)), { blocked }),
      action(warm ? "Cut over all that are ready…" : "Cut over all…", () => cutOver(ready, !warm), { primary: true, blocked: blocked || (!ready.length && "no VM is ready") }))];
}

export const copyStep = (s) => loaded(recentTasks(s), ({ tasks }) => loaded(importStatus(s), (status) => [warnings(status), progressShow(progressRows(s, tasks, status.imports))]));

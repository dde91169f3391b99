// SPDX-License-Identifier: GPL-2.0-or-later
// Backup targets and jobs, their results, and restores.
import { ask } from "/api.js";
import { chooseBackup } from "/backup-files.js";
import { holdButtons, jobButtons, jobResults, reportButton } from "/backup-jobs.js";
import { h } from "/dom.js";
import { nbdExports } from "/exports.js";
import { formDialog, infoDialog } from "/form.js";
import { bytes, count } from "/format.js";
import { grid } from "/grid.js";
import { change, confirm, submit } from "/plan.js";
import { actions, definitions, health, note, pointField, when } from "/protection.js";
import { loaded, query, refresh } from "/query.js";
import { restores } from "/restores.js";
import { isRepository, pendingSheets, targetEdit } from "/targets.js";
import { button, heading, link, notice, section, table } from "/widgets.js";

export const title = () => "Backups";

const POINTS_NAMED = 20;
const failed = (e) => notice(e.message, "bad");

// Names can be ambiguous on a target, so every request carries the UUID.
async function pointsOf(target, { vm, uuid, job }) {
  const { points } = await ask("backup-target-show", { name: target, vm });
  const own = points.filter((p) => uuid.startsWith(p.uuid) && (!job || !p.job || p.job === job));
  if (!own.length) throw new Error(`Target ${target} has no backup of VM ${vm}.`);
  return own;
}

async function restore(target, series) {
  const { vm: name, uuid } = series;
  formDialog({ title: `Restore ${name}`, words: `UUID ${uuid}`, does: "Restore", danger: true, fields: [pointField(await pointsOf(target, series)),
    ...[["as", "As a copy named"], ["volume", "Volume"], ["map", "Network map (OLD=NEW)"], ["only_disk", "Only disk number", "integer"],
      ["allow", "Allow (/PATH,vlan=N,pci=POOL,mirror)"]]
      .map(([key, label, type]) => ({ key, label, type, optional: true })),
    { key: "instant", label: "Start the VM at once, and copy its disks while it runs", type: "boolean" },
    { key: "salvage", label: "Continue past damage", type: "boolean" },
    { key: "replace", label: "Replace the stopped VM and delete its current disks", type: "boolean" }],
  submit: (values) => submit("Restore", "vm-restore", { name, target, uuid, ...values }) });
}

const files = async (target, series) => chooseBackup(target, series, await pointsOf(target, series));

// Shows the plan, and deletes only after a second confirmation.
async function removal(question, verb, members) {
  const { points } = await ask(verb, { ...members, plan: true });
  const named = points.slice(0, POINTS_NAMED).map((p) => `${p.vm} of ${when(p.time_ms)}`).join("; ");
  confirm({ title: `${question}?`, verb, members, does: "Delete",
    words: points.length ? `${count(points.length, "backup")} will be deleted: ${named}${points.length > POINTS_NAMED ? "; …" : "."}` : "No backup will be deleted." });
}

async function remove(target, series) {
  const { vm, uuid, job } = series, field = pointField(await pointsOf(target, series));
  formDialog({ title: `Delete backups of ${vm}`, does: "Continue", fields: [{ ...field, choices: [...field.choices, ["all", "All backups"]] }],
    submit: ({ point }) => removal(`Delete backups of ${vm}`, "backup-target-delete", { name: target, vm, uuid, job: job || undefined, ...(point === "all" ? { all: true } : { point }) }) });
}

const prune = (target, { vm, uuid, job }) => formDialog({ title: `Prune backups of ${vm}`, does: "Continue",
  fields: ["last", "daily", "weekly", "monthly"].map((rule, i) => ({ key: `keep_${rule}`, label: `Keep ${rule}`, type: "integer", required: !i, optional: i > 0 })),
  submit: (settings) => removal(`Prune backups of ${vm}`, "backup-target-prune", { name: target, vm, uuid, job, settings }) });

async function contents(target, vm) {
  const { series, free_bytes: free, warning } = await ask("backup-target-show", { name: target, vm });
  infoDialog(`Backups on ${target}`, warning && h("p", { class: "error" }, warning),
    free === undefined ? null : h("p", null, `${bytes(free)} are free.`), table("Backups by VM", [
    ["VM", (s) => s.vm], ["Job", (s) => s.job], ["Cluster", (s) => s.cluster], ["UUID", (s) => s.uuid, "why"],
    ["Backups", (s) => s.points, "number"], ["Size", (s) => bytes(s.stored_bytes), "number"],
    ["", (s) => actions(button("Restore…", () => restore(target, s).catch(failed)), button("Prune…", () => prune(target, s)),
      button("Browse files…", () => files(target, s).catch(failed)),
      ...holdButtons(target, s, pointsOf), button("Delete…", () => remove(target, s).catch(failed))), "controls"]], series, "None."));
}

// An NBD target has no list of its VMs.
const browse = ({ name, settings }) => (!settings.location.startsWith("nbd") ? contents(name).catch(failed)
  : formDialog({ title: `Backups on ${name}`, does: "Continue", fields: [{ key: "vm", label: "VM", required: true }], submit: ({ vm }) => contents(name, vm) }));

async function copy(name) {
  const { targets } = await ask("backup-target-list", {});
  const choices = targets.filter((t) => isRepository(t.settings.location) && t.name !== name).map((t) => [t.name, t.name]);
  if (!choices.length) throw new Error("Add a second repository first.");
  formDialog({ title: `Copy backups from ${name}`, does: "Copy",
    fields: [{ key: "to", label: "To", type: "choice", required: true, choices }, { key: "vm", label: "Only this VM", optional: true }],
    submit: (values) => submit("Copy", "backup-target-copy", { name, ...values }) });
}

const upkeep = ({ name }) => [button("Verify all", () => change("Verification", "backup-target-verify", { name })),
  button("Copy…", () => copy(name).catch(failed))];

const TARGETS = { scope: "backup-target", noun: "target", label: "Targets", form: targetEdit, set: "backup-target-set", remove: "backup-target-remove", effect: "The backups are kept.",
  more: (target) => [button("Show backups…", () => browse(target)),
    ...(isRepository(target.settings.location) ? upkeep(target) : []),
    ...(target.settings.location.startsWith("s3:") ? [button("Repair bucket", () => change("Repair", "backup-target-repair", { name: target.name }))] : []),
    button("Apply retention…", () => removal(`Apply the jobs' retention rules on ${target.name}`, "backup-target-prune", { name: target.name }).catch(failed))] };
const JOBS = { scope: "backup-job", noun: "job", label: "Jobs", add: "backup-job-create", set: "backup-job-set", remove: "backup-job-delete", effect: "The backups are kept.",
  more: ({ name }) => [button("Run now", () => change(name, "backup-job-run", { name })), ...jobButtons(name)] };

function rowActions(reply, { name: vm, job }) {
  const target = reply.jobs.find((j) => j.name === job)?.settings.target;

  return actions(button("Back up now", () => change("Backup", "backup-job-run", { name: job, vm })), ...jobButtons(job, vm),
    button("Verify", () => change("Verification", "backup-target-verify", { name: target, vm })),
    button("Browse files…", () => ask("vm-show", { name: vm }).then(({ vm: { uuid } }) => files(target, { vm, uuid })).catch(failed)),
    button("Restore…", () => ask("vm-show", { name: vm }).then(({ vm: { uuid } }) => restore(target, { vm, uuid })).catch(failed)));
}

const results = (reply, rows) => section("VMs", "backups", grid({ label: "Backed-up VMs", rows, sort: 0, empty: "No job has run yet.",
  text: (b) => [b.name, b.job, b.state].join(" "), columns: [
    ["VM", (b) => link("vm", b.name), null, (b) => b.name], ["Job", (b) => b.job], ["State", health],
    ["Newest", (b) => when(b.point_ms), null, (b) => b.point_ms], ["Written", (b) => bytes(b.sent_bytes), "number"], ["Kept", (b) => b.points, "number"],
    ["Size", (b) => bytes(b.stored_bytes), "number"], ["Verified", (b) => when(b.verified_ms)], ["Note", note, "why"], ["", (b) => rowActions(reply, b), "controls"]] }));

export const view = ({ status: s, live }) => [heading(title(), reportButton(), button("Refresh", refresh)), restores(s.restores || []),
  loaded(query("backup-job-list", {}, live.events[0]?.id), (reply) => [...pendingSheets(reply.targets), results(reply, s.backups || []),
    ...jobResults(s), definitions(reply, reply.jobs, JOBS), definitions(reply, reply.targets, TARGETS), nbdExports(s.exports || [])])];

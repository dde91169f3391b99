// SPDX-License-Identifier: GPL-2.0-or-later
// Backup targets and jobs, their results, and restores.
import { ask } from "/api.js";
import { formDialog } from "/form.js";
import { bytes } from "/format.js";
import { grid } from "/grid.js";
import { change, submit } from "/plan.js";
import { actions, definitions, health, pointField, when } from "/protection.js";
import { loaded, query, refresh } from "/query.js";
import { button, heading, link, notice, section } from "/widgets.js";

export const title = () => "Backups";

async function restore(target, name) {
  const { points } = await ask("backup-target-show", { name: target, vm: name });
  if (!points.length) throw new Error(`Target ${target} has no backup of VM ${name}.`);
  formDialog({ title: `Restore ${name}`, does: "Restore", danger: true, fields: [pointField(points),
    ...[["as", "As a copy named"], ["volume", "Volume"], ["map", "Network map (OLD=NEW)"], ["only_disk", "Only disk number", "integer"],
      ["allow", "Allow (/PATH,vlan=N,pci=POOL,mirror)"]]
      .map(([key, label, type]) => ({ key, label, type, optional: true })),
    { key: "replace", label: "Replace the stopped VM and delete its current disks", type: "boolean" }],
  submit: (values) => submit("Restore", "vm-restore", { name, target, ...values }) });
}

const TARGETS = { scope: "backup-target", noun: "target", label: "Targets", add: "backup-target-add", remove: "backup-target-remove", effect: "The backups are kept.",
  more: ({ name }) => [button("Restore VM…", () => formDialog({ title: `Restore from ${name}`, does: "Continue",
    fields: [{ key: "vm", label: "VM", required: true }], submit: ({ vm }) => restore(name, vm) }))] };
const JOBS = { scope: "backup-job", noun: "job", label: "Jobs", add: "backup-job-create", set: "backup-job-set", remove: "backup-job-delete", effect: "The backups are kept.",
  more: ({ name }) => [button("Run now", () => change(name, "backup-job-run", { name }))] };

function rowActions(reply, { name: vm, job }) {
  const target = reply.jobs.find((j) => j.name === job)?.settings.target;

  return actions(button("Back up now", () => change("Backup", "backup-job-run", { name: job, vm })),
    button("Verify", () => change("Verification", "backup-target-verify", { name: target, vm })),
    button("Restore…", () => restore(target, vm).catch((e) => notice(e.message, "bad"))));
}

const results = (reply, rows) => section("VMs", "backups", grid({ label: "Backed-up VMs", rows, sort: 0, empty: "No job has run yet.",
  text: (b) => [b.name, b.job, b.state].join(" "), columns: [
    ["VM", (b) => link("vm", b.name), null, (b) => b.name], ["Job", (b) => b.job], ["State", health],
    ["Newest", (b) => when(b.point_ms), null, (b) => b.point_ms], ["Written", (b) => bytes(b.sent_bytes), "number"], ["Kept", (b) => b.points, "number"],
    ["Verified", (b) => when(b.verified_ms)], ["Note", (b) => b.text, "why"], ["", (b) => rowActions(reply, b), "controls"]] }));

export const view = ({ status: s, live }) => [heading(title(), button("Refresh", refresh)),
  loaded(query("backup-job-list", {}, live.events[0]?.id), (reply) => [results(reply, s.backups || []),
    definitions(reply, reply.jobs, JOBS), definitions(reply, reply.targets, TARGETS)])];

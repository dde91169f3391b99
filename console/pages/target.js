// SPDX-License-Identifier: GPL-2.0-or-later
// What one backup target holds, also of VMs that this cluster no longer has: #/backups/targets/TARGET[/VM[/UUID]].
import { address, go } from "/address.js";
import { mayChange } from "/api.js";
import { KEEP } from "/backup-jobs.js";
import { pointList, removalPlan, restoreNewest, targetContents } from "/backup-points.js";
import { locationKind } from "/control-files.js";
import { h } from "/dom.js";
import { formDialog, tableField } from "/form.js";
import { bytes } from "/format.js";
import { grid } from "/grid.js";
import { requestButton, requestDialog } from "/plan.js";
import { rowsOf } from "/protection.js";
import { errorText, loaded } from "/query.js";
import { targetActions } from "/targets.js";
import { action, button, rowActions, section } from "/widgets.js";

// The rules are typed, so the plan follows in a second dialog instead of after each key.
function pruneButton(reply, members) {
  const job = reply.jobs.find(({ name }) => name === members.job);
  return action("Prune…", () => formDialog({ title: `Prune the backups of ${members.vm}`, does: "Show the plan",
    fields: rowsOf(reply, "backup-job").filter((row) => KEEP.includes(row.key)).map((row) => tableField(row, job?.settings[row.key])),
    submit: (settings) => requestDialog({ title: `Prune the backups of ${members.vm}?`, does: "Delete", verb: "backup-target-prune", members: { ...members, settings }, planned: removalPlan, danger: true }) }));
}

function seriesActions(reply, target, series) {
  const { vm, uuid, job } = series, members = { name: target, vm, uuid, job };
  return mayChange() && rowActions(action("Restore…", () => restoreNewest(target, series), { name: `Restore… ${vm}` }), pruneButton(reply, members),
    requestButton("Delete all", { title: `Delete all backups of ${vm}?`, does: "Delete", verb: "backup-target-delete", members: { ...members, job: job || undefined, all: true }, planned: removalPlan, danger: true }));
}

const seriesList = (s, reply, target, vm) => loaded(targetContents(target, vm), ({ series = [], free_bytes: free, warning }) => [warning && errorText(warning),
  grid({ label: "Backups by VM", rows: series.map((row, id) => ({ ...row, id })), sort: 0, empty: "The target has no backups.", text: (row) => [row.vm, row.job, row.cluster].join(" "),
    tools: () => free !== undefined && h("span", { class: "quiet" }, `${bytes(free)} are free.`), columns: [
      ["VM", (row) => [h("a", { href: address("backups", "targets", target, row.vm, row.uuid) }, row.vm), !s.vms.some(({ uuid }) => uuid.startsWith(row.uuid)) && h("span", { class: "tag" }, "not in this cluster")], null, (row) => row.vm],
      ["Job", (row) => row.job], ["Cluster", (row) => row.cluster], ["UUID", (row) => h("code", null, row.uuid.slice(0, 8))], ["Backups", (row) => row.points, "number"], ["Size", (row) => bytes(row.stored_bytes), "number"],
      ["", (row) => seriesActions(reply, target, row), "controls"]] })]);

// An NBD target has no list of its VMs, and may hold VMs that this cluster has deleted.
const vmChooser = (s, target) => button("Show the backups of a VM…", () => formDialog({ title: `Backups on ${target}`, does: "Show",
  fields: [{ key: "vm", label: "VM", control: "open", list: { rows: s.vms.map(({ name }) => [name, name]) }, other: "A deleted VM…", required: true }], submit: ({ vm }) => go("backups", "targets", target, vm) }));

export function targetView(s, reply, name, [vm, uuid]) {
  const target = reply.targets.find((t) => t.name === name);
  if (!target) return h("p", { class: "empty" }, `Target ${name} does not exist.`);
  if (uuid) return section(`Backups of ${vm} on ${name}`, "points", h("p", null, h("a", { href: address("backups", "targets", name) }, `All VMs on ${name}`)), pointList(name, { vm, uuid }));

  return section(`Backups on ${name}`, "series", h("div", { class: "actions" }, h("code", null, target.settings.location), targetActions(reply, target)),
    locationKind(target.settings.location) === "nbd" && !vm ? vmChooser(s, name) : seriesList(s, reply, name, vm));
}

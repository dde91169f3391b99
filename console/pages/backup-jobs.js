// SPDX-License-Identifier: GPL-2.0-or-later
// The parts of the page Backups for the report, restore tests, recurring tasks, excluded disks and holds.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { grid } from "/grid.js";
import { change, submit } from "/plan.js";
import { actions, pointField, when } from "/protection.js";
import { badge, button, link, notice, section, table } from "/widgets.js";

const failed = (e) => notice(e.message, "bad");
const TONES = { ok: "good", passed: "good", running: "busy", failed: "bad" };
const result = (row) => badge(TONES[row.result] || "warn", row.result);
// A name can have several rows.
const keyed = (rows) => rows.map((row, id) => ({ ...row, id }));

async function report() {
  const { summary, sections } = await ask("backup-job-report", {});
  infoDialog("Backup report", h("p", null, summary), sections.map(({ title, rows }) => [h("h3", null, `${title} (${rows.length})`),
    table(title, [["Name", (r) => r.name], ["Job", (r) => r.job], ["Detail", (r) => r.text, "why"]], keyed(rows))]));
}
export const reportButton = () => button("Report…", () => report().catch(failed));

async function screenshot({ name: vm, job, started_ms: started }) {
  const { png_hex: hex } = await ask("backup-job-screenshot", { name: job, vm });
  const png = btoa(hex.replace(/../g, (byte) => String.fromCharCode(parseInt(byte, 16))));
  infoDialog(`Restore test of ${vm}`, h("p", null, when(started)),
    h("img", { src: `data:image/png;base64,${png}`, alt: `The screen of ${vm} at the end of the test`, width: "100%" }));
}

async function exclude(job, vm) {
  const { disks } = (await ask("vm-show", { name: vm })).vm;
  const names = disks.filter((d) => !d.cdrom && !d.nvram).map((d) => `${d.volume}/${d.path}`);
  formDialog({ title: `Exclude a disk of ${vm}`, words: `Job ${job} will no longer back up the disk.`, does: "Exclude", danger: true,
    fields: [{ key: "disk", label: "Disk", type: "choice", required: true, choices: names.map((name) => [name, name]) }],
    submit: ({ disk }) => submit("Exclusion", "backup-job-exclude", { name: job, vm, disk }) });
}

export const jobButtons = (job, vm) => [
  button("Back up and compare", () => change("Backup", "backup-job-run", { name: job, vm, compare: true })),
  button("Test restore", () => change("Restore test", "backup-job-test", { name: job, vm })),
  vm && button("Exclude disk…", () => exclude(job, vm).catch(failed))];

function hold(target, { vm, uuid }, points) {
  formDialog({ title: `Hold a backup of ${vm}`, words: "No retention rule or deletion removes a held backup.", does: "Hold",
    fields: [pointField(points), { key: "label", label: "Label", optional: true }],
    submit: (values) => submit("Hold", "backup-target-hold", { name: target, vm, uuid, ...values }) });
}

function release(target, { vm, uuid }, points) {
  const choices = points.flatMap((p) => (p.holds || []).map((label) => [`${p.id} ${label}`, `${p.id}: ${when(p.time_ms)}, ${label}`]));
  if (!choices.length) throw new Error(`No backup of VM ${vm} is held.`);
  formDialog({ title: `Release a backup of ${vm}`, words: "The retention rules apply again.", does: "Release", danger: true,
    fields: [{ key: "hold", label: "Hold", type: "choice", required: true, choices }],
    submit: (values) => {
      const [point, label] = values.hold.split(" ");
      return submit("Release", "backup-target-release", { name: target, vm, uuid, point, label });
    } });
}

export const holdButtons = (target, series, pointsOf) => [["Hold…", hold], ["Release…", release]].map(([text, dialog]) =>
  button(text, () => pointsOf(target, series).then((points) => dialog(target, series, points)).catch(failed)));

const tests = (rows) => section("Restore tests", "restore-tests", grid({ label: "Restore tests", rows: keyed(rows), sort: 0, empty: "None.",
  text: (t) => [t.name, t.job, t.result].join(" "), columns: [
    ["VM", (t) => link("vm", t.name), null, (t) => t.name], ["Job", (t) => t.job], ["Result", result, null, (t) => t.result],
    ["Tested", (t) => when(t.started_ms), null, (t) => t.started_ms], ["Last passed", (t) => when(t.point_ms)], ["Note", (t) => t.text, "why"],
    ["", (t) => t.screenshot_volume && actions(button("Show screen…", () => screenshot(t).catch(failed))), "controls"]] }));

const routines = (rows) => section("Recurring tasks", "routines", table("Recurring tasks", [
  ["Task", (r) => r.routine], ["Of", (r) => r.name], ["Result", result], ["Started", (r) => when(r.started_ms)],
  ["Last success", (r) => when(r.point_ms)], ["Note", (r) => r.text, "why"]], keyed(rows)));

const excluded = (rows) => section("Excluded disks", "excluded", table("Excluded disks", [
  ["Disk", (d) => d.disk], ["VM", (d) => link("vm", d.name)], ["Job", (d) => d.job],
  ["", (d) => actions(button("Include", () => change("Inclusion", "backup-job-include", { name: d.job, vm: d.name, disk: d.disk }))), "controls"]], keyed(rows)));

export const jobResults = (status) => [[tests, status.restore_tests], [routines, status.routines], [excluded, status.excluded_disks]]
  .filter(([, rows]) => rows?.length).map(([render, rows]) => render(rows));

// SPDX-License-Identifier: GPL-2.0-or-later
// What shows that the backups are good: the report, restore tests, recurring tasks and excluded disks.
import { ask, mayChange } from "/api.js";
import { h } from "/dom.js";
import { infoDialog } from "/form.js";
import { grid } from "/grid.js";
import { changeButton } from "/plan.js";
import { when } from "/protection.js";
import { loaded, query } from "/query.js";
import { action, badge, link, section, table } from "/widgets.js";
import { consoleWords } from "/words.js";

const TONES = { ok: "good", passed: "good", running: "busy", failed: "bad" };
const result = (row) => badge(TONES[row.result] || "warn", row.result);
const detail = (row) => consoleWords(row.text);
// A name can have several rows.
const keyed = (rows = []) => rows.map((row, id) => ({ ...row, id }));

export const report = () => loaded(query("backup-job-report"), ({ summary, sections }) => [h("p", null, summary), sections.map(({ key, title, rows }) =>
  section(`${title} (${rows.length})`, key, table(title, [["Name", (r) => r.name], ["Job", (r) => r.job], ["Detail", detail, "why"]], keyed(rows), "None.")))]);

async function screenshot({ name: vm, job, started_ms: started }) {
  const { png_hex: hex } = await ask("backup-job-screenshot", { name: job, vm });
  const png = btoa(hex.replace(/../g, (byte) => String.fromCharCode(parseInt(byte, 16))));
  infoDialog(`Restore test of ${vm}`, h("p", null, when(started)),
    h("img", { src: `data:image/png;base64,${png}`, alt: `The screen of ${vm} at the end of the test`, width: "100%" }));
}

const tests = (rows) => section("Restore tests", "restore-tests", grid({ label: "Restore tests", rows: keyed(rows), sort: 0, text: (t) => [t.name, t.job, t.result].join(" "),
  empty: "No restore has been tested. Choose Test restore beside a job, or give the job a schedule for restore tests.", columns: [
    ["VM", (t) => link("vm", t.name), null, (t) => t.name], ["Job", (t) => t.job], ["Result", result, null, (t) => t.result],
    ["Tested", (t) => when(t.started_ms), null, (t) => t.started_ms], ["Last passed", (t) => when(t.point_ms)], ["Note", detail, "why"],
    ["", (t) => mayChange() && t.screenshot_volume && action("Show screen…", () => screenshot(t), { local: true }), "controls"]] }));

const routines = (rows) => section("Recurring tasks", "routines", table("Recurring tasks", [
  ["Task", (r) => r.routine], ["Of", (r) => r.name], ["Result", result], ["Started", (r) => when(r.started_ms)],
  ["Last success", (r) => when(r.point_ms)], ["Note", detail, "why"]], keyed(rows), "No verification, copy or pruning has run yet."));

const excluded = (rows) => section("Excluded disks", "excluded", table("Excluded disks", [
  ["Disk", (d) => d.disk], ["VM", (d) => link("vm", d.name)], ["Job", (d) => d.job],
  ["", (d) => mayChange() && changeButton("Include", "Inclusion", "backup-job-include", { name: d.job, vm: d.name, disk: d.disk }), "controls"]], keyed(rows), "No job excludes a disk."));

export const checks = (s) => [tests(s.restore_tests), routines(s.routines), excluded(s.excluded_disks)];

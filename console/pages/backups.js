// SPDX-License-Identifier: GPL-2.0-or-later
// The page Backups: jobs and their results, targets, checks and exports.
import { address } from "/address.js";
import { mayChange } from "/api.js";
import { checks, report } from "/backup-checks.js";
import { filesAddress } from "/backup-files.js";
import { backupDefinitions, jobButtons, jobList } from "/backup-jobs.js";
import { restoreNewest } from "/backup-points.js";
import { h } from "/dom.js";
import { nbdExports } from "/exports.js";
import { bytes } from "/format.js";
import { grid } from "/grid.js";
import { changeButton } from "/plan.js";
import { health, note, when } from "/protection.js";
import { loaded, refresh } from "/query.js";
import { restores } from "/restores.js";
import { targetView } from "/target.js";
import { pendingSheets, targetList } from "/targets.js";
import { action, button, heading, rowActions, section, tabs } from "/widgets.js";

export const title = () => "Backups";

function resultActions(s, reply, { name: vm, job, point_ms: newest }) {
  const target = reply.jobs.find((j) => j.name === job)?.settings.target, uuid = s.vms.find(({ name }) => name === vm)?.uuid;

  return mayChange() && rowActions(action("Restore…", () => restoreNewest(target, { vm, uuid }), { name: `Restore… ${vm}`, blocked: (!newest && "the VM has no backup yet") || (!uuid && "the VM was deleted; restore it under Targets") }),
    newest > 0 && h("a", { class: "button", href: filesAddress({ name: vm, target, uuid }) }, "Browse files"),
    changeButton("Back up now", "Backup", "backup-job-run", { name: job, vm }), jobButtons(job, vm), changeButton("Verify", "Verification", "backup-target-verify", { name: target, vm }));
}

const results = (s, reply) => section("VMs", "backups", grid({ label: "Backed-up VMs", rows: s.backups.map((b) => ({ ...b, id: `${b.name}/${b.job}` })), sort: 0, empty: "No job has run yet.",
  text: (b) => [b.name, b.job, b.state].join(" "), columns: [
    ["VM", (b) => h("a", { href: address("vm", b.name, "backups") }, b.name), null, (b) => b.name], ["Job", (b) => b.job], ["State", health],
    ["Newest", (b) => when(b.point_ms), null, (b) => b.point_ms], ["Kept", (b) => b.points, "number"],
    ["Size", (b) => bytes(b.stored_bytes), "number"], ["Verified", (b) => when(b.verified_ms)], ["Note", note, "note"], ["", (b) => resultActions(s, reply, b), "controls"]] }));

const withDefinitions = (render) => () => loaded(backupDefinitions(), (reply) => [pendingSheets(reply.targets), render(reply)]);

export const view = ({ status: s, name, tab, rest }) => [heading(title(), button("Refresh", refresh)), tabs("#/backups", name, [
  ["", "Jobs", withDefinitions((reply) => [restores(s.restores || []), !reply.targets.length && targetList(reply), jobList(reply), results(s, reply)])],
  ["targets", "Targets", withDefinitions((reply) => (tab ? targetView(s, reply, tab, rest) : targetList(reply)))],
  ["checks", "Checks", () => checks(s)], ["report", "Report", report], ["exports", "NBD exports", () => nbdExports(s.exports || [])]])];

// SPDX-License-Identifier: GPL-2.0-or-later
// The tab Backups of a VM: its jobs, and its backups on each target.
import { mayChange } from "/api.js";
import { addJobButton, backupDefinitions, jobButtons, jobCovers } from "/backup-jobs.js";
import { pointList } from "/backup-points.js";
import { h } from "/dom.js";
import { exportButton } from "/exports.js";
import { changeButton, requestButton } from "/plan.js";
import { unlessRunning } from "/power.js";
import { health, note, when } from "/protection.js";
import { loaded } from "/query.js";
import { DESTINATION, vmButton } from "/vm-actions.js";
import { adminActions, badge, link, menu, rowActions, section, table } from "/widgets.js";

function excludeButtons(s, vm, job) {
  const excluded = (s.excluded_disks || []).filter((d) => d.name === vm.name && d.job === job).map((d) => d.disk);
  const included = vm.disks.filter((d) => !d.cdrom && !d.nvram).map((d) => `${d.volume}/${d.path}`).filter((disk) => !excluded.includes(disk));
  const options = (verb, disks) => ({ verb, fields: [{ key: "disk", label: "Disk", type: "choice", choices: disks, value: disks[disks.length - 1] }], members: ({ disk }) => ({ name: job, vm: vm.name, disk }) });

  return [requestButton("Exclude disk", { ...options("backup-job-exclude", included), does: "Exclude", danger: true, blocked: !included.length && "the job has no disk of this VM",
    effects: ({ disk }) => `Job ${job} no longer backs up ${disk}, and a restored VM lacks that disk.` }),
  requestButton("Include disk", { ...options("backup-job-include", excluded), does: "Include", blocked: !excluded.length && "no disk is excluded" })];
}

function joinButton(reply, vm) {
  const others = reply.jobs.filter((job) => !jobCovers(job, vm));
  return requestButton("Add to a job", { verb: "backup-job-set", subject: `VM ${vm.name}`, blocked: !others.length && (reply.jobs.length ? "every job has this VM" : "the cluster has no backup job"),
    fields: [{ key: "job", label: "Job", type: "choice", choices: others.map(({ name, settings }) => [name, `${name} (${settings.schedule}, to ${settings.target})`]) }],
    members: ({ job }) => ({ name: job, settings: { vms: [others.find(({ name }) => name === job).settings.vms, vm.name].filter(Boolean).join(",") } }) });
}

const otherButtons = (vm) => menu("More",
  vmButton(vm, "Back up to a directory", { verb: "vm-backup", does: "Back up", blocked: unlessRunning(vm), words: "Writes unencrypted disk images, outside any job or target.",
    fields: [{ ...DESTINATION, below: "backups" }, { key: "full", label: "Force a full backup", type: "boolean" }] }),
  exportButton(vm.name),
  vmButton(vm, "Stop tracking changes", { verb: "vm-untrack", does: "Stop tracking", effects: "The next single backup or NBD export reads all blocks. Backup jobs and replicas are not affected." }));

function jobs(s, vm, reply) {
  const rows = reply.jobs.filter((job) => jobCovers(job, vm)).map((job) => ({ ...job, result: s.backups.find((b) => b.name === vm.name && b.job === job.name) }));

  return section("Jobs", "backups", adminActions(joinButton(reply, vm), addJobButton(reply, vm.name), otherButtons(vm)), table("Jobs of this VM", [
    ["Job", (job) => job.name], ["Target", (job) => link("backups/targets", job.settings.target)], ["State", ({ result }) => (result ? health(result) : badge("off", "not run yet"))],
    ["Newest", ({ result }) => when(result?.point_ms)], ["Verified", ({ result }) => when(result?.verified_ms)], ["Note", ({ result }) => result && note(result)],
    ["", ({ name, settings }) => mayChange() && rowActions(changeButton("Back up now", "Backup", "backup-job-run", { name, vm: vm.name }), jobButtons(name, vm.name),
      changeButton("Verify", "Verification", "backup-target-verify", { name: settings.target, vm: vm.name }), excludeButtons(s, vm, name)), "controls"]],
  rows, ["No job backs this VM up.", !reply.targets.length && [" ", h("a", { href: "#/setup/backups" }, "Set up backups")]]));
}

export const vmBackups = (s, vm) => loaded(backupDefinitions(), (reply) => [jobs(s, vm, reply),
  reply.targets.map(({ name }) => section(`Backups on ${name}`, `points-${name}`, pointList(name, { vm: vm.name, uuid: vm.uuid })))]);

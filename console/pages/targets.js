// SPDX-License-Identifier: GPL-2.0-or-later
// Backup targets: their form, their list, and a new repository's recovery sheet.
import { ask, mayChange } from "/api.js";
import { isRepository, namesOf } from "/choices.js";
import { locationKind } from "/control-files.js";
import { definitionDialog, settingLines } from "/definitions.js";
import { h } from "/dom.js";
import { fileSave } from "/download.js";
import { formDialog } from "/form.js";
import { changeButton, requestButton, submit } from "/plan.js";
import { rowsOf } from "/protection.js";
import { removalPlan } from "/backup-points.js";
import { action, adminActions, button, link, menu, notice, section, table } from "/widgets.js";

const onS3 = (values) => values.location?.startsWith("s3:");
const S3_KEYS = [{ key: "access_key", label: "S3 access key", optional: true }, { key: "secret_key", label: "S3 secret key", type: "password", optional: true }];
const KEY = { key: "key", label: "Repository key", help: "Only for an existing repository: the key on its recovery sheet", optional: true, advanced: true };

// The cluster offers the sheet until its receipt is confirmed.
async function sheetShow(name) {
  const { sheet } = await ask("backup-target-sheet", { name });
  formDialog({ title: `Recovery sheet of ${name}`, does: "I have stored the sheet", wide: true, words: "If the cluster is lost, nobody can restore without this sheet. Keep it outside the cluster.",
    content: [h("pre", null, sheet), h("div", { class: "tools" }, button("Print", () => window.print()), button("Save as a file", () => fileSave(`recovery-sheet-${name}.txt`, [sheet])))],
    submit: () => submit(`Target ${name}`, "backup-target-sheet", { name, confirm: true }) }).classList.add("printable");
}

function targetDialog(reply, object) {
  const rows = rowsOf(reply, "backup-target"), forS3 = (spec, values) => onS3(values) && spec;
  const adjust = { ...Object.fromEntries(rows.map((row) => [row.key, forS3])),
    location: (spec) => [{ ...spec, help: "" }, (values) => onS3(values) && S3_KEYS.map((key) => ({ ...key, help: object && "Empty keeps the stored key" }))] };

  definitionDialog({ noun: "target", rows, object, adjust, name: ["backups", namesOf(reply.targets)], extra: ({ location }) => isRepository(location || "repo:") && KEY,
    async send(request, { key, access_key: access, secret_key: secret, location }) {
      await submit(`Target ${request.name}`, object ? "backup-target-set" : "backup-target-add", { ...request, key, access_key: access, secret_key: secret?.trim() });
      if (!object && !key && isRepository(location)) await sheetShow(request.name).catch((e) => notice(e.message, "bad"));
    } });
}

export const pendingSheets = (targets) => targets.filter((target) => target.sheet_pending).map(({ name }) => h("div", { class: "error tools", "data-key": `sheet-${name}` },
  `Nobody has stored the recovery sheet of ${name}. `, mayChange() && action("Show the sheet…", () => sheetShow(name))));

function copyButton({ targets }, name) {
  const others = targets.some((t) => isRepository(t.settings.location) && t.name !== name);
  return requestButton("Copy", { title: `Copy backups from ${name}`, verb: "backup-target-copy", members: (values) => ({ name, ...values }), blocked: !others && "the cluster has no second repository",
    fields: [{ key: "to", label: "To", control: "repository", except: name, required: true }, { key: "vm", label: "VM", control: "vm", optional: true, empty: "All VMs" }] });
}

export function targetActions(reply, target) {
  const { name, settings, secrets_id: hasKey } = target, user = reply.jobs.find((job) => [job.settings.target, job.settings.copy_to].includes(name));

  return mayChange() && menu("Actions", action("Edit…", () => targetDialog(reply, target)),
    isRepository(settings.location) && [changeButton("Verify all", "Verification", "backup-target-verify", { name }), copyButton(reply, name)],
    locationKind(settings.location) === "s3" && changeButton("Repair bucket", "Repair", "backup-target-repair", { name }),
    requestButton("Apply retention", { title: `Apply the jobs' retention rules on ${name}?`, does: "Delete", verb: "backup-target-prune", members: { name }, planned: removalPlan, danger: true }),
    requestButton("Remove", { title: `Remove target ${name}?`, verb: "backup-target-remove", members: { name, force: hasKey ? true : undefined }, danger: true, blocked: user && `job ${user.name} uses the target`,
      effects: ["The backups are kept.", hasKey && "The cluster deletes the key, and only the recovery sheet can then open the backups."] }));
}

export const targetList = (reply) => section("Targets", "backup-target", adminActions(action("Add target…", () => targetDialog(reply), { primary: !reply.targets.length })), table("Targets", [
  ["Target", (t) => link("backups/targets", t.name)], ["Encrypted", (t) => (isRepository(t.settings.location) ? "yes" : "no")],
  ["Settings", (t) => settingLines(rowsOf(reply, "backup-target"), t)], ["", (t) => targetActions(reply, t), "controls"]], reply.targets, "The cluster has no backup target."));

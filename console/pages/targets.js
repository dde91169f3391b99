// SPDX-License-Identifier: GPL-2.0-or-later
// Adds and edits backup targets, and shows a new repository's recovery sheet.
import { ask, mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog, openDialog, pick } from "/form.js";
import { submit } from "/plan.js";
import { settingFields } from "/protection.js";
import { button, notice } from "/widgets.js";

const SECRETS = [
  { key: "access_key", label: "S3 access key", optional: true },
  { key: "secret_key", label: "S3 secret key", type: "password", optional: true },
  { key: "key", label: "Repository key", help: "Only for an existing repository: the key on its recovery sheet", optional: true }];

export const isRepository = (location) => /^(repo|s3):/.test(location);
const failed = (e) => notice(e.message, "bad");

// The cluster offers the sheet until its receipt is confirmed.
async function sheetShow(name) {
  const { sheet } = await ask("backup-target-sheet", { name });
  const stored = () => submit(name, "backup-target-sheet", { name, confirm: true }).then(() => dialog.close(), failed);
  const dialog = openDialog(`Recovery sheet of ${name}`, h("pre", null, sheet), h("div", { class: "actions" },
    button("Later", () => dialog.close()), button("Print", () => window.print()), button("I have stored the sheet", stored, { class: "primary" })));

  dialog.classList.add("printable");
}

export const targetEdit = (reply, target) => formDialog({ title: target ? `Edit target ${target.name}` : "Add target",
  words: target && "Empty keys stay as they are.",
  fields: [...(target ? [] : [{ key: "name", label: "Name", required: true }]), ...settingFields(reply, "backup-target", target?.settings), ...SECRETS],
  async submit({ name = target.name, key, access_key: access, secret_key: secret, ...settings }, changed) {
    await submit(name, target ? "backup-target-set" : "backup-target-add",
      { name, key, access_key: access?.trim(), secret_key: secret?.trim(), settings: pick(settings, changed) });
    if (!target && !key && isRepository(settings.location)) await sheetShow(name).catch(failed);
  } });

export const pendingSheets = (targets) => targets.filter((target) => target.sheet_pending).map(({ name }) => h("p", { class: "error" },
  `Nobody has stored the recovery sheet of ${name}. `, mayChange() && button("Show the sheet…", () => sheetShow(name).catch(failed))));

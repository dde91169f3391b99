// SPDX-License-Identifier: GPL-2.0-or-later
// Instant restores in progress, on the page Backups.
import { formDialog } from "/form.js";
import { bytes } from "/format.js";
import { change, confirm, submit } from "/plan.js";
import { actions, health, note, when } from "/protection.js";
import { button, link, section, table } from "/widgets.js";

const limitEdit = ({ name, settings }) => formDialog({ title: `Limit the restore of ${name}`,
  fields: [{ key: "limit", label: "Bytes a second, as 100M; empty for no limit", value: settings.limit, optional: true }],
  submit: ({ limit }) => submit(name, "vm-restore-set", { name, limit: limit || "none" }) });

const salvage = ({ name }) => confirm({ title: `Salvage the backup of ${name}?`, does: "Salvage",
  words: "Zeros replace the damaged data, and the restore ends.", verb: "vm-restore-set", members: { name, salvage: true } });

function rowActions(row) {
  const { name } = row, copies = row.settings.copy === "on";

  return actions(button("Limit…", () => limitEdit(row)),
    button(copies ? "Pause the copy" : "Continue the copy", () => change(name, "vm-restore-set", { name, copy: copies ? "off" : "on" })),
    row.alarm && button("Salvage…", () => salvage(row)));
}

export const restores = (rows) => (rows.length ? section("Instant restores", "restores", table("Instant restores", [
  ["VM", (r) => link("vm", r.name)], ["Target", (r) => r.settings.target], ["Backup", (r) => when(r.point_ms)], ["State", health],
  ["Left", (r) => `${bytes(r.left_bytes)} of ${bytes(r.total_bytes)}`, "number"], ["Note", note, "why"], ["", rowActions, "controls"]], rows, "None.")) : null);

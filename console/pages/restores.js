// SPDX-License-Identifier: GPL-2.0-or-later
// Instant restores in progress, on the page Backups.
import { mayChange } from "/api.js";
import { bytes } from "/format.js";
import { changeButton, requestButton } from "/plan.js";
import { health, note, when } from "/protection.js";
import { link, menu, section, table } from "/widgets.js";

function restoreActions({ name, settings, alarm }) {
  const copies = settings.copy === "on", verb = "vm-restore-set";

  return mayChange() && menu("Actions",
    requestButton("Limit", { title: `Limit the restore of ${name}`, does: "Save", verb, fields: [{ key: "limit", label: "Background copy", control: "rates", value: settings.limit }],
      members: ({ limit }) => ({ name, limit: limit || "none" }) }),
    changeButton(copies ? "Pause the copy" : "Continue the copy", name, verb, { name, copy: copies ? "off" : "on" }),
    requestButton("Salvage", { title: `Salvage the backup of ${name}?`, verb, members: { name, salvage: true }, danger: true, blocked: !alarm && "no damage was found",
      effects: "Zeros replace the damaged data, and the restore ends." }));
}

export const restores = (rows) => (rows.length ? section("Instant restores", "restores", table("Instant restores", [
  ["VM", (r) => link("vm", r.name)], ["Target", (r) => r.settings.target], ["Backup", (r) => when(r.point_ms)], ["State", health],
  ["Left", (r) => `${bytes(r.left_bytes)} of ${bytes(r.total_bytes)}`, "number"], ["Note", note, "why"], ["", restoreActions, "controls"]], rows, "None.")) : null);

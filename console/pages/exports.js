// SPDX-License-Identifier: GPL-2.0-or-later
// NBD exports, from which other backup products read.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { confirm } from "/plan.js";
import { actions, when } from "/protection.js";
import { adminActions, button, link, section, table } from "/widgets.js";

const FIELDS = [{ key: "name", label: "VM", required: true },
  { key: "since", label: "Change ID of the previous export", optional: true }];

const start = () => formDialog({ title: "Start NBD export", does: "Start", fields: FIELDS, submit: async (values) => {
  const { token } = await ask("backup-export-start", values);
  infoDialog(`Export of ${values.name}`, h("p", null, "Copy the token now. It is shown only once."), h("code", { class: "copy" }, token));
} });

const stop = (name) => confirm({ title: `Stop the export of ${name}?`, verb: "backup-export-stop", members: { name }, does: "Stop",
  words: "A backup that is reading this export fails." });

export const nbdExports = (rows) => section("NBD exports", "exports", adminActions(button("Start export…", start)), table("NBD exports", [
  ["VM", (e) => link("vm", e.name)], ["State", (e) => e.state], ["Started", (e) => when(e.started_ms)],
  ["URI", (e) => e.uri ?? ""], ["Change ID", (e) => e.change_id ?? ""],
  ["", (e) => e.state !== "stopping" && actions(button("Stop…", () => stop(e.name))), "controls"]], rows, "None."));

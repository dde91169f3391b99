// SPDX-License-Identifier: GPL-2.0-or-later
// The validation of the nodes, networks and storage.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { grid } from "/grid.js";
import { loaded, redraw } from "/query.js";
import { action, badge, table } from "/widgets.js";
import { consoleWords } from "/words.js";

const VERDICTS = { failed: "bad", warning: "warn", unknown: "off", ok: "good" };
const rank = (line) => Object.keys(VERDICTS).indexOf(line.state);
const COLUMNS = [["Check", (l) => `${l.check} ${l.subject}`, null, (l) => l.check], ["Result", (l) => badge(VERDICTS[l.state], l.state), null, rank],
  ["Node", (l) => l.node || "all", null, (l) => l.node], ["Found", (l) => l.seen], ["Expected", (l) => l.allowed], ["Remedy", (l) => consoleWords(l.todo), "why"]];
let report = null;

// A page can filter and sort the lines. A dialog is drawn once, so it has them all, the worst first.
export function findings({ lines, counts, ts_ms: time }, onPage) {
  const total = `${clock(time)}: ${Object.keys(VERDICTS).map((verdict) => `${counts[verdict]} ${verdict}`).join(", ")}`, label = "Validation results";
  return onPage ? grid({ label, rows: lines, sort: 1, empty: "No checks ran.", text: (line) => Object.values(line).join(" "), tools: () => total, columns: COLUMNS })
    : [h("p", null, total), table(label, COLUMNS, [...lines].sort((a, b) => rank(a) - rank(b)), "No checks ran.")];
}

async function validate() {
  report = { running: true };
  redraw();
  report = await ask("validate").then((reply) => ({ reply }), (e) => ({ error: e.message }));
  redraw();
}

export const validation = () => [h("div", { class: "actions" }, action("Run validation", validate, { local: true, blocked: report?.running && "the validation is running" })),
  report ? loaded(report, (reply) => findings(reply, true)) : h("p", { class: "empty" }, "Validation checks the nodes, networks and storage without interrupting VMs.")];

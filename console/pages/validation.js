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
const details = (l) => [h("div", null, l.seen), l.state !== "ok" && [h("div", { class: "quiet" }, `Expected: ${l.allowed}`), l.todo && h("div", null, `Remedy: ${consoleWords(l.todo)}`)]];
const COLUMNS = [["Check", (l) => (l.subject.startsWith(l.check) ? l.subject : `${l.check} ${l.subject}`), null, (l) => l.check],
  ["Result", (l) => badge(VERDICTS[l.state], l.state), null, rank], ["Node", (l) => l.node || "all", null, (l) => l.node], ["Found", details]];
const LABEL = "Validation results";
const FENCING = { ok: "The array passed: it refused the writes of an evicted node.", failed: "The array failed the test. Do not create a volume on this array.",
  unknown: "The test could not be run." };
let report = null;

const findings = ({ lines, counts, ts_ms: time }) => grid({ label: LABEL, rows: lines, sort: 1, empty: "No checks ran.", text: (line) => Object.values(line).join(" "), columns: COLUMNS,
  tools: () => `${clock(time)}: ${Object.keys(VERDICTS).map((verdict) => `${counts[verdict]} ${verdict}`).join(", ")}` });

// The test is part of a whole validation, whose other results go to the Validation page.
export async function fencingResult(lun) {
  const reply = await ask("validate", { scratch: lun }), lines = reply.lines.filter((l) => l.subject === lun).sort((a, b) => rank(a) - rank(b));
  const verdict = lines.find((l) => l.check === "scratch")?.state;

  report = { reply };
  return [h("p", { class: verdict === "ok" ? null : "error" }, FENCING[verdict] || FENCING.unknown), table(LABEL, COLUMNS, lines, "No node has checked the LUN."),
    h("p", { class: "quiet" }, "Cluster > Validation has the results of the other checks.")];
}

async function validate() {
  report = { running: true };
  redraw();
  report = await ask("validate").then((reply) => ({ reply }), (e) => ({ error: e.message }));
  redraw();
}

export const validation = () => [h("div", { class: "actions" }, action("Run validation", validate, { local: true, blocked: report?.running && "the validation is running" })),
  report ? loaded(report, findings) : h("p", { class: "empty" }, "Validation checks the nodes, networks and storage without interrupting VMs.")];

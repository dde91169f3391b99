// SPDX-License-Identifier: GPL-2.0-or-later
// What the pages of replicas and backups share.
import { address } from "/address.js";
import { h } from "/dom.js";
import { clock, span } from "/format.js";
import { badge } from "/widgets.js";
import { consoleWords } from "/words.js";

export const health = (row) => badge(row.alarm || row.state === "error" ? "bad" : row.state === "ok" && !row.warning ? "good" : "warn",
  row.alarm && row.state === "ok" ? row.job ? "overdue" : "lagging" : row.state);
export const note = (row) => consoleWords([row.text, row.warning, row.freeze_note, row.pause_ms && `the last failover paused the guest for ${row.pause_ms} ms`].filter(Boolean).join("; "));
export const when = (ms) => (ms ? clock(ms) : "–");

// Disks are excluded on the VM's page, by their names.
export const rowsOf = (reply, scope) => reply.fields.filter((row) => row.scope === scope && row.key !== "excluded");

export const consistency = (p) => (p.problem ? "damaged" : p.consistency === "stopped" ? "VM stopped" : `${p.consistency}-consistent`);

// points: oldest first. The newest undamaged point is preselected.
export const pointField = (points, more) => ({ key: "point", label: "Recovery point", type: "choice", required: true, value: points.filter((p) => !p.problem).pop()?.id,
  choices: points.map((p) => [p.id, `${when(p.time_ms)}, ${consistency(p)}${p.holds?.length ? ", held" : ""}`]).reverse(), ...more });

// Rows for the summary of a VM. A role that is limited to tags sees neither backups nor replicas.
export function protectionFacts({ backups, replicas, unprotected }, vm) {
  if (!backups) return [];
  const own = backups.filter((b) => b.name === vm.name), outgoing = replicas.filter((r) => r.name === vm.name && r.kind === "outgoing");
  const tab = (id, text) => h("a", { href: address("vm", vm.name, id) }, text);

  return [["Backups", own.length ? own.map((b) => h("div", null, health(b), " ", tab("backups", b.point_ms ? `${when(b.point_ms)}, job ${b.job}` : `job ${b.job}`)))
    : tab("backups", outgoing.length || unprotected?.includes(vm.name) ? "none" : "none yet")],
  ...outgoing.map((r) => ["Replica", health(r), " ", tab("replica", `at ${r.peer}${r.lag_ms === null ? "" : `, ${span(r.lag_ms)} behind`}`)])];
}

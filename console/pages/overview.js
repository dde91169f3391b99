// SPDX-License-Identifier: GPL-2.0-or-later
// The whole cluster: what needs somebody, what protects it, and all that is in it.
import { address } from "/address.js";
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { changedWords } from "/drill.js";
import { isFenced } from "/fencing.js";
import { bytes, count, list, span, stateWords, tone, unreachableSince } from "/format.js";
import { nodeTable } from "/nodes.js";
import { missing } from "/setup.js";
import { isShutDown } from "/site.js";
import { volumeTable } from "/storage.js";
import { newVmButton } from "/vms.js";
import { facts, link, section } from "/widgets.js";
import { consoleWords } from "/words.js";

export const title = () => "Overview";

const ALERTS_SHOWN = 30, NAMES_SHOWN = 10;

// Whatever is not as it should be, the worst first: [tone, where, why].
export function concerns(s) {
  const all = [];
  const add = (kind, what, why) => all.push({ kind, what, why: consoleWords(why) });

  if (!s.quorate || s.missing) add("bad", "Quorum", s.missing || "this partition has no quorum; changes are blocked");
  if (s.witness) {
    const cut = s.witness.unreachable_from || [];
    if (cut.length) add("warn", "Witness", `unreachable from ${list(cut)}`);
    if (s.witness.trouble && !cut.includes(s.node)) add("warn", "Witness", `unreachable from ${s.node}: ${s.witness.trouble}`);
    if (s.witness.mount_problem) add("warn", "Witness", `on ${s.node}, ${s.witness.mount_problem}`);
  }
  for (const d of s.fence_devices) if (d.failing) add("warn", h("a", { href: "#/cluster/fencing" }, `Fence device ${d.name}`), d.reason);
  if (s.outside) add("bad", `Node ${s.node}`, s.outside.text);
  if (s.frozen_reason) add("bad", `Node ${s.node}`, `the VMs are frozen: ${s.frozen_reason}`);
  if (s.trouble) add("bad", `Node ${s.node}`, s.trouble);
  if (s.certificate?.soon) add("warn", h("a", { href: "#/cluster/certificate" }, "Certificate"), "the console's certificate must be renewed");
  if (s.disarmed?.by === "power-failure") add("warn", h("a", { href: "#/cluster" }, "Cluster"), "shut down for a power failure; the VMs start when the UPS has line power and is charged");
  else if (isShutDown(s)) add("warn", h("a", { href: "#/cluster" }, "Cluster"), "shut down; choose Start cluster when the nodes and the storage are on");
  else if (s.disarmed) add("warn", "Disarmed", `${s.disarmed.by} disabled automatic starts, migrations and fencing`);
  const drill = h("a", { href: "#/drill" }, "Drill");
  if (s.drill?.state === "running") add("busy", drill, s.drill.current?.asks ? `waits for you: ${s.drill.current.asks}` : "is running");
  else if (s.drill?.failed_steps.length) add("bad", drill, `has failed in ${list(s.drill.failed_steps)}`);
  else if (s.drill?.changed.length) add("warn", drill, `changed since the last drill: ${changedWords(s.drill)}`);
  if (s.rekey) add("busy", "Keys", `key rotation is waiting for ${list(s.rekey.awaited)}`);
  for (const n of s.nodes) {
    if (tone("node", n) !== "good") add(tone("node", n) === "off" ? "warn" : tone("node", n), link("node", n.name), `${n.state}: ${n.reason}`);
    if (n.space) add("warn", link("node", n.name), n.space);
    if (n.warning) add("warn", link("node", n.name), n.warning);
    for (const l of n.links) if (l.used && l.connected === false) add("warn", link("node", n.name), `the link ${l.address} is down`);
    if (n.certificates && n.certificates.soon) add("warn", link("node", n.name), "a certificate expires within six months");
  }
  for (const v of s.volumes) {
    if (v.mute.length) add(v.outage ? "bad" : "warn", link("volume", v.name), `the LUN is unreachable from ${list(v.mute.map((n) => n + unreachableSince(v, n)))}`);
    else if (tone("volume", v) !== "good") add(tone("volume", v), link("volume", v.name), `${v.state}: ${v.reason}`);
    else if (v.local && tone("here", v.local) !== "good") add("warn", link("volume", v.name), `${v.local.state} on ${s.node}: ${v.local.reason}`);
    if (v.used !== null && v.used > 0.92 * (v.used + v.free)) add("warn", link("volume", v.name), `only ${bytes(v.free)} are free`);
  }
  for (const v of s.vms) if (!["good", "off"].includes(tone("vm", v))) add(tone("vm", v), link("vm", v.name), vmProblem(v));
  for (const v of s.vms) if (v.tolerance && !v.tolerance.protected) add("warn", link("vm", v.name), v.tolerance.reason);
  for (const row of [...(s.backups || []), ...(s.replicas || [])]) {
    const where = h("a", { href: row.job ? address("vm", row.name, "backups") : "#/replicas" }, `${row.job ? "Backup" : "Replica"} of ${row.name}`);
    const problem = protectionProblem(row);
    if (problem) add(row.alarm ? "bad" : "warn", where, problem);
    else if (row.warning) add("warn", where, row.warning);
  }
  for (const row of s.restores || []) add(row.alarm ? "bad" : "busy", h("a", { href: "#/backups" }, `Instant restore of ${row.name}`), row.text || `${bytes(row.left_bytes)} are left`);
  for (const row of [...(s.routines || []), ...(s.restore_tests || [])].filter((r) => r.alarm)) {
    add("bad", h("a", { href: "#/backups/checks" }, `${row.routine ? `Backup task ${row.routine}` : "Restore test"} of ${row.name}`), row.text);
  }
  if (s.spare && s.spare.losses < s.spare.wanted) add("warn", "Failover capacity", spareWords(s.spare));
  const order = ["bad", "warn", "busy"];
  return all.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}

function vmProblem(vm) {
  if (vm.frozen) return vm.reason; // begins with "frozen"
  return `${stateWords(vm)}: ${vm.tolerance?.held || vm.reason}`;
}

function protectionProblem(row) {
  if (row.state === "failed-over") return "the VM has failed over, and has no replica until replication is reversed";
  if (row.state === "error") return `${row.job ? `job ${row.job} has failed` : `replication with site ${row.peer} has stopped`}: ${row.text}`;
  if (!row.alarm) return "";
  return `${row.job ? `job ${row.job} is overdue` : `replication with site ${row.peer} is lagging`}${row.lag_ms ? `; the newest copy is ${span(row.lag_ms)} old` : ""}`;
}

function unprotected(names) {
  const shown = names.slice(0, NAMES_SHOWN).map((name, i) => [i ? ", " : "", link("vm", name)]);
  return names.length ? [shown, names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : ""] : "none";
}

function spareWords(spare) {
  const can = spare.losses ? `${count(spare.losses, "node")} can be lost at once` : "No node can be lost";
  if (spare.limit === "room") return `${can}; without ${list(spare.lost)} there is no capacity for VM ${spare.vm}`;
  return spare.limit === "quorum" ? `${can}; a further failure loses quorum` : `${can}, or more`;
}

function headline(s, what) {
  const bad = what.filter((w) => w.kind === "bad").length, warn = what.filter((w) => w.kind === "warn").length;
  const running = s.vms.filter((v) => v.state === "running" && !v.frozen && !v.unreachable && !v.boot_fault).length;
  // Without quorum, the states are those from before its loss.
  const nodes = s.quorate ? `${count(s.nodes.filter((n) => n.state === "up").length, "node")} of ${s.nodes.length} up` : "No quorum";
  const kind = bad ? "bad" : warn ? "warn" : "good";

  return h("div", { class: `headline ${kind}` },
    h("h1", { tabindex: -1 }, bad ? count(bad, "error") : warn ? count(warn, "warning") : "The cluster is healthy"),
    h("p", null, `${nodes}, ${count(running, "VM")} of ${s.vms.length} running`));
}

function protection(s) {
  const powered = s.nodes.filter((n) => isFenced(s, n));
  const watched = s.leases.filter((l) => l.state === "joined"), dogs = watched.filter((l) => l.watchdog).length;
  const losses = s.quorate ? s.spare.losses : 0;

  return h("div", { class: "cards" },
    h("section", { class: "card", "aria-labelledby": "quorum" }, h("h2", { id: "quorum" }, "Quorum"),
      h("p", { class: "figure" }, `${s.votes.total} of ${s.votes.expected}`, h("small", null, " votes")),
      h("p", null, s.quorate ? `${s.votes.needed} are needed` : "NO QUORUM: changes are blocked"),
      h("p", { class: "quiet" }, s.witness ? `witness on ${s.witness.place}${s.witness.trouble ? `: ${s.witness.trouble}` : ""}` : "no witness")),
    h("section", { class: "card", "aria-labelledby": "spare" }, h("h2", { id: "spare" }, "Failover capacity"),
      h("p", { class: "figure" }, losses, h("small", null, losses === 1 ? " node" : " nodes")),
      h("p", null, s.quorate ? spareWords(s.spare) : "No VM fails over without quorum")),
    h("section", { class: "card", "aria-labelledby": "protects" }, h("h2", { id: "protects" }, "Data protection"),
      facts([
        ["Reservations", s.volumes.length ? `on ${count(s.volumes.length, "volume")}` : "no volume yet"],
        ["Power fencing", powered.length ? `${powered.length} of ${count(s.nodes.length, "node")}` : "no working fence device"],
        ["Leases", watched.length ? `${count(watched.length, "volume")}, ${dogs ? "with a watchdog" : "without a watchdog"}` : "none on this node"],
        ["VMs without a backup or replica", unprotected(s.unprotected || [])],
      ])));
}

function vmCounts(s) {
  const counts = new Map();
  for (const vm of s.vms) {
    const state = vm.frozen ? "frozen" : vm.unreachable ? "unreachable" : vm.boot_fault ? "not booting" : vm.state;
    counts.set(state, (counts.get(state) || 0) + 1);
  }
  return [...counts].map(([state, n]) => `${n} ${state}`).join(", ") || "The cluster has no VMs.";
}

export function view({ status: s }) {
  const what = concerns(s);

  return [
    headline(s, what),
    what.length ? section("Alerts", "concerns", h("ul", { class: "concerns" }, what.slice(0, ALERTS_SHOWN).map((w) => h("li", { class: w.kind },
      h("strong", null, w.what), h("span", null, w.why)))), what.length > ALERTS_SHOWN && h("p", null, `${what.length - ALERTS_SHOWN} more alerts are not shown.`)) : null,
    mayChange() && missing(s),
    protection(s),
    section("Virtual machines", "vms", h("div", { class: "card tools" }, vmCounts(s), h("div", { class: "actions" }, h("a", { class: "button", href: "#/vms" }, "All VMs"), newVmButton()))),
    section("Nodes", "nodes", nodeTable(s)),
    section("Volumes", "volumes", volumeTable(s)),
  ];
}

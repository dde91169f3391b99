// SPDX-License-Identifier: GPL-2.0-or-later
// Cluster-wide configuration: settings, witness, fence devices, notifications and validation.
import { certificate, roles, sessions } from "/access.js";
import { ask, mayChange } from "/api.js";
import { clusterSettings } from "/cluster-settings.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { clock, list } from "/format.js";
import { grid } from "/grid.js";
import { change, confirm, submit } from "/plan.js";
import { loaded, query, redraw } from "/query.js";
import { isShutDown, siteActions } from "/site.js";
import { reportButton } from "/support.js";
import { tokens } from "/tokens.js";
import { adminActions, badge, button, facts, heading, notice, table, tabs } from "/widgets.js";

export const title = () => "Cluster";

const confirmButton = (does, options) => button(`${does}…`, () => confirm({ title: `${does}?`, members: {}, does, ...options }));
const formButton = (does, options) => button(`${does}…`, () => formDialog({ title: does, does, ...options }));

function settings(s) {
  return [adminActions(
    siteActions(s),
    s.disarmed ? !isShutDown(s) && confirmButton("Arm", { verb: "cluster-arm", gentle: true, words: "Automatic failover and fencing resume." })
      : confirmButton("Disarm", { verb: "cluster-disarm", words: "A disarmed cluster does not start, migrate or fence anything." }),
    s.level < s.level_here && confirmButton("Raise functional level", { verb: "cluster-level", words: "Nodes with an older release can no longer join. This cannot be undone." })),
  facts([["Name", s.cluster], ["UUID", h("code", null, s.uuid)], ["Functional level", s.level], ["Failover", s.disarmed ? "disarmed" : "armed"]]),
  clusterSettings(s)];
}

const WITNESS_FIELDS = [
  { key: "kind", label: "Type", type: "choice", choices: [["share", "File share"], ["disk", "Disk (the LUN is overwritten)"], ["qnetd", "qnetd server"]] },
  { key: "place", label: "Location", required: true, help: "A directory that every node has mounted, a LUN ID, or the server's address" }];

const witness = ({ witness: w, votes }) => [
  adminActions(formButton("Set witness", { fields: WITNESS_FIELDS, submit: (values) => submit("Witness", "witness-set", values) }),
    w && confirmButton("Remove witness", { verb: "witness-remove", words: "The cluster loses the witness's vote." })),
  w ? facts([["Type", w.kind], ["Location", w.place], ["Voting", w.vote], ["Unreachable from", list(w.unreachable_from || [])],
    ["Error", w.trouble || w.mount_problem || "none"], ["Votes", `${votes.total} of ${votes.expected}; ${votes.needed} required`]])
    : h("p", { class: "empty" }, "No witness is configured. A two-node cluster needs a witness to survive the loss of either node.")];

const FENCE_FIELDS = [
  { key: "name", label: "Name", required: true }, { key: "agent", label: "Agent", required: true, help: "For example fence_ipmilan" },
  { key: "nodes", label: "Nodes", type: "list", required: true, help: "NODE or NODE=PLUG, separated by commas" },
  { key: "parameters", label: "Parameters", type: "pairs", help: "One NAME=VALUE on each line" },
  { key: "secrets", label: "Secrets", type: "pairs", help: "Passwords, as NAME=VALUE; never displayed again" },
  { key: "level", label: "Fencing level", type: "integer", value: 1 },
  { key: "off_ms", label: "Power-off timeout", unit: "ms", type: "integer", optional: true }, { key: "delay_ms", label: "Delay", unit: "ms", type: "integer", optional: true }];

const fencing = (s) => [
  adminActions(formButton("Add fence device", { fields: FENCE_FIELDS, submit: (values) => submit(`Fence device ${values.name}`, "fence-device-add",
    { ...values, nodes: values.nodes.map((text) => text.split(/=(.*)/)).map(([node, plug]) => ({ node, plug })) }) })),
  table("Fence devices", [["Device", (d) => d.name], ["Agent", (d) => d.agent], ["Nodes", (d) => list(d.nodes.map((n) => (n.plug ? `${n.node} (plug ${n.plug})` : n.node)))],
    ["Fencing level", (d) => d.level], ["Status", (d) => [d.failing && badge("bad", "failing"), " ", d.reason], "why"],
    ["", ({ name }) => adminActions(button("Test", () => change(`Fence device ${name}`, "fence-device-test", { name })),
      confirmButton("Remove", { title: `Remove fence device ${name}?`, verb: "fence-device-remove", members: { name } })), "controls"],
  ], s.fence_devices, "No fence devices are configured.")];

const RECIPIENT_FIELDS = [{ key: "to", label: "Recipient", required: true, help: "mail:ADDRESS or the URL of a webhook" },
  { key: "level", label: "Minimum severity", type: "choice", choices: ["info", "warning", "error"], value: "warning" }];

const testRecipient = (to) => ask("notify-test", { to }).then(
  ({ results }) => results.forEach((r) => notice(`${r.to}: ${r.error || "test notification sent"}`, r.error ? "bad" : "good")), (e) => notice(e.message, "bad"));

const notifications = () => [
  adminActions(formButton("Add recipient", { fields: RECIPIENT_FIELDS, submit: (values) => submit("Notifications", "notify-add", values) })),
  loaded(query("notify-list"), (reply) => table("Recipients", [["Recipient", (r) => r.to], ["Minimum severity", (r) => r.level], ["Sent by", (r) => r.node], ["Last error", (r) => r.trouble || "none", "why"],
    ["", (r) => adminActions(button("Test", () => testRecipient(String(r.number))),
      confirmButton("Remove", { title: `Remove recipient ${r.to}?`, verb: "notify-remove", members: { to: String(r.number) } })), "controls"],
  ], reply.receivers, "No recipients are configured."))];

const VERDICTS = { failed: "bad", warning: "warn", unknown: "off", ok: "good" };
let report = null;

async function validate() {
  report = { running: true };
  redraw();
  report = await ask("validate").then((reply) => ({ reply }), (e) => ({ error: e.message }));
  redraw();
}

const validation = () => [
  h("div", { class: "actions" }, button("Run validation", validate, { disabled: report && report.running })),
  report ? loaded(report, ({ lines, counts, ts_ms }) => grid({ label: "Validation results", rows: lines, sort: 1, empty: "No checks ran.", text: (line) => Object.values(line).join(" "),
    tools: () => `${clock(ts_ms)}: ${Object.keys(VERDICTS).map((verdict) => `${counts[verdict]} ${verdict}`).join(", ")}`,
    columns: [["Check", (l) => `${l.check} ${l.subject}`, null, (l) => l.check], ["Result", (l) => badge(VERDICTS[l.state], l.state), null, (l) => Object.keys(VERDICTS).indexOf(l.state)],
      ["Node", (l) => l.node || "all", null, (l) => l.node], ["Found", (l) => l.seen], ["Expected", (l) => l.allowed], ["Remedy", (l) => l.todo, "why"]] }))
    : h("p", { class: "empty" }, "Validation checks the nodes, networks and storage without interrupting VMs.")];

export const view = ({ status: s, name }) => [heading(title(), mayChange() && reportButton(s)), tabs("#/cluster", name, [
  ["", "Settings", settings], ["witness", "Witness", witness], ["fencing", "Fence devices", fencing],
  ["notifications", "Notifications", notifications], ["validation", "Validation", validation], mayChange() && ["tokens", "API tokens", tokens],
  mayChange() && ["roles", "Roles", roles], mayChange() && ["sessions", "Sessions", sessions], ["certificate", "Certificate", certificate],
], s)];

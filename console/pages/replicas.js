// SPDX-License-Identifier: GPL-2.0-or-later
// Paired sites, replicated VMs, and their failovers.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { bytes, span } from "/format.js";
import { grid } from "/grid.js";
import { confirm, submit } from "/plan.js";
import { actions, definitions, health, note, pointField, settingFields, when } from "/protection.js";
import { loaded, query, refresh } from "/query.js";
import { adminActions, button, heading, link, notice, section, table } from "/widgets.js";

export const title = () => "Replicas";

const PEERS = { scope: "peer", noun: "peer", label: "Peers", add: "replica-pair", set: "replica-pair", remove: "replica-unpair",
  effect: "Replication ends in both directions. Existing replicas are kept." };
const FORCE = { key: "force", label: "Even if the primary site is still sending", type: "boolean" };
const PLANNED = [
  { key: "max_pause_ms", label: "Maximum pause", unit: "ms", type: "integer", optional: true, help: "Empty: 1000. A guest that is too busy for this pause stays at this site." },
  { key: "shutdown", label: "Shut the guest down, and start it at the other site", type: "boolean" }];
const GROUPS = { "Test failover": ["replica-test"], "End tests": ["replica-test", { stop: true }], "Planned failover": ["replica-failover", { planned: true }],
  "Shut down and fail over": ["replica-failover", { shutdown: true }], "Unplanned failover": ["replica-failover"], "Reverse replication": ["replica-reverse"] };
const choice = (key, label, choices) => ({ key, label, choices, type: "choice", required: true });
const names = (objects) => objects.map((o) => o.name);

const enable = (reply, vms, peers, settings) => formDialog({ title: "Replicate VM",
  fields: [choice("name", "VM", vms), choice("peer", "Peer", peers), ...settingFields(reply, "outgoing", settings)],
  submit: ({ name, peer, ...values }) => submit(name, "replica-enable", { name, peer, settings: values }) });

const group = () => formDialog({ title: "Several VMs", does: "Continue", danger: true,
  fields: [choice("action", "Action", Object.keys(GROUPS)), { key: "tags", label: "Tags (empty: all VMs)", optional: true },
    { key: "plan", label: "Only show the steps", type: "boolean", value: true }],
  submit: async ({ action, tags, plan }) => {
    const [verb, more] = GROUPS[action], members = { ...more, ...(tags ? { tags } : { all: true }) };
    if (!plan) return submit(action, verb, members);
    const { steps } = await ask(verb, { ...members, plan });
    infoDialog("Steps", table("Steps", [["VM", (s) => s.vm], ["Priority", (s) => s.priority], ["Problem", (s) => s.problem || s.warning || "–", "why"]], steps));
    throw new Error("Nothing was changed.");
  } });

function rowActions(reply, { name, peer, kind, state, settings }) {
  const confirmed = (does, verb, words, more) => button(`${does}…`, () => confirm({ title: `${does}: ${name}?`, verb, words, does, members: { name, peer, ...more } }));
  const fromPoint = (does, verb, words, ...fields) => button(`${does}…`, () => ask("replica-points", { name }).then(({ points }) => formDialog({
    title: `${does}: ${name}`, words, does, danger: fields.length > 0, fields: [pointField(points), ...fields],
    submit: (values) => submit(does, verb, { name, peer, ...values }) }), (e) => notice(e.message, "bad")));

  if (kind === "incoming") {
    return actions(fromPoint("Test failover", "replica-test", "A copy starts on an isolated network. Replication continues."),
      confirmed("End test", "replica-test", "The test VM is deleted.", { stop: true }),
      fromPoint("Fail over", "replica-failover", "Make sure that the VM does not run at the primary site. Writes after the point are missing.", FORCE),
      confirmed("Delete replica", "replica-disable", "All recovery points are deleted."));
  }
  return actions(state === "failed-over" ? confirmed("Reverse", "replica-reverse", `Site ${peer} keeps its own changes as a checkpoint, and becomes the replica.`)
    : button("Planned failover…", () => formDialog({ title: `Planned failover: ${name}`, words: `The VM moves to site ${peer} without loss.`,
      does: "Fail over", fields: PLANNED, submit: (values) => submit("Planned failover", "replica-failover", { name, peer, ...values }) })),
  button("Edit…", () => enable(reply, [name], [peer], settings)),
  confirmed("Resynchronise", "replica-resync", "Both sites read all disks and compare them."),
  confirmed("Disable", "replica-disable", "The other site keeps its replica."));
}

const replicas = (reply, s) => section("Replicated VMs", "replicas",
  adminActions(button("Replicate VM…", () => enable(reply, names(s.vms), names(reply.peers))), button("Several VMs…", group)),
  grid({ label: "Replicated VMs", rows: s.replicas || [], sort: 0, empty: "None.", text: (r) => [r.name, r.peer, r.state].join(" "), columns: [
    ["VM", (r) => (r.kind === "outgoing" ? link("vm", r.name) : r.name), null, (r) => r.name],
    ["Site", (r) => `${r.kind === "outgoing" ? "to" : "from"} ${r.peer}`], ["State", health],
    ["Lag", (r) => (r.lag_ms === null ? "–" : span(r.lag_ms)), "number", (r) => r.lag_ms], ["Backlog", (r) => bytes(r.left_bytes), "number"],
    ["Oldest point", (r) => when(r.oldest_ms)], ["Note", note, "why"], ["", (r) => rowActions(reply, r), "controls"]] }));

export const view = ({ status: s, live }) => [heading(title(), button("Refresh", refresh)),
  loaded(query("replica-status", {}, live.events[0]?.id), (reply) => [replicas(reply, s), definitions(reply, reply.peers, PEERS),
    section("This cluster's fingerprint", "fingerprint", h("code", null, reply.fingerprint.match(/.{1,16}/g)?.map((part) => [part, h("wbr")])))])];

// SPDX-License-Identifier: GPL-2.0-or-later
// The whole cluster: what needs somebody, what protects it, and all that is in it.
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { age, bytes, count, list, mib, tone, unreachableSince } from "/format.js";
import { facts, link, meter, section, state, table } from "/widgets.js";

export const title = () => "Overview";

let filter = "";

// Whatever is not as it should be, the worst first: [tone, where, why].
export function concerns(s) {
  const all = [];
  const add = (kind, what, why) => all.push({ kind, what, why });

  if (!s.quorate || s.missing) add("bad", "Quorum", s.missing || "this side has none: nothing can be decided");
  if (s.witness) {
    const cut = s.witness.unreachable_from || [];
    if (cut.length) add("warn", "Witness", `unreachable from ${list(cut)}`);
    if (s.witness.trouble && !cut.includes(s.node)) add("warn", "Witness", `unreachable from ${s.node}: ${s.witness.trouble}`);
    if (s.witness.mount_problem) add("warn", "Witness", `on ${s.node}, ${s.witness.mount_problem}`);
  }
  if (s.outside) add("bad", `Node ${s.node}`, s.outside.text);
  if (s.trouble) add("bad", `Node ${s.node}`, s.trouble);
  if (s.disarmed) add("warn", "Disarmed", `${s.disarmed.by} told the cluster to start, move and fence nothing`);
  if (s.rekey) add("busy", "Keys", `they are being changed, waiting for ${list(s.rekey.awaited)}`);
  for (const n of s.nodes) {
    if (tone("node", n) !== "good") add(tone("node", n) === "off" ? "warn" : tone("node", n), link("node", n.name), `${n.state}: ${n.reason}`);
    if (n.space) add("warn", link("node", n.name), n.space);
    for (const l of n.links) if (l.used && l.connected === false) add("warn", link("node", n.name), `the link ${l.address} is down`);
    if (n.certificates && n.certificates.soon) add("warn", link("node", n.name), "a certificate ends within half a year");
  }
  for (const v of s.volumes) {
    if (v.mute.length) add(v.outage ? "bad" : "warn", link("volume", v.name), `the LUN is unreachable from ${list(v.mute.map((n) => n + unreachableSince(v, n)))}`);
    else if (tone("volume", v) !== "good") add(tone("volume", v), link("volume", v.name), `${v.state}: ${v.reason}`);
    else if (v.local && tone("here", v.local) !== "good") add("warn", link("volume", v.name), `${v.local.state} on ${s.node}: ${v.local.reason}`);
    if (v.used !== null && v.used > 0.92 * (v.used + v.free)) add("warn", link("volume", v.name), `only ${bytes(v.free)} are free`);
  }
  for (const v of s.vms) if (!["good", "off"].includes(tone("vm", v))) add(tone("vm", v), link("vm", v.name), `${v.state.replaceAll("-", " ")}: ${v.reason}`);
  if (s.spare && s.spare.losses < s.spare.wanted) add("warn", "Spare", spareWords(s.spare));
  const order = ["bad", "warn", "busy"];
  return all.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}

function spareWords(spare) {
  const can = spare.losses ? `${count(spare.losses, "node")} can be lost at once` : "No node can be lost";
  if (spare.limit === "room") return `${can}; without ${list(spare.lost)} there is no room for VM ${spare.vm}`;
  return spare.limit === "quorum" ? `${can}; one more costs the quorum` : `${can}, or more`;
}

function headline(s, what) {
  const bad = what.filter((w) => w.kind === "bad").length, warn = what.filter((w) => w.kind === "warn").length;
  const running = s.vms.filter((v) => v.state === "running").length;
  const kind = bad ? "bad" : warn ? "warn" : "good";

  return h("div", { class: `headline ${kind}` },
    h("h1", { tabindex: -1 }, bad ? `${count(bad, "thing")} ${bad === 1 ? "is" : "are"} wrong` : warn ? `${count(warn, "thing")} to look at` : "All is well"),
    h("p", null, `${count(s.nodes.filter((n) => n.state === "up").length, "node")} of ${s.nodes.length} up, ${count(running, "VM")} of ${s.vms.length} running`));
}

function protection(s) {
  const powered = s.nodes.filter((n) => s.fence_devices.some((d) => d.nodes.some((p) => p.node === n.name && p.seen_on)));
  const watched = s.leases.filter((l) => l.state === "joined"), dogs = watched.filter((l) => l.watchdog).length;

  return h("div", { class: "cards" },
    h("section", { class: "card", "aria-labelledby": "quorum" }, h("h2", { id: "quorum" }, "Quorum"),
      h("p", { class: "figure" }, `${s.votes.total} of ${s.votes.expected}`, h("small", null, " votes")),
      h("p", null, s.quorate ? `${s.votes.needed} are needed` : "NO QUORUM: nothing is changed"),
      h("p", { class: "quiet" }, s.witness ? `witness on ${s.witness.place}${s.witness.trouble ? `: ${s.witness.trouble}` : ""}` : "no witness")),
    h("section", { class: "card", "aria-labelledby": "spare" }, h("h2", { id: "spare" }, "Spare"),
      h("p", { class: "figure" }, s.spare.losses, h("small", null, s.spare.losses === 1 ? " node" : " nodes")),
      h("p", null, spareWords(s.spare))),
    h("section", { class: "card", "aria-labelledby": "protects" }, h("h2", { id: "protects" }, "What protects the data"),
      facts([
        ["Reservations", s.volumes.length ? `on ${count(s.volumes.length, "volume")}` : "no volume yet"],
        ["Power off", powered.length ? `${powered.length} of ${count(s.nodes.length, "node")}` : "no fence device"],
        ["Leases", watched.length ? `${count(watched.length, "volume")}, ${dogs ? "with a watchdog" : "no watchdog behind them"}` : "none on this node"],
      ])));
}

const vmColumns = [
  ["VM", (v) => link("vm", v.name)],
  ["State", (v) => state("vm", v)],
  ["Node", (v) => link("node", v.node)],
  ["Memory", (v) => mib(v.memory_mib), "number"],
  ["Priority", (v) => v.policy.priority],
  ["For", (v) => age("vm", v), "number"],
  ["Why", (v) => v.reason, "why"],
];

const nodeColumns = [
  ["Node", (n) => link("node", n.name)],
  ["State", (n) => state("node", n)],
  ["Memory of VMs", (n) => meter(`memory on ${n.name}`, n.used_mib, n.memory_mib, `${mib(n.used_mib)} of ${mib(n.memory_mib)}`)],
  ["For", (n) => age("node", n), "number"],
  ["Why", (n) => n.reason, "why"],
];

const volumeColumns = [
  ["Volume", (v) => link("volume", v.name)],
  ["State", (v) => state("volume", v)],
  ["Owner", (v) => link("node", v.owner)],
  ["Space", (v) => (v.used === null ? "not known here" : meter(`space on ${v.name}`, v.used, v.used + v.free, `${bytes(v.free)} free of ${bytes(v.used + v.free)}`))],
  ["Why", (v) => v.reason, "why"],
];

export function view({ status: s, redraw }) {
  const what = concerns(s);
  const vms = s.vms.filter((v) => [v.name, v.node, v.state].some((t) => t && t.includes(filter)));

  return [
    headline(s, what),
    what.length ? section("What waits, and why", "concerns", h("ul", { class: "concerns" }, what.map((w) => h("li", { class: w.kind },
      h("strong", null, w.what), h("span", null, w.why))))) : null,
    protection(s),
    section("Nodes", "nodes", table("Nodes", nodeColumns, s.nodes, "No nodes.")),
    section("Virtual machines", "vms",
      h("div", { class: "tools" },
        h("input", { type: "search", value: filter, placeholder: "Filter by name, node or state", "aria-label": "Filter the virtual machines", oninput: (e) => { filter = e.target.value.trim(); redraw(); } }),
        mayChange() ? h("a", { class: "button primary", href: "#/new-vm" }, "New VM") : null),
      table("Virtual machines", vmColumns, vms, s.vms.length ? "None matches the filter." : "There is no VM yet.")),
    section("Volumes", "volumes", table("Volumes", volumeColumns, s.volumes, "There is no volume yet: `clusterctl volume add` makes one of a LUN.")),
  ];
}

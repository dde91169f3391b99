// SPDX-License-Identifier: GPL-2.0-or-later
// One volume: who owns it, how each node reaches it, and why a node goes a longer way.
import { address, go } from "/address.js";
import { look, mayChange } from "/api.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { fileBrowser } from "/files.js";
import { bytes, span, stateFor, unreachableSince } from "/format.js";
import { lockList } from "/locks.js";
import { requestButton } from "/plan.js";
import { vmList } from "/vms.js";
import { button, facts, link, meter, section, state, table, tabs } from "/widgets.js";
import { why } from "/why.js";

export const title = ({ name }) => `Volume ${name}`;

const WAYS = {
  direct: "direct I/O to the LUN", "block-redirected": "block I/O is redirected through the owner",
  "fs-redirected": "I/O is redirected through the owner's file system", paused: "I/O is paused", draining: "I/O is draining",
  reclaim: "reclaiming open files from the new owner", down: "has no access",
};

const MODES = [
  ["direct", "Direct I/O", "Nodes with a path read and write the LUN themselves."],
  ["redirected", "Redirected I/O", "All I/O goes through the owner, over the cluster network. VMs keep running, with slower disks."],
  ["maintenance", "Maintenance", "The volume is unmounted for xfs_repair. Stop its VMs first. File access waits until the maintenance ends."],
];

function actions(s, v) {
  const members = { name: v.name }, user = s.vms.find((vm) => vm.volumes.includes(v.name)), inactive = v.state !== "active" && `the volume is ${v.state}`;
  const others = s.nodes.filter((n) => n.name !== v.owner).map((n) => [n.name, n.name, (n.state !== "up" && n.state) || (!v.attached.includes(n.name) && "not attached")]);
  const running = s.vms.find((vm) => vm.node && vm.state !== "stopped" && vm.volumes.includes(v.name));

  return mayChange() && h("div", { class: "actions" },
    requestButton("Grow", { title: `Grow volume ${v.name}?`, verb: "volume-grow", members, planned: true, blocked: inactive, words: "Enlarge the LUN on the array first. The volume grows to fill the LUN." }),
    !v.pass_through && requestButton("Change mode", { title: `Mode of volume ${v.name}`, verb: "volume-mode", members: (values) => ({ ...members, ...values }),
      fields: [{ key: "mode", label: "Mode", control: "radio", value: v.mode,
        choices: MODES.map(([mode, label, words]) => [mode, label, mode === "maintenance" && running && `VM ${running.name} runs on the volume`, words]) }] }),
    requestButton("Change owner", { title: `Change the owner of volume ${v.name}`, verb: "volume-move", members: (values) => ({ ...members, ...values }), planned: true,
      blocked: inactive || (others.every(([, , blocked]) => blocked) && "no other node can own the volume"), words: "VMs keep running. Metadata changes pause briefly.",
      fields: [{ key: "to", label: "New owner", type: "choice", choices: others }] }),
    requestButton("Remove", { title: `Remove volume ${v.name}?`, verb: "volume-remove", members, planned: true, danger: true, blocked: user && `VM ${user.name} has a disk on the volume`,
      words: "The data stays on the LUN or share.", after: () => go("storage") }));
}

let states = { nodes: [], silent: {} }, asked = "";
addEventListener("hashchange", () => (asked = ""));

// Each node's csvd speaks for itself. They are asked when the page opens and when the volume changes: a timer would keep the session from ending.
async function statesAsk(redraw) {
  states = await look("volume-state").catch((error) => ({ nodes: [], silent: {}, error: error.message }));
  redraw();
}

const wayOf = (v, n) => (n.self ? v.local : states.nodes.find((x) => x.node === n.name)?.volumes.find((x) => x.name === v.name));

function reach(v, n) {
  const way = wayOf(v, n);
  if (v.mute.includes(n.name)) return h("span", { class: "state bad" }, `LUN unreachable${unreachableSince(v, n.name)}`);
  if (way) return h("span", { class: `state ${way.state === "direct" ? "good" : "warn"}` }, way.state);
  if (v.attached.includes(n.name)) return h("span", { class: "state good" }, "attached");
  return h("span", { class: "state off" }, v.registered.includes(n.name) ? "registered, not attached" : "not attached");
}

const written = (t) => (t ? `${bytes(t.direct_bytes)} direct, ${bytes(t.redirected_bytes)} through the owner` : "");

function paths(way) {
  const smb = way?.smb_channels;
  if (!smb) return way?.path_map?.in_use?.join(", ") ?? "";
  return `${smb.in_use} of at most ${smb.max} SMB channels${smb.in_use ? `: ${smb.addresses.join(", ")}` : ""}`;
}

function detail(v, n) {
  const way = wayOf(v, n);
  if (!way) return h("span", { class: "quiet" }, states.silent[n.name] || states.error || "");
  return `${WAYS[way.state] || way.state}${way.reason ? `: ${way.reason}` : ""}${way.since_ms ? `, for ${span(way.since_ms)}` : ""}`;
}

export function view({ status: s, name, tab, rest, live, redraw }) {
  const v = s.volumes.find((x) => x.name === name);
  if (!v) return [h("h1", { tabindex: -1 }, `Volume ${name} does not exist`), h("p", null, h("a", { href: "#/" }, "Back to the overview"))];

  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `Volume ${name}`), state("volume", v), actions(s, v)),
    tabs(address("volume", name), tab, [["", "Summary", summary], mayChange() && !v.pass_through && ["files", "Files", () => fileBrowser(name, rest, { open: (parts) => go("volume", name, "files", ...parts) })],
      mayChange() && !v.pass_through && ["locks", "Locks", () => lockList(name)]], s, v, live, redraw),
  ];
}

function summary(s, v, live, redraw) {
  const name = v.name, disks = s.vms.filter((vm) => vm.volumes.includes(name));
  const key = JSON.stringify([name, v.state, v.term, v.attached, v.unreachable, v.local?.state]);
  if (key !== asked) statesAsk(redraw);
  asked = key;

  return [
    h("div", { class: "columns" },
      why("volume", v, redraw),
      section("Details", "facts", facts([
        ["State", stateFor("volume", v)],
        ["Mode", v.mode],
        ["Owner", link("node", v.owner)],
        ["Provisioned", `${bytes(v.provisioned ?? 0)}${v.provisioned > v.size ? " (overcommitted)" : ""}`],
        ["Space", v.used === null ? "unknown: no recent report from the owner" : meter(`space on ${name}`, v.used, v.used + v.free, `${bytes(v.free)} free of ${bytes(v.used + v.free)}`)],
        [v.lun.startsWith("/") ? "Share" : "LUN", h("code", null, v.lun), ` ${bytes(v.size)}`],
      ]))),
    section("Access by node", "ways", h("div", { class: "tools" }, button("Refresh", () => statesAsk(redraw))), table("Access by node", [
      ["Node", (n) => [link("node", n.name), n.name === v.owner ? h("span", { class: "tag" }, "owner") : null]],
      ["I/O mode", (n) => reach(v, n)],
      ["Paths in use", (n) => paths(wayOf(v, n))],
      ["Files written", (n) => written(wayOf(v, n)?.traffic)],
      ["Details", (n) => detail(v, n), "why"],
    ], s.nodes, "No nodes.")),
    section("Virtual machines", "vms", vmList(s, disks, "No VM has a disk on this volume.")),
    section("Events", "events", eventList(eventsOf(live.events, "volume", name), "No recent events.")),
  ];
}

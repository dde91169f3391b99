// SPDX-License-Identifier: GPL-2.0-or-later
// One volume: who owns it, how each node reaches it, and why a node goes a longer way.
import { look, mayChange } from "/api.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { bytes, span, stateFor, unreachableSince } from "/format.js";
import { confirm } from "/plan.js";
import { button, facts, link, meter, section, state, table } from "/widgets.js";
import { why } from "/why.js";

export const title = ({ name }) => `Volume ${name}`;

const WAYS = {
  direct: "reads and writes the LUN itself", "block-redirected": "goes through the owner: it does not reach the LUN itself",
  "fs-redirected": "goes through the owner's file system", paused: "its I/O waits", draining: "its I/O is being held back",
  reclaim: "tells the new owner what it has open", down: "has no access",
};

function mover(s, v) {
  const others = s.nodes.filter((n) => n.name !== v.owner && n.state === "up" && v.attached.includes(n.name));
  if (!mayChange() || v.state !== "active" || !others.length) return null;
  return h("div", { class: "actions" }, others.map((n) => button(`Owner to ${n.name}…`, () => confirm({
    title: `Make ${n.name} the owner of ${v.name}?`, verb: "volume-move", members: { name: v.name, to: n.name }, planned: true, gentle: true, does: "Move the ownership",
    words: "VMs go on meanwhile; only changes of files wait for a moment.",
  }))));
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
  if (v.attached.includes(n.name)) return h("span", { class: "state good" }, "has the volume");
  return h("span", { class: "state off" }, v.registered.includes(n.name) ? "registered, not attached" : "does not have it");
}

function detail(v, n) {
  const way = wayOf(v, n);
  if (!way) return h("span", { class: "quiet" }, states.silent[n.name] || states.error || "");
  return `${WAYS[way.state] || way.state}${way.reason ? `: ${way.reason}` : ""}${way.since_ms ? `, for ${span(way.since_ms)}` : ""}`;
}

export function view({ status: s, name, live, redraw }) {
  const v = s.volumes.find((x) => x.name === name);
  if (!v) return [h("h1", { tabindex: -1 }, `There is no volume ${name}`), h("p", null, h("a", { href: "#/" }, "Back to the overview"))];
  const disks = s.vms.filter((vm) => vm.disks.some((d) => d.volume === name));
  const key = JSON.stringify([name, v.state, v.term, v.attached, v.mute, v.local?.state]);
  if (key !== asked) statesAsk(redraw);
  asked = key;

  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `Volume ${name}`), state("volume", v), mover(s, v)),
    h("div", { class: "columns" },
      why("volume", v, redraw),
      section("The volume", "facts", facts([
        ["State", stateFor("volume", v)],
        ["Owner", link("node", v.owner)],
        ["Space", v.used === null ? "this node has not heard from the owner lately" : meter(`space on ${name}`, v.used, v.used + v.free, `${bytes(v.free)} free of ${bytes(v.used + v.free)}`)],
        ["LUN", h("code", null, v.lun), ` ${bytes(v.size)}`],
      ]))),
    section("Each node's way to it", "ways", h("div", { class: "tools" }, button("Ask the nodes again", () => statesAsk(redraw))), table("Each node's way to it", [
      ["Node", (n) => [link("node", n.name), n.name === v.owner ? h("span", { class: "tag" }, "owner") : null]],
      ["Way", (n) => reach(v, n)],
      ["What that means", (n) => detail(v, n), "why"],
    ], s.nodes, "No nodes.")),
    section("Virtual machines with disks on it", "vms", table("Virtual machines with disks on it", [
      ["VM", (vm) => link("vm", vm.name)], ["State", (vm) => state("vm", vm)],
      ["Disks", (vm) => vm.disks.filter((d) => d.volume === name).map((d) => h("div", null, h("code", null, d.path)))],
    ], disks, "None.")),
    section("Events", "events", eventList(eventsOf(live.events, "volume", name), "None that this page knows of.")),
  ];
}

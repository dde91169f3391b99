// SPDX-License-Identifier: GPL-2.0-or-later
// One node: what runs there, and taking it out of service without harm.
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { count, list, mib, stateFor } from "/format.js";
import { change, confirm } from "/plan.js";
import { button, facts, link, meter, moved, section, state, table } from "/widgets.js";
import { why } from "/why.js";

export const title = ({ name }) => `Node ${name}`;

const drains = new Map(); // how many VMs a node had when its drain began here

function actions(n) {
  const name = n.name;
  if (!mayChange()) return null;
  const away = ["paused", "draining"].includes(n.state) || n.pause || n.keep_out;

  return h("div", { class: "actions" },
    away ? button("Take into service", () => change(`Node ${name}`, "node-resume", { name }), { class: "primary" })
      : button("Drain…", async () => {
        drains.set(name, 0);
        await confirm({ title: `Drain node ${name}?`, verb: "node-pause", members: { name, drain: true }, planned: true, gentle: true, does: "Drain the node",
          words: "Its VMs move away, its volumes get other owners, and it takes no new ones until it is back in service." });
      }, { class: "primary" }),
    away ? null : button("Pause", () => change(`Node ${name}`, "node-pause", { name }), { title: "It takes no new VMs; those that it has stay" }),
    button("If it fails…", () => confirm({ title: `If node ${name} lost its power now`, verb: "node-fail", members: { name }, planned: true,
      words: "Only a forecast: this never cuts a node's power." })),
    button("Fence…", () => confirm({ title: `Fence node ${name}?`, verb: "node-fence", members: { name }, planned: true, does: "Fence the node",
      words: "It loses its access to all volumes at once, and its power if there is a fence device. Its VMs start again elsewhere, like after a power cut." }), { class: "danger quiet" }));
}

function drainProgress(n, vms) {
  if (n.state !== "draining" && !n.drain) {
    drains.delete(n.name);
    return null;
  }
  const left = vms.length, all = Math.max(drains.get(n.name) || 0, left);
  drains.set(n.name, all);
  return h("div", { class: "progress", role: "group", "aria-label": "Progress of the drain" },
    h("progress", { max: all || 1, value: all - left, "aria-label": `${all - left} of ${all} VMs have moved` }),
    h("p", null, left ? `${all - left} of ${count(all, "VM")} have left ${n.name}` : `${n.name} is empty`),
    moved(vms));
}

export function view({ status: s, name, live, redraw }) {
  const n = s.nodes.find((x) => x.name === name);
  if (!n) return [h("h1", { tabindex: -1 }, `There is no node ${name}`), h("p", null, h("a", { href: "#/" }, "Back to the overview"))];
  const vms = s.vms.filter((v) => v.node === name);

  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `Node ${name}`), state("node", n), actions(n)),
    drainProgress(n, vms),
    h("div", { class: "columns" },
      why("node", n, redraw),
      section("The node", "facts", facts([
        ["State", stateFor("node", n)],
        ["Memory of VMs", meter(`memory on ${name}`, n.used_mib, n.memory_mib, `${mib(n.used_mib)} of ${mib(n.memory_mib)}`)],
        ["Processors", `${n.cpus}${n.processor ? `, ${n.processor}` : ""}`],
        ["Links", n.links.map((l) => h("div", null, l.address, " ", h("span", { class: `state ${l.connected === false ? "bad" : l.connected ? "good" : "off"}` },
          l.connected === false ? "down" : l.connected ? "up" : n.self ? "this node" : "not known")))],
        ["Owns", s.volumes.some((v) => v.owner === name) ? s.volumes.filter((v) => v.owner === name).map((v) => h("div", null, link("volume", v.name))) : "no volume"],
        ["Can be powered off by", list(s.fence_devices.filter((d) => d.nodes.some((p) => p.node === name)).map((d) => d.name))],
        ["Losses", n.losses ? `${count(n.losses, "time")} lately` : null],
      ].filter(([, v]) => v !== null)))),
    section("Virtual machines here", "vms", table("Virtual machines here", [
      ["VM", (v) => link("vm", v.name)], ["State", (v) => state("vm", v)], ["Memory", (v) => mib(v.memory_mib), "number"], ["Why", (v) => v.reason, "why"],
    ], vms, "None runs here.")),
    section("Events", "events", eventList(eventsOf(live.events, "node", name), "None that this page knows of.")),
  ];
}

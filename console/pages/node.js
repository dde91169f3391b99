// SPDX-License-Identifier: GPL-2.0-or-later
// One node: what runs there, and taking it out of service without harm.
import { address } from "/address.js";
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { isFenced } from "/fencing.js";
import { count, list, mib, stateFor } from "/format.js";
import { changeButton, requestButton } from "/plan.js";
import { usage } from "/usage.js";
import { vmList } from "/vms.js";
import { facts, link, menu, meter, moved, section, state, tabs } from "/widgets.js";
import { why } from "/why.js";
import { consoleWords } from "/words.js";

export const title = ({ name }) => `Node ${name}`;

const drains = new Map(); // how many VMs a node had when its drain began here

function actions(s, n) {
  const name = n.name, subject = `Node ${name}`, members = { name };
  if (!mayChange()) return null;
  const away = ["paused", "draining"].includes(n.state) || n.pause || n.keep_out, notUp = n.state !== "up" && `the node is ${n.state}`;

  return h("div", { class: "actions" },
    away && changeButton("Resume", subject, "node-resume", members, { primary: true }),
    requestButton("Drain", { title: `Drain node ${name}?`, does: "Drain the node", verb: "node-pause", members: { name, drain: true }, planned: true, primary: !away,
      blocked: n.state === "paused" ? n.drain && "the node is drained" : notUp, words: "VMs and volume ownership move to other nodes. The node stays paused until you resume it." }),
    menu("More",
      changeButton("Pause", subject, "node-pause", members, { blocked: notUp }),
      changeButton("Resume with failback", subject, "node-resume", { name, failback: true }, { blocked: !away && "the node is not paused" }),
      requestButton("Simulate failure", { title: `If node ${name} lost its power now`, does: "", verb: "node-fail", members, planned: true, words: "Only a forecast: this never cuts a node's power." }),
      requestButton("Fence", { title: `Fence node ${name}?`, does: "Fence the node", verb: "node-fence", members, planned: true, danger: true,
        blocked: (s.disarmed && "the cluster is disarmed") || (!isFenced(s, n) && "the node has no working fence device"),
        words: "The node is powered off by its fence device. Its VMs restart on other nodes." }),
      requestButton("Remove", { title: `Remove node ${name} from the cluster?`, verb: "node-remove", members, planned: true, danger: true, blocked: n.corosync && "the node is up; drain the node and power it off first" })));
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

export function view({ status: s, name, tab, rest, live, redraw }) {
  const n = s.nodes.find((x) => x.name === name);
  if (!n) return [h("h1", { tabindex: -1 }, `Node ${name} does not exist`), h("p", null, h("a", { href: "#/" }, "Back to the overview"))];
  const vms = s.vms.filter((v) => v.node === name && v.state !== "stopped");

  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `Node ${name}`), state("node", n), actions(s, n)),
    drainProgress(n, vms),
    tabs(address("node", name), tab, [["", "Summary", summary], ["usage", "Usage", () => usage("node", name, rest[0])]], s, n, vms, live, redraw),
  ];
}

function summary(s, n, vms, live, redraw) {
  const name = n.name;

  return [
    h("div", { class: "columns" },
      why("node", n, redraw),
      section("Details", "facts", facts([
        ["State", stateFor("node", n)],
        ["VM memory", meter(`memory on ${name}`, n.used_mib, n.memory_mib, `${mib(n.used_mib)} of ${mib(n.memory_mib)}`)],
        ["Version", n.version || null],
        ["Host CPUs", `${n.cpus}${n.processor ? `, ${n.processor}` : ""}`],
        ["Links", n.links.map((l) => h("div", null, l.address, " ", h("span", { class: `state ${l.connected === false ? "bad" : l.connected ? "good" : "off"}` },
          l.connected === false ? "down" : l.connected ? "up" : n.self ? "this node" : "unknown")))],
        ["Owned volumes", s.volumes.some((v) => v.owner === name) ? s.volumes.filter((v) => v.owner === name).map((v) => h("div", null, link("volume", v.name))) : "none"],
        ["Fence devices", list(s.fence_devices.filter((d) => d.nodes.some((p) => p.node === name)).map((d) => d.name))],
        ["Fast failover", n.fast_failover?.mode],
        ["For a faster failover", consoleWords(n.fast_failover?.advice) || null],
        ["Suspicions", n.fast_failover?.suspicions ? `${n.fast_failover.suspicions}, ${n.fast_failover.mistakes} of them mistaken` : null],
        ["Recent failures", n.losses || null],
      ].filter(([, v]) => v !== null)))),
    section("Virtual machines", "vms", vmList(s, vms, "No VMs run on this node.")),
    section("Events", "events", eventList(eventsOf(live.events, "node", name), "No recent events.")),
  ];
}

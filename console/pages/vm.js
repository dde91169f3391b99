// SPDX-License-Identifier: GPL-2.0-or-later
// One virtual machine: start, stop, move, its serial console, and why it is as it is.
import { ask, mayChange } from "/api.js";
import { checkpoints } from "/checkpoints.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { age, bytes, list, mib, stateFor } from "/format.js";
import { guestFacts } from "/guest.js";
import { change, confirm } from "/plan.js";
import { screen } from "/screen.js";
import { terminal } from "/terminal.js";
import { button, facts, link, moved, section, state } from "/widgets.js";
import { why } from "/why.js";

export const title = ({ name }) => `VM ${name}`;

const LIVE = [["incoming", "the other node gets ready"], ["copying", "memory is copied while the VM runs"], ["committed", "it has switched over"], ["resuming", "it goes on there"]];
const QUICK = [["saving", "its memory is written to the volume"], ["saved", "the other node takes over"], ["restoring", "its memory is read"], ["resuming", "it goes on there"]];
const RUNGS = { throttled: "If the guest writes faster than the network, it is slowed down.", "longer-pause": "The pause at the end may be longer.", quick: "It is saved and restored instead." };

function migration(vm) {
  const m = vm.migration;
  if (!m) return null;
  if (m.phase === "disk")
    return h("section", { class: "progress", "aria-labelledby": "moving", "data-key": "moving" },
      h("h2", { id: "moving" }, "A disk of it moves"), moved([vm]), h("p", { class: "quiet" }, "Its guest goes on meanwhile."),
      mayChange() ? button("Cancel the move", () => change(`VM ${vm.name}`, "vm-cancel", { name: vm.name })) : null);
  const steps = m.quick ? QUICK : LIVE, at = steps.findIndex(([phase]) => phase === m.phase);

  return h("section", { class: "progress", "aria-labelledby": "moving", "data-key": "moving" },
    h("h2", { id: "moving" }, `Moves from ${m.source} to ${m.target}`),
    moved([vm]) || h("progress", at < 0 ? { "aria-label": m.phase } : { max: steps.length, value: at + 0.5, "aria-label": `step ${at + 1} of ${steps.length}` }),
    h("ol", { class: "steps" }, steps.map(([phase, words], i) => h("li", { class: i < at ? "done" : i === at ? "now" : null, "aria-current": i === at ? "step" : null }, words))),
    h("p", { class: "quiet" }, at < 0 ? `${m.phase}: it stays on ${m.source}. ` : age("vm", vm) && `For ${age("vm", vm)}. `, RUNGS[m.rung] || ""),
    mayChange() ? button("Cancel the move", () => change(`VM ${vm.name}`, "vm-cancel", { name: vm.name })) : null);
}

function actions(s, vm) {
  const name = vm.name, on = Boolean(vm.node), busy = Boolean(vm.migration);
  if (!mayChange()) return null;
  const others = s.nodes.filter((n) => n.state === "up" && n.name !== vm.node);

  return h("div", { class: "actions" },
    vm.run ? null : button("Start", () => change(`VM ${name}`, "vm-start", { name }), { class: "primary" }),
    on && !busy ? h("label", { class: "pick" }, "Move to ", h("select", { "aria-label": `Move VM ${name} to another node`, onchange: (e) => {
      const to = e.target.value;
      e.target.value = "";
      confirm({ title: `Move VM ${name}?`, verb: "vm-migrate", members: to === "*" ? { name } : { name, to }, planned: true, gentle: true, does: "Move it", words: "It goes on running meanwhile." });
    } }, h("option", { value: "" }, "a node…"), others.length ? h("option", { value: "*" }, "the best node") : null, others.map((n) => h("option", { value: n.name }, n.name)))) : null,
    vm.run ? button("Shut down…", () => confirm({ title: `Shut down VM ${name}?`, verb: "vm-stop", members: { name }, planned: true, does: "Shut it down",
      words: "Its power button is pressed: the guest ends its programs and stops. The cluster does not start it again by itself." })) : null,
    on ? button("Switch off…", () => confirm({ title: `Switch off VM ${name}?`, verb: "vm-stop", members: { name, force: true }, planned: true, does: "Switch it off",
      words: "It ends at once, as if its power was cut: what the guest has not written to its disks is lost." }), { class: "danger quiet" }) : null,
    button("Delete…", () => confirm({ title: `Delete VM ${name}?`, verb: "vm-delete", members: { name }, planned: true, does: "Delete it for good" }), { class: "danger quiet" }));
}

// Only while it is stopped: the machine of a guest that runs does not change.
function resize(vm) {
  // Of the configuration as the dialog shows it: a change that somebody else makes meanwhile is not overwritten.
  const digest = ask("config-export", {}).then((reply) => reply.config.digest, () => undefined);
  const number = (label, key) => h("p", { class: "field" }, h("label", { for: `size-${key}` }, label), h("input", { id: `size-${key}`, name: key, value: String(vm[key]), inputmode: "numeric", autocomplete: "off" }));
  const dialog = h("dialog", { "aria-labelledby": "size-title" }, h("h2", { id: "size-title" }, `Size of VM ${vm.name}`),
    h("form", { method: "dialog", onsubmit: async (e) => {
      const members = { name: vm.name, memory_mib: Number(e.target.elements.memory_mib.value), cpus: Number(e.target.elements.cpus.value), digest: await digest };
      confirm({ title: `Change VM ${vm.name}?`, verb: "vm-set", members, planned: true, gentle: true, does: "Change it" });
    } }, number("Memory in MiB", "memory_mib"), number("Processors", "cpus"),
    h("div", { class: "actions" }, button("Cancel", () => dialog.close()), h("button", { type: "submit", class: "primary" }, "Next"))));

  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

function policyWords(p) {
  return [`priority ${p.priority}`, p.preferred.length ? `preferably on ${list(p.preferred)}` : "", p.possible.length ? `only on ${list(p.possible)}` : "",
    p.anti_affinity ? `apart from others of ${p.anti_affinity}` : "", p.failback !== "never" ? `failback ${p.failback}` : ""].filter(Boolean).join(", ");
}

export function view({ status: s, name, live, redraw }) {
  const vm = s.vms.find((x) => x.name === name);
  if (!vm) return [h("h1", { tabindex: -1 }, `There is no VM ${name}`), h("p", null, h("a", { href: "#/" }, "Back to the overview"))];

  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `VM ${name}`), state("vm", vm), actions(s, vm)),
    migration(vm),
    h("div", { class: "columns" },
      why("vm", vm, redraw),
      section("The machine", "facts", facts([
        ["Node", link("node", vm.node), vm.home && vm.home !== vm.node ? `, home is ${vm.home}` : ""],
        ["State", stateFor("vm", vm)],
        ["Size", `${mib(vm.memory_mib)}, ${vm.cpus} ${vm.cpus === 1 ? "processor" : "processors"} `, mayChange() && vm.state === "stopped" ? button("Change…", () => resize(vm), { class: "quiet" }) : null],
        ["Disks", vm.disks.length ? vm.disks.map((d) => h("div", null, link("volume", d.volume), " ", h("code", null, d.path), d.size ? ` ${bytes(d.size)}` : "", d.cdrom ? ", CD" : d.readonly ? ", read-only" : d.nvram ? ", UEFI's variables" : "", d.iops ? `, at most ${d.iops} requests/s` : "", d.mbps ? `, at most ${d.mbps} MB/s` : "")) : "none"],
        ["Networks", vm.nets.length ? vm.nets.map((n) => h("div", null, n.switch, " ", h("code", null, n.mac))) : "none"],
        ...guestFacts(vm, redraw),
        ["Kernel", h("code", null, `${vm.kernel} ${vm.append}`)],
        ["Processor", `${vm.processor || "not running"}${vm.policy.cpu ? `, by ${vm.policy.cpu}` : ""}`],
        ["Policy", policyWords(vm.policy)],
      ]))),
    checkpoints(vm),
    mayChange() ? [screen(vm), terminal(vm)] : null,
    section("Events", "events", eventList(eventsOf(live.events, "vm", name), "None that this page knows of.")),
  ];
}

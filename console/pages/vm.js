// SPDX-License-Identifier: GPL-2.0-or-later
// One virtual machine: start, stop, move, its serial console, and why it is as it is.
import { address } from "/address.js";
import { mayOperate, me } from "/api.js";
import { checkpoints } from "/checkpoints.js";
import { cpuFacts } from "/cpu.js";
import { devices } from "/devices.js";
import { h } from "/dom.js";
import { eventList, eventsOf } from "/events.js";
import { age, bytes, clock, list, mib, stateFor } from "/format.js";
import { guestFacts } from "/guest.js";
import { change } from "/plan.js";
import { protectionFacts } from "/protection.js";
import { errorText, query } from "/query.js";
import { vmReplica } from "/replicas.js";
import { screen } from "/screen.js";
import { pendingBanner, settings } from "/settings.js";
import { taskList } from "/tasks.js";
import { terminal } from "/terminal.js";
import { usage } from "/usage.js";
import { vmActions } from "/vm-actions.js";
import { vmBackups } from "/vm-backups.js";
import { button, facts, link, moved, section, state, tabs } from "/widgets.js";
import { why } from "/why.js";
import { consoleWords } from "/words.js";

export const title = ({ name }) => `VM ${name}`;

const LIVE = [["incoming", "preparing the destination"], ["copying", "copying memory"], ["committed", "switching over"], ["resuming", "resuming"]];
const QUICK = [["saving", "saving memory"], ["saved", "switching over"], ["restoring", "restoring memory"], ["resuming", "resuming"]];
const RUNGS = { throttled: "The guest is throttled if memory changes faster than it can be copied.", "longer-pause": "The downtime may be longer.", quick: "The VM is saved and restored instead." };

function migration(vm) {
  const m = vm.migration;
  if (!m) return null;
  if (m.phase === "disk")
    return h("section", { class: "progress", "aria-labelledby": "moving", "data-key": "moving" },
      h("h2", { id: "moving" }, "Moving a disk"), moved([vm]), h("p", { class: "quiet" }, "The guest keeps running."),
      mayOperate() ? button("Cancel migration", () => change(`VM ${vm.name}`, "vm-cancel", { name: vm.name })) : null);
  if (m.takeover)
    return h("section", { class: "progress", "aria-labelledby": "moving", "data-key": "moving" },
      h("h2", { id: "moving" }, `Failing over from ${m.source} to the standby on ${m.target}`), h("progress", { "aria-label": m.phase }),
      h("p", { class: "quiet" }, "The guest continues without a reboot when the failed node can no longer write."));
  const steps = m.quick ? QUICK : LIVE, at = steps.findIndex(([phase]) => phase === m.phase);

  return h("section", { class: "progress", "aria-labelledby": "moving", "data-key": "moving" },
    h("h2", { id: "moving" }, `Migrating from ${m.source} to ${m.target}`),
    moved([vm]) || h("progress", at < 0 ? { "aria-label": m.phase } : { max: steps.length, value: at + 0.5, "aria-label": `step ${at + 1} of ${steps.length}` }),
    h("ol", { class: "steps" }, steps.map(([phase, words], i) => h("li", { class: i < at ? "done" : i === at ? "now" : null, "aria-current": i === at ? "step" : null }, words))),
    h("p", { class: "quiet" }, at < 0 ? `${m.phase}: the VM stays on ${m.source}. ` : age("vm", vm) && `For ${age("vm", vm)}. `, RUNGS[m.rung] || ""),
    mayOperate() ? button("Cancel migration", () => change(`VM ${vm.name}`, "vm-cancel", { name: vm.name })) : null);
}

function policyWords(p) {
  return [`priority ${p.priority}`, p.preferred.length ? `preferably on ${list(p.preferred)}` : "", p.possible.length ? `only on ${list(p.possible)}` : "",
    p.anti_affinity ? `anti-affinity group ${p.anti_affinity}` : "", p.failback !== "never" ? `failback ${p.failback}` : ""].filter(Boolean).join(", ");
}

// The status stream has a brief row for each VM. The full record is read again when something happens to the VM.
export function view(page) {
  const { status: s, name, live } = page, row = s.vms.find((x) => x.name === name);
  if (!row) return [h("h1", { tabindex: -1 }, `VM ${name} does not exist`), h("p", null, h("a", { href: "#/vms" }, "All VMs"))];
  const { tolerance, migration: moving, ...steady } = row; // new figures must not cause a request, which would keep the session alive
  const tasks = s.jobs.filter((job) => job.name === name).map((job) => (moving ? job.id : job)); // only the record has a merge's figures
  const version = JSON.stringify([steady, moving?.phase, eventsOf(live.events, "vm", name)[0]?.id, tasks]);
  const { reply, error, previous } = query("vm-show", { name }, version);
  // A failed refresh must not close the VM's console.
  return [error && h("div", { "data-key": "error" }, errorText(error)),
    (reply || previous) ? details(page, { ...(reply || previous).vm, tolerance, migration: moving })
      : h("div", { class: "title" }, h("h1", { tabindex: -1 }, `VM ${name}`), !error && h("p", { class: "quiet" }, "Loading…"))];
}

const history = (s, vm, live) => [section("Tasks", "tasks", taskList(s, vm.name)), section("Events", "events", eventList(eventsOf(live.events, "vm", vm.name, Infinity), "No recent events."))];

function details({ status: s, name, tab, rest, live, redraw }, vm) {
  return [
    h("div", { class: "title" }, h("h1", { tabindex: -1 }, `VM ${name}`), state("vm", vm), vmActions(s, vm)),
    migration(vm),
    pendingBanner(vm),
    tabs(address("vm", name), tab, [
      ["", "Summary", summary], mayOperate() && ["console", "Display", () => [screen(vm), terminal(vm)]], ["devices", "Hardware", devices], ["settings", "Settings", settings],
      ["checkpoints", "Checkpoints", checkpoints], !me.limited && ["backups", "Backups", vmBackups], !me.limited && ["replica", "Replica", vmReplica],
      ["usage", "Usage", () => usage("vm", name, rest[0])], ["history", "History", history],
    ], s, vm, live, redraw),
  ];
}

function summary(s, vm, live, redraw) {
  return [
    h("div", { class: "columns" },
      why("vm", vm, redraw),
      section("Details", "facts", facts([
        ["Node", link("node", vm.node), vm.home && vm.home !== vm.node ? `, home is ${vm.home}` : ""],
        ["State", stateFor("vm", vm)],
        vm.tolerance && ["Fault tolerance", vm.tolerance.held ? h("div", { class: "warn" }, `The guest is silent, ${vm.tolerance.held}`) : "",
          h("div", null, `Since ${clock(vm.tolerance.since_ts_ms)} ${vm.tolerance.reason}`),
          vm.tolerance.cost || (vm.tolerance.protected ? "No current figures from the VM's node" : "")],
        !vm.tolerance && vm.tolerance_warning && ["Fault tolerance", h("div", { class: "warn" }, `Warning: ${vm.tolerance_warning}`)],
        vm.os_warning && ["Guest OS", h("div", { class: "warn" }, `Warning: ${consoleWords(vm.os_warning)}`)],
        vm.policy.display_name && ["Display name", vm.policy.display_name],
        vm.policy.description && ["Description", vm.policy.description],
        ["Size", `${mib(vm.memory_mib)}, ${vm.cpus} ${vm.cpus === 1 ? "vCPU" : "vCPUs"}`],
        ["Disks", vm.disks.length ? vm.disks.map((d) => h("div", null, link("volume", d.volume), " ", h("code", null, d.path), d.size ? ` ${bytes(d.size)}` : "", d.cdrom ? ", CD" : d.readonly ? ", read-only" : d.nvram ? ", UEFI variables" : "", d.iops ? `, at most ${d.iops} IOPS` : "", d.mbps ? `, at most ${d.mbps} MB/s` : "")) : "none"],
        ["NICs", vm.nets.length ? vm.nets.map((n) => h("div", null, n.switch, " ", h("code", null, n.mac))) : "none"],
        ...protectionFacts(s, vm),
        ...guestFacts(vm, redraw),
        vm.firmware ? ["Firmware", vm.firmware.toUpperCase()] : ["Kernel", h("code", null, `${vm.kernel} ${vm.append}`)],
        ["CPU model", `${vm.processor || "not running"}${vm.policy.cpu ? `, configured: ${vm.policy.cpu}` : ""}`],
        ...cpuFacts(vm),
        ["Policy", policyWords(vm.policy)],
      ]))),
    section("Events", "events", eventList(eventsOf(live.events, "vm", vm.name, 5), "No recent events.")),
  ];
}

// SPDX-License-Identifier: GPL-2.0-or-later
// The actions at the top of a VM's page: power, migration, clone, rename, export and deletion.
import { go } from "/address.js";
import { mayChange, mayOperate } from "/api.js";
import { LISTS, nameField, namesOf, volumeField } from "/choices.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { changeButton, complete, requestButton } from "/plan.js";
import { POWER, unlessRunning, unlessStopped } from "/power.js";
import { action, menu } from "/widgets.js";

// A button whose form becomes one request about the VM. See requestDialog().
export const vmButton = (vm, label, { members = (values) => values, ...more }) => requestButton(label, {
  title: `${label}: VM ${vm.name}`, subject: `VM ${vm.name}`, members: (values) => ({ name: vm.name, ...members(values) }), ...more });

export const homeVolume = (vm) => vm.disks.find((d) => !d.cdrom)?.volume;
export const DESTINATION = { key: "to", label: "Destination", control: "directory", volumes: true, required: true };

function powerButton(vm, { label, verb, members, warning, planned, primary, blocked }) {
  const options = { primary, blocked: blocked(vm) };
  return warning ? vmButton(vm, label, { title: `${label} VM ${vm.name}?`, verb, members: () => members, planned, danger: true, [planned ? "words" : "effects"]: warning, ...options })
    : changeButton(label, `VM ${vm.name}`, verb, { name: vm.name, ...members }, options);
}

// The nodes for a migration. A VM's own node is left out.
export function destinationField(s, from, empty) {
  const list = () => ({ rows: LISTS.node().rows.filter(([name]) => name !== from).map(([name, text]) => [name, text, s.nodes.find((n) => n.name === name)?.state !== "up" && "not available"]) });
  return () => ({ key: "to", label: "Destination node", control: "node", list: list(), optional: true, empty });
}

const migrateButton = (s, vm) => vmButton(vm, "Migrate", { title: `Migrate VM ${vm.name}`, verb: "vm-migrate", planned: true, words: "The VM keeps running during a live migration.",
  fields: [destinationField(s, vm.node, "The best node")],
  blocked: (vm.migration && "the VM is being migrated") || unlessRunning(vm) || (!s.nodes.some((n) => n.state === "up" && n.name !== vm.node) && "no other node is up") });

function cloneBlocked(s, vm) {
  const writable = vm.disks.filter((d) => !d.readonly && !d.cdrom), passedThrough = (d) => s.volumes.find((v) => v.name === d.volume)?.pass_through;
  const always = (!["running", "stopped", "failed"].includes(vm.state) && `the VM is ${vm.state}`) || (vm.saved && "the VM is saved; start it first")
    || (vm.disks.some((d) => d.shared || passedThrough(d)) && "the VM has a shared disk or a pass-through LUN") || (vm.layers?.busy && "the VM's disks are being changed");
  if (always || vm.state !== "running") return always;
  return (s.level < 11 && "cloning a running VM needs functional level 11") || (vm.paused_by_operator && "the VM is paused; resume it first")
    || ((!writable.length || writable.some((d) => !d.volume || /\.a?vhd$/i.test(d.path))) && "the running VM's disks take no checkpoint; shut the VM down first");
}

const cloneButton = (s, vm) => vmButton(vm, "Clone", { verb: "vm-clone", blocked: cloneBlocked(s, vm),
  words: vm.state === "running" && "The VM keeps running. The clone gets its disks as they are now, and stays stopped.",
  fields: [nameField(`${vm.name}-clone`, namesOf(s.vms), { key: "to", label: "Name of the clone" }), volumeField({ value: homeVolume(vm) })] });

const renameButton = (s, vm) => action("Rename…", () => formDialog({ title: `Rename VM ${vm.name}`, does: "Rename",
  fields: [{ key: "to", label: "New name", type: "name", required: true, value: vm.name, taken: namesOf(s.vms).filter((name) => name !== vm.name) }],
  async submit({ to }) {
    if (to === vm.name) return;
    await complete("vm-rename", { name: vm.name, to });
    go("vm", to);
  } }), { blocked: unlessStopped(vm) });

const exportButton = (vm) => vmButton(vm, "Export", { verb: "vm-export", blocked: unlessStopped(vm), words: "Writes an OVF file and the disks, for another cluster or hypervisor.",
  fields: [{ ...DESTINATION, below: "exports" },
    vm.saved && { key: "with_memory", label: "Include the saved memory", type: "boolean", help: "The guest continues after its import. The memory holds its keys and passwords" }] });

const deleteButton = (vm) => vmButton(vm, "Delete", { title: `Delete VM ${vm.name}?`, verb: "vm-delete", planned: true, danger: true, blocked: vm.run && unlessStopped(vm),
  fields: [{ key: "keep_disks", label: "Keep the disk files", type: "boolean" }], members: (values) => ({ uuid: vm.uuid, ...values }), after: () => go("vms") });

const timedStopButton = (vm) => vmButton(vm, "Stop with timeout", { verb: "vm-stop", danger: true, blocked: unlessRunning(vm), members: (values) => ({ ...values, force: true }),
  effects: "The guest is asked to shut down, and is powered off after the timeout.", fields: [{ key: "timeout_s", label: "Timeout", type: "integer", unit: "s", value: 120, required: true }] });

export function vmActions(s, vm) {
  const [start, resume, ...others] = POWER;
  return mayOperate() && h("div", { class: "actions" },
    powerButton(vm, vm.paused_by_operator ? resume : start), migrateButton(s, vm),
    menu("Power", others.map((power) => powerButton(vm, power)), timedStopButton(vm)),
    mayChange() && menu("More", cloneButton(s, vm), renameButton(s, vm), exportButton(vm), deleteButton(vm)));
}

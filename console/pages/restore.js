// SPDX-License-Identifier: GPL-2.0-or-later
// The dialog that restores a VM from a backup. Submitted unchanged, it never touches an existing VM.
import { ALLOW, withAllow } from "/allow.js";
import { ask } from "/api.js";
import { nameField, namesOf, volumeField } from "/choices.js";
import { live } from "/live.js";
import { requestDialog } from "/plan.js";
import { unlessStopped } from "/power.js";
import { pointField } from "/protection.js";
import { homeVolume } from "/vm-actions.js";

// vm: the VM that has the backup's UUID, if it still exists.
function modes(name, vm) {
  const copy = ["copy", "As a copy", false, "A new VM with another name, UUID and MAC addresses"];
  if (!vm) {
    return [["own", `As VM ${name}`, live.status.vms.some((other) => other.name === name) && "another VM has that name now", "With its original UUID and MAC addresses"], copy];
  }
  const blocked = unlessStopped(vm) || (vm.checkpoints.length > 0 && "the VM has checkpoints; delete them first") || (vm.disks.some((d) => d.shared) && "the VM has a shared disk; detach it first");
  return [copy, ["replace", "Replace the VM", blocked, "The VM returns to the state of the backup"], ["file", "One disk, as a file", false, "To attach to a VM afterwards"]];
}

const writable = (vm) => vm.disks.filter((d) => !d.cdrom && !d.nvram);

function diskField(vm, mode) {
  const choices = vm.disks.map((d, i) => [String(i + 1), `${d.volume}/${d.path}`]).filter((_, i) => writable(vm).includes(vm.disks[i]));
  return { key: "only_disk", label: "Disk", type: "choice", choices, ...(mode === "replace" ? { optional: true, empty: "All disks" } : { required: true }) };
}

function effectsOf(name, vm, { mode, as, instant, only_disk: only, volume }) {
  if (mode === "file") return `Writes the disk to a new file on ${volume}. VM ${name} is not changed.`;
  if (mode !== "replace") return [`Creates VM ${as || name} on ${volume}.`, instant ? "Starts the VM at once, with its NICs connected." : "The new VM stays stopped.", vm && `VM ${vm.name} is not changed.`];
  const replaced = (only ? [vm.disks[only - 1]] : writable(vm)).map((d) => `${d.volume}/${d.path}`).join(", ");
  return [`Everything that VM ${vm.name} has written since the backup is lost.`, instant ? `Detaches ${replaced}, and keeps the files.` : `Deletes ${replaced} once the backup has been read and verified.`];
}

// series: { vm, uuid }. points: oldest first. `point` preselects one.
export async function restoreDialog(target, { vm: name, uuid }, points, point) {
  const row = live.status.vms.find((other) => other.uuid === uuid), vm = row && (await ask("vm-show", { name: row.name })).vm;

  requestDialog({ title: `Restore ${name}`, subject: "Restore", verb: "vm-restore", does: ({ mode }) => (mode === "replace" ? "Replace the VM" : "Restore"), danger: ({ mode }) => mode === "replace",
    fields: [pointField(points, point && { value: point }), { key: "mode", label: "Restore", control: "radio", choices: modes(name, vm) },
      ({ mode }) => [mode === "copy" && nameField(`${name}-restored`, namesOf(live.status.vms), { key: "as", label: "Name of the copy" }),
        (mode === "file" || (mode === "replace" && writable(vm).length > 1)) && diskField(vm, mode), volumeField({ value: vm && homeVolume(vm) })],
      ({ mode, only_disk: only }) => !only && [
        { key: "instant", label: "Start the VM at once, and copy its disks while it runs", type: "boolean",
          help: mode === "copy" && row?.run && "The original runs. Put the copy on another network, or both will use the same IP address" },
        ({ instant }) => ({ key: "map", label: "Networks", control: "network-map", unmapped: "As in the backup", optional: true, advanced: !(instant && mode === "copy") }), ALLOW],
      { key: "salvage", label: "Continue past damage", type: "boolean", advanced: true, help: "Damaged ranges become zeros, and are listed in damage.txt beside the disks" }],
    effects: (values) => effectsOf(name, vm, values),
    members: ({ mode, only_disk: only, ...values }) => ({ name: vm?.name ?? name, target, uuid, ...withAllow(values), only_disk: only && Number(only), replace: mode === "replace" || undefined }) });
}

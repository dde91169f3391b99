// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's checkpoints, each listed under its parent.
import { mayOperate } from "/api.js";
import { nameField, namesOf } from "/choices.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { live } from "/live.js";
import { changeButton } from "/plan.js";
import { unlessStopped } from "/power.js";
import { vmButton } from "/vm-actions.js";
import { section } from "/widgets.js";

const children = (vm, on) => vm.checkpoints.filter((c) => c.on === on);
const description = (value) => live.status.level >= 11 && { key: "description", label: "Description", type: "prose", value };

function one(vm, c, below) {
  const members = (values) => ({ uuid: vm.uuid, checkpoint: c.name, ...values });

  return h("li", { "data-key": `checkpoint-${c.name}` },
    h("div", { class: "checkpoint" },
      h("div", null, h("strong", null, c.name), " ", h("span", { class: "quiet" }, clock(c.ts_ms)), c.memory && h("span", { class: "tag" }, "with memory"),
        c.name === vm.checkpoint && h("span", { class: "tag" }, "current parent"), c.description && h("p", { class: "prose" }, c.description)),
      mayOperate() && h("div", { class: "actions" },
        vmButton(vm, "Apply", { name: `Apply… ${c.name}`, title: `Apply checkpoint ${c.name}?`, verb: "vm-checkpoint-apply", members, planned: true, danger: true, blocked: unlessStopped(vm), words: "Changes that are in no checkpoint are lost.",
          fields: [c.settings && { key: "with_settings", label: "Also restore the vCPUs, memory size and NICs", type: "boolean" }] }),
        description() && vmButton(vm, "Edit", { name: `Edit… ${c.name}`, title: `Edit checkpoint ${c.name}`, does: "Save", verb: "vm-checkpoint-set", fields: [description(c.description)], members }),
        vmButton(vm, "Delete", { name: `Delete… ${c.name}`, title: `Delete checkpoint ${c.name}?`, verb: "vm-checkpoint-delete", members, planned: true, danger: true,
          words: "The VM keeps its current data, but can no longer return to this checkpoint." }))),
    below);
}

// Only a branch indents, so that a chain of 64 checkpoints fits the page.
function items(vm, on) {
  const list = children(vm, on);
  if (list.length === 1 && children(vm, list[0].name).length === 1) return [one(vm, list[0]), ...items(vm, list[0].name)];
  return list.map((c) => one(vm, c, tree(vm, c.name)));
}

const tree = (vm, on) => children(vm, on).length > 0 && h("ul", { class: "before" }, items(vm, on));

function merge(vm) {
  const { state, text, mbps, total, left } = vm.merge, halted = ["cancelled", "failed"].includes(state);
  const fields = [{ key: "mbps", label: "Rate limit", type: "integer", unit: "MB/s", value: mbps || undefined, optional: true, help: "0: no limit" }];

  return h("div", { class: "progress", role: "group", "aria-label": "Merge", "data-key": "merge" },
    total > 0 && h("progress", { max: total, value: total - left, "aria-label": "Merged data" }),
    h("p", null, `Merge of a deleted checkpoint: ${text}.`),
    mayOperate() && state !== "cancelling" && h("div", { class: "actions" },
      vmButton(vm, halted ? "Resume merge" : "Limit merge", { verb: "vm-checkpoint-merge", fields }),
      !halted && !vm.migration && changeButton("Cancel merge", `VM ${vm.name}`, "vm-cancel", { name: vm.name })));
}

export function checkpoints(s, vm) {
  const today = new Date().toLocaleDateString("sv"); // as 2031-05-17
  const fields = [nameField(today, namesOf(vm.checkpoints), { key: "checkpoint", help: "Letters, digits, dots, underscores and hyphens" }), description(),
    vm.state === "running" && { key: "with_memory", label: "Include memory", type: "boolean", help: "Applying the checkpoint then resumes the guest instead of booting it" }];
  const blocked = (vm.disks.some((d) => d.shared) && "the VM has a shared disk") || (!vm.disks.some((d) => !d.cdrom && !d.readonly) && "the VM has no writable disk")
    || (vm.saved && "the VM is saved; start it first") || (!["running", "stopped"].includes(vm.state) && `the VM is ${vm.state}`);

  return section("Checkpoints", "checkpoints", mayOperate() && h("div", { class: "actions" }, vmButton(vm, "Create checkpoint", { verb: "vm-checkpoint-create", fields, blocked,
    members: (values) => ({ ...values, description: values.description || undefined }) })),
  vm.merge && merge(vm), tree(vm, "") || h("p", { class: "empty" }, "The VM has no checkpoints."));
}

// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's checkpoints, each listed under its parent.
import { mayOperate } from "/api.js";
import { vmForm } from "/devices.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { change, confirm } from "/plan.js";
import { button, section } from "/widgets.js";

const children = (vm, on) => vm.checkpoints.filter((c) => c.on === on);

function one(vm, c, below) {
  const members = { name: vm.name, uuid: vm.uuid, checkpoint: c.name };

  return h("li", { "data-key": `checkpoint-${c.name}` },
    h("div", { class: "actions" }, h("strong", null, c.name), clock(c.ts_ms), c.memory && h("span", { class: "tag" }, "with memory"), c.name === vm.checkpoint && h("span", { class: "tag" }, "current parent"),
      mayOperate() && [
        button("Apply…", () => confirm({ title: `Apply checkpoint ${c.name}?`, verb: "vm-checkpoint-apply", members, planned: true, does: "Apply", words: "Changes that are in no checkpoint are lost." })),
        c.settings && button("Apply with settings…", () => confirm({ title: `Apply checkpoint ${c.name}?`, verb: "vm-checkpoint-apply", members: { ...members, with_settings: true }, planned: true, does: "Apply",
          words: "Changes that are in no checkpoint are lost. The vCPUs, memory size and NICs are restored too." })),
        button("Delete…", () => confirm({ title: `Delete checkpoint ${c.name}?`, verb: "vm-checkpoint-delete", members, planned: true, gentle: true, does: "Delete" }))]),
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
      vmForm(vm, halted ? "Resume merge" : "Limit merge", { verb: "vm-checkpoint-merge", fields }),
      !halted && !vm.migration && button("Cancel merge", () => change(`VM ${vm.name}`, "vm-cancel", { name: vm.name }))));
}

export function checkpoints(s, vm) {
  const fields = [{ key: "checkpoint", label: "Name", optional: true, help: "Leave empty for a generated name" }];
  if (vm.state === "running") fields.push({ key: "with_memory", label: "Include memory", type: "boolean" });

  return section("Checkpoints", "checkpoints", mayOperate() && h("div", { class: "actions" }, vmForm(vm, "Create checkpoint", { verb: "vm-checkpoint-create", fields })),
    vm.merge && merge(vm), tree(vm, "") || h("p", { class: "empty" }, "The VM has no checkpoints."));
}

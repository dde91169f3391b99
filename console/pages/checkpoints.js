// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's checkpoints, each listed under its parent.
import { mayOperate } from "/api.js";
import { vmForm } from "/devices.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { confirm } from "/plan.js";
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

export function checkpoints(s, vm) {
  const fields = [{ key: "checkpoint", label: "Name", optional: true, help: "Leave empty for a generated name" }];
  if (vm.state === "running") fields.push({ key: "with_memory", label: "Include memory", type: "boolean" });

  return section("Checkpoints", "checkpoints", mayOperate() && h("div", { class: "actions" }, vmForm(vm, "Create checkpoint", { verb: "vm-checkpoint-create", fields })),
    tree(vm, "") || h("p", { class: "empty" }, "The VM has no checkpoints."));
}

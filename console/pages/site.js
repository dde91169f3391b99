// SPDX-License-Identifier: GPL-2.0-or-later
// Cluster shutdown and start, with the steps and the marker of clusterd/ctl/bulk/site.c.
// Progress is kept in the cluster, so the console and clusterctl can each continue what the other began.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { count } from "/format.js";
import { complete, effects, finished } from "/plan.js";
import { redraw } from "/query.js";
import { button, notice } from "/widgets.js";

const MARKER = "cluster-shutdown", LEVEL = 9;
const START_ORDER = ["high", "medium", "low", "none"];
const PARALLEL = 16;
let progress = "";

addEventListener("beforeunload", (e) => progress && e.preventDefault());

const marked = (vm) => (vm.policy.tags || []).includes(MARKER);
export const isShutDown = (s) => [MARKER, "power-failure"].includes(s.disarmed?.by);

async function vmsWhere(test) {
  const vms = [];
  for (let from = 0; from !== null;) {
    const page = await ask("vm-list", { from });
    for (const { name } of page.vms.filter(test)) vms.push((await ask("vm-show", { name })).vm);
    from = page.next;
  }
  return vms;
}

const mark = (vm, on) => complete("vm-set", { name: vm.name, policy: { tags: [...(vm.policy.tags || []).filter((tag) => tag !== MARKER), ...(on ? [MARKER] : [])] } });

// Finishes each priority class before the next. Tasks run side by side, but only one is polled at a time.
async function inOrder(order, vms, verb, members, after = () => {}) {
  const failures = [], failed = (vm) => (e) => failures.push(`${vm.name}: ${e.message}`);
  const conclude = ({ vm, reply }) => finished(reply).then(() => after(vm)).catch(failed(vm));
  for (const priority of order) {
    const queue = vms.filter((vm) => vm.policy.priority === priority);
    while (queue.length) {
      const begun = [];
      for (const vm of queue.splice(0, PARALLEL)) await ask(verb, { name: vm.name, ...members }).then((reply) => begun.push({ vm, reply }), failed(vm));
      for (const task of begun) await conclude(task);
    }
  }
  if (failures.length) throw new Error(failures.join("; "));
}

async function shutDown() {
  const vms = await vmsWhere((vm) => vm.run || vm.state !== "stopped");
  for (const vm of vms) {
    if (vm.policy.managed_by === "pacemaker") throw new Error(`VM ${vm.name} is managed by Pacemaker; stop the VM there first`);
    if (vm.state === "creating") throw new Error(`VM ${vm.name} is still being created`);
  }
  for (const vm of vms) if (vm.run && vm.state !== "failed" && !marked(vm)) await mark(vm, true);
  await inOrder([...START_ORDER].reverse(), vms, "vm-stop");
  const s = await ask("summary");
  if (!s.disarmed) await complete("cluster-disarm", { who: MARKER });
  for (const n of s.nodes) if (!(n.state === "paused" && n.drain)) await complete("node-pause", { name: n.name, shutdown: true });
  infoDialog(`Cluster ${s.cluster} is shut down`, h("p", null, "Power off the nodes, then the storage. After power-on, choose Cluster > Start cluster."));
}

async function start() {
  const s = await ask("summary"), absent = s.nodes.find((n) => ["isolated", "silent", "lost", "joining"].includes(n.state));
  if (!s.quorate || s.state !== "open") throw new Error("No quorum; power on more nodes");
  if (s.members_stale) throw new Error("The cluster membership is changing");
  if (absent) throw new Error(`Node ${absent.name} is ${absent.state}; clusterctl cluster start --force starts without that node`);
  for (const n of s.nodes) if (s.disarmed && n.shutdown && n.corosync) await complete("node-resume", { name: n.name });
  if (isShutDown(s)) await complete("cluster-arm");
  await inOrder(START_ORDER, await vmsWhere(marked), "vm-start", { force: true }, (vm) => mark(vm, false));
  notice(`Cluster ${s.cluster} started`);
}

async function run(text, steps) {
  progress = text;
  redraw();
  await steps().catch((e) => infoDialog(`${text} failed`, h("p", { class: "error" }, e.message), h("p", null, "Correct the cause and repeat the action to continue.")));
  progress = "";
  redraw();
}

const siteButton = (does, text, steps, options) => button(`${does}…`, () => formDialog({ title: `${does}?`, does, ...options, submit: () => { run(text, steps); } }));

export function siteActions(s) {
  if (progress) return h("span", { role: "status" }, `${progress} is in progress. Keep this tab open.`);
  return s.level >= LEVEL && [
    (isShutDown(s) || (s.disarmed && s.nodes.some((n) => n.shutdown)) || s.vms.some(marked)) && siteButton("Start cluster", "Cluster start", start,
      { words: "The nodes resume, and the VMs that ran before the shutdown start, highest priority first." }),
    siteButton("Shut down cluster", "Cluster shutdown", shutDown,
      { danger: true, words: "All VMs shut down, lowest priority first. Failover and fencing are suspended, so that you can power off the nodes.",
        content: effects(`Shuts down ${count(s.vms.filter((vm) => vm.run).length, "VM")}.`, `Pauses ${count(s.nodes.length, "node")}.`) })];
}

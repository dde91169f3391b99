// SPDX-License-Identifier: GPL-2.0-or-later
// The import wizard's choices. The tab's session storage keeps them across a reload; they include no password.
import { ask, me } from "/api.js";
import { redraw, refresh } from "/query.js";

const KEY = "import-wizard-2"; // numbered by the shape of the draft
export const STEP = { source: 0, vms: 1, options: 2, plan: 3, copy: 4 };

// vms: the chosen rows of import-list, each with its latest `result`. options: members of import-run.
const fresh = () => ({ user: me.user, step: STEP.source, source: "", draft: {}, vms: [], options: {} });
let current = null;

// Not stored: whether a request is under way, and its refusal.
export const activity = { busy: false, error: "" };

export function wizard() {
  try {
    current = current || JSON.parse(sessionStorage.getItem(KEY));
  } catch { /* the browser offers no storage */ }
  if (current?.user !== me.user) current = fresh();
  return current;
}

export function update(changes = {}) {
  Object.assign(wizard(), changes);
  activity.error = "";
  try {
    sessionStorage.setItem(KEY, JSON.stringify(current));
  } catch { /* the choices then last until a reload */ }
  redraw();
}

export const restart = (changes = {}) => update({ ...fresh(), ...changes });

export async function attempt(action) {
  Object.assign(activity, { busy: true, error: "" });
  redraw();
  let error = "";
  try {
    await action();
  } catch (e) {
    error = e.message;
  }
  Object.assign(activity, { busy: false, error });
  redraw();
}

export const isRemote = () => !wizard().source.includes("/");
export const members = (vms, more) => ({ ...wizard().options, source: wizard().source, vms: vms.map((vm) => `${vm.source}=${vm.name}`), ...more });

// Starts a task for each of the VMs, and notes the task or the refusal.
export async function run(vms, more) {
  const reply = await ask("import-run", members(vms, more));
  const planned = new Map(reply.vms.map((vm) => [vm.id, vm])), results = new Map(reply.results.map((result) => [result.name, result]));
  for (const vm of vms) {
    const { name, problems } = planned.get(vm.id);
    Object.assign(vm, { name, result: problems.length ? { error: problems[0] } : results.get(name) });
  }
  update({ step: STEP.copy });
  refresh();
}

// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's CPU weight, reservation and limit, and its NUMA binding as its node reports it.
import { look } from "/api.js";
import { query } from "/query.js";

const DEFAULT_WEIGHT = 100;
const REFRESH_MS = 30000;

function measured(vm) {
  if (vm.state !== "running") return {};
  const version = [vm.name, vm.node, vm.generation, vm.policy.numa_binding, Math.floor(Date.now() / REFRESH_MS)].join("\n");
  const { reply, previous } = query("meters", { all: true, name: vm.name }, version, look);

  return (reply || previous)?.nodes?.find((n) => n.node === vm.node)?.vms.find((v) => v.name === vm.name) || {};
}

export function cpuFacts(vm) {
  const { cpu_weight: weight, cpu_reservation: reservation, cpu_limit: limit } = vm.policy;
  const { throttled_us: throttled, numa } = measured(vm);
  const settings = [weight && weight !== DEFAULT_WEIGHT && `weight ${weight}`, reservation && `reservation ${reservation}%`, limit && `limit ${limit}%`].filter(Boolean).join(", ");
  const effect = throttled ? `; throttled for ${(throttled / 1e6).toFixed(1)} s` : "";

  return [
    settings && ["CPU resources", settings, throttled === null ? "; not applied: the node has no cgroup v2 cpu controller" : effect],
    numa && ["Host NUMA nodes", numa.text],
  ].filter(Boolean);
}

// SPDX-License-Identifier: GPL-2.0-or-later
// The cluster's messages name commands and options. The console shows the same messages with the names of its pages, buttons and fields.
// A command that the console does not offer stays as it is.

const COMMANDS = [
  ["cluster level --raise", "Cluster > Raise functional level"], ["cluster arm", "Cluster > Arm"], ["cluster start", "Cluster > Start cluster"],
  ["cluster set --spare", "Cluster > Reserved capacity"], ["cluster set --fast-failover auto", "Cluster > Fast failover: auto"],
  ["validate --scratch", "Storage > Test fencing"], ["validate", "Cluster > Validation"], ["lun list --paths", "Storage"], ["lun list", "Storage"],
  ["lun rescan", "Storage > Rescan LUNs"], ["witness set", "Cluster > Witness"], ["fence device add", "Cluster > Fence devices"], ["fence device list", "Cluster > Fence devices"],
  ["node address", "Nodes > Second cluster link"],
  ["node resume --failback", "Resume with failback"], ["node resume", "Resume"], ["switch create --bridge", "Networks > Create switch"],
  ["vm stop --force", "Power off"], ["vm stop", "Shut down"], ["vm start", "Start"], ["vm resume", "Resume"], ["vm save", "Save"], ["vm cancel", "Cancel"],
  ["vm disk remove", "Detach"], ["vm restore --as", "Restore as a copy"], ["vm set --firmware uefi", "Change firmware"], ["vm set --firmware bios", "Change firmware"],
  ["backup-job set --vms", "Backups > Jobs > Edit"], ["backup-export stop", "Backups > NBD exports > Stop"], ["replica pair --map", "Replicas > Peers > Edit"]];
const OPTIONS = { as: "As a copy", replace: "Replace the VM", os: "Guest OS", cpus: "vCPUs", vms: "VMs", tpm: "TPM", "secure-boot": "Secure Boot", lun: "LUN", pci: "PCI devices",
  force: "Force", "idle-volumes": "Volumes whose other data is idle", import: "Import the volume", "cpus-limit": "vCPU hot-add limit", "memory-limit": "Memory hot-add limit" };
const COMMAND = /(\b(?:run|see|use) )?`(?:clusterctl )?([^`]+)`|\b(run |see |use )?clusterctl ([a-z][a-z -]*[a-z])/gi;
const OPTION = /(^|[ (])--([a-z][a-z0-9-]*)/g;

export const sentence = (text) => `${text.replace(/^[a-z](?=[a-z]* )/, (c) => c.toUpperCase())}${/[.!?]$/.test(text) ? "" : "."}`;
const optionOf = (spec) => spec.option || spec.key.replaceAll("_", "-");

function optionLabel(option, specs) {
  const label = specs.find((spec) => optionOf(spec) === option)?.label || Object.entries(OPTIONS).find(([name]) => name === option)?.[1];
  return `“${label || option.replaceAll("-", " ").replace(/^./, (c) => c.toUpperCase())}”`;
}

// specs: the fields of the form that is open.
export function consoleWords(text, specs = []) {
  const options = (part) => part.replace(OPTION, (_, before, option) => before + optionLabel(option, specs));
  let result = "", at = 0;

  for (const found of (text || "").matchAll(COMMAND)) {
    const command = found[2] || found[4], verb = found[1] || found[3] || "", setting = command.match(/^(?:vm set \S+ )?(--\S+ \S+)$/);
    const known = COMMANDS.find(([words]) => words === command), place = known ? `“${known[1]}”` : setting && `the setting ${options(setting[1])}`;
    result += options(text.slice(at, found.index)) + (place ? verb.replace(/^run/, "choose").replace(/^Run/, "Choose") + place : found[0]);
    at = found.index + found[0].length;
  }
  return result + options((text || "").slice(at));
}

const escaped = (text) => text.replace(/[^\w]/g, "\\$&");

// The field that a refusal is about: by its key or option, by the reason code, or by its value.
function culprit(error, specs, values) {
  const text = error.message, code = error.reply?.reason_code;
  const firstNamed = (pattern) => specs.map((spec) => [text.search(pattern(spec)), spec]).filter(([at]) => at >= 0).sort(([a], [b]) => a - b)[0]?.[1];
  const withValue = specs.filter((spec) => spec.type !== "name" && spec.type !== "password" && typeof values[spec.key] === "string" && values[spec.key].length > 2);

  return firstNamed((spec) => new RegExp(`(^|: |\\.)${escaped(spec.key)}(:| .*: (allowed|expected))`))
    || (code === "EXISTS" && specs.find((spec) => spec.type === "name" && text.includes(values[spec.key])))
    || firstNamed((spec) => new RegExp(`--${escaped(optionOf(spec))}(?![\\w-])`))
    || withValue.find((spec) => text.includes(values[spec.key].replace(/^repo:/, "")))
    || (code === "NO_SPACE" && specs.find((spec) => spec.control === "volume"));
}

// { key, text } for a form; key is undefined if the error belongs to no field. An error may bring its own `key`.
export function formError(error, specs, values = {}) {
  const key = error.key || (culprit(error, specs, values) || {}).key;
  const range = key && error.message.match(new RegExp(`(?:^|: |\\.)${escaped(key)} (.*): allowed:? (.*)`));
  return { key, text: sentence(consoleWords(range ? `${range[1]} is not allowed. Allowed: ${range[2]}` : error.message, specs)) };
}

// SPDX-License-Identifier: GPL-2.0-or-later
// The cluster's settings in groups. Help, units and ranges come from the OpenAPI document.
import { look } from "/api.js";
import { h } from "/dom.js";
import { formDialog, valueText } from "/form.js";
import { submit } from "/plan.js";
import { loaded, query } from "/query.js";
import { settingsCard } from "/settings.js";

const GROUPS = {
  Failover: { "fast-failover": "Fast failover", "takeover-ms": "Takeover delay", "freeze-kill-ms": "Isolation timeout", "silent-ms": "clusterd timeout", "retry-ms": "Retry delay", "tie-break": "Tie-breaker" },
  Migration: { "migrations-out": "Outgoing per node", "migrations-in": "Incoming per node", "migration-mbps": "Bandwidth limit", "migration-streams": "Parallel streams",
    "migration-compress": "Compression", "migration-encrypt": "Encrypt guest memory" },
  Storage: { "storage-ms": "LUN timeout", "storage-offload": "Copy in the array", "storage-write-same": "Zero by WRITE SAME", "share-watchdog": "Watchdog fences on SMB", "storage-redirect": "Redirect without a path", "balance-volumes-s": "Balance owners after", "overcommit-percent": "Overcommitment limit", "storage-grace-s": "Outage grace period", "storage-limit-s": "Outage limit", sanlock: "sanlock leases", multipath: "Exclude from multipathd" },
  "Load balancing": { balance: "Automatic balancing", "balance-threshold": "Imbalance threshold", "balance-busy": "Minimum load", "balance-hold-s": "Minimum duration",
    "balance-gain": "Minimum gain", "balance-rest-s": "Cooldown per VM" },
  Backups: { "backup-report-hour": "Hour of the daily report" },
  Capacity: { spare: "Reserved capacity", "cpu-overcommit": "vCPUs per host CPU", "host-reserve-mib": "Memory reserved for each host" },
  Quarantine: { "quarantine-losses": "Failure threshold", "quarantine-period-s": "Counting period", "quarantine-s": "Duration" },
};

// The others are folded away while they have their default.
const COMMON = ["fast-failover", "takeover-ms", "migrations-out", "migrations-in", "migration-mbps", "migration-encrypt", "storage-ms", "overcommit-percent", "balance", "balance-threshold"];

// The descriptions explain special values, as "(0: never, 1: required)".
const meaningOf = (description, value) => description.match(new RegExp(`(?:\\(|, )${value}: ([^,)]+)`))?.[1];

function fieldOf(key, label, value, { description, minimum, maximum, "x-unit": unit, "x-default": usual }) {
  const meanings = Array.from({ length: Math.min(maximum + 1, 4) }, (_, i) => meaningOf(description, i));
  const names = unit.includes("|") ? unit.split("|") : maximum > 1 && meanings.length === maximum + 1 && meanings.every(Boolean) ? meanings : null;
  const spec = { key, label, advanced: !COMMON.includes(key) && value === usual, help: description.replace(/^balance: /, "") };

  if (names) return { ...spec, type: "choice", choices: names.map((name, i) => [String(i), name]), value: String(value), help: spec.help.replace(/ \(0: .*/, "") };
  if (maximum === 1) return { ...spec, type: "boolean", value, help: description.replace(/^1: /, "").replace("(0:", "(off:") };
  return { ...spec, type: "integer", value, unit, min: minimum, max: maximum, shown: key.includes("limit") && !value ? "no limit" : meaningOf(description, value) };
}

const card = (group, fields) => settingsCard(group, fields.map((spec) => ({ advanced: spec.advanced, fact: [spec.label, spec.shown || valueText(spec, spec.value)] })),
  () => formDialog({ title: `${group} settings`, fields, submit: (values, changed) => changed.length
    && submit("Cluster settings", "cluster-set", { sets: Object.fromEntries(changed.map((key) => [key, Number(values[key])])) }) }));

export const clusterSettings = (s) => loaded(query("openapi.json", {}, "", look), ({ components }) => {
  const schemas = components.schemas.ClusterSettings.properties, labelled = Object.assign({}, ...Object.values(GROUPS));
  const others = Object.fromEntries(Object.keys(schemas).filter((key) => !labelled[key]).map((key) => [key, key]));

  return h("div", { class: "columns cards-of-settings" }, Object.entries({ ...GROUPS, Other: others }).map(([group, labels]) => card(group,
    Object.entries(labels).filter(([key]) => key in s.settings).map(([key, label]) => fieldOf(key, label, s.settings[key], schemas[key])))));
});

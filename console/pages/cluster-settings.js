// SPDX-License-Identifier: GPL-2.0-or-later
// The cluster's settings in groups. Help, units and ranges come from the OpenAPI document.
import { look, mayChange } from "/api.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { submit } from "/plan.js";
import { loaded, query } from "/query.js";
import { button, facts } from "/widgets.js";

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

function fieldOf(key, label, value, { description, minimum, maximum, "x-unit": unit }) {
  const names = unit.split("|");
  if (names.length > 1) return { key, label, type: "choice", choices: names.map((name, i) => [String(i), name]), value: String(value), help: `${description}.`, shown: names[value] };

  const type = maximum === 1 ? "boolean" : "integer";
  const text = type === "boolean" ? description.replace(/^1: /, "").replace("(0:", "(off:") : `${description}. Range ${minimum} to ${maximum}`;
  const meaning = key.includes("limit") && !value ? "no limit" : description.match(new RegExp(`(?:\\(|, )${value}: ([^,)]+)`))?.[1];
  return { key, label, type, value, unit, help: `${text.replace(/^balance: /, "").replace(/^[a-z](?![A-Z])/, (c) => c.toUpperCase())}.`,
    shown: type === "boolean" ? (value ? "on" : "off") : meaning || `${value} ${unit}` };
}

function card(group, fields) {
  const edit = () => formDialog({ title: `${group} settings`, fields, submit: (values, changed) => changed.length
    && submit("Cluster settings", "cluster-set", { sets: Object.fromEntries(changed.map((key) => [key, Number(values[key])])) }) });

  return fields.length > 0 && h("section", { class: "card", "data-key": group },
    h("div", { class: "tools" }, h("h2", null, group), mayChange() && button("Edit…", edit, { "aria-label": `Edit ${group} settings` })),
    facts(fields.map((spec) => [h("span", { title: `${spec.key}: ${spec.help}` }, spec.label), spec.shown])));
}

export const clusterSettings = (s) => loaded(query("openapi.json", {}, "", look), ({ components }) => {
  const schemas = components.schemas.ClusterSettings.properties, labelled = Object.assign({}, ...Object.values(GROUPS));
  const others = Object.fromEntries(Object.keys(schemas).filter((key) => !labelled[key]).map((key) => [key, key]));

  return h("div", { class: "columns" }, Object.entries({ ...GROUPS, Other: others }).map(([group, labels]) => card(group,
    Object.entries(labels).filter(([key]) => key in s.settings).map(([key, label]) => fieldOf(key, label, s.settings[key], schemas[key])))));
});

// SPDX-License-Identifier: GPL-2.0-or-later
// What a VM's definition from elsewhere may use in this cluster: the member `allow` of restores and imports.
const field = (key, label, more) => ({ key: `allow_${key}`, label, advanced: true, optional: true, ...more });

// The first field answers for the option, so that a refusal opens these fields.
export const ALLOW = [field("vlans", "Allow these VLANs", { option: "allow", help: "For a definition that this cluster did not write, as 20 or 10-20+30" }),
  field("directory", "Allow files in this directory", { help: "A kernel, initrd or disk that the definition names outside its own files" }),
  field("pools", "Allow devices of these PCI pools", { control: "pci-pools" }), field("mirror", "Allow port mirroring", { type: "boolean" })];

// The values without those of ALLOW, and with `allow`.
export function withAllow({ allow_vlans: vlans, allow_directory: directory, allow_pools: pools, allow_mirror: mirror, ...values }) {
  const entries = [vlans && `vlan=${vlans.replace(/[\s,]+/g, "+")}`, directory, ...(pools ? pools.split("+").map((pool) => `pci=${pool}`) : []), mirror && "mirror"];
  return { ...values, allow: entries.filter(Boolean).join(",") || undefined };
}

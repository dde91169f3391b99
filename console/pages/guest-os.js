// SPDX-License-Identifier: GPL-2.0-or-later
// The guest systems that the cluster knows, and the hardware that a new VM gets for each.
import { lookup } from "/query.js";

const TITLES = { none: "Not set", bsd: "BSD", windows: "Another Windows", other: "Another system" };
// Enough for the installers of current Linux and BSD systems. The cluster's figures for a system take precedence.
const INSTALLER = { memory_mib: 2048, cpus: 2, disk_gib: 32 };
// What a Windows installation needs to have space for its updates.
const WINDOWS_DISK_GIB = 64;

export const isWindows = (os) => Boolean(os?.startsWith("windows"));
const osTitle = (os) => TITLES[os] || os.split("-").map((word) => word[0].toUpperCase() + word.slice(1)).join(" ");
// Linux, the versions of Windows from the newest, then the rest.
const rank = (os) => (os === "linux" ? 0 : os.startsWith("windows-") ? 1 : 2 + ["windows", "bsd", "other", "none"].indexOf(os));

// row: that of the settings table.
export const osChoices = (row) => [...row.choices].sort((a, b) => rank(a) - rank(b) || b.localeCompare(a)).map((os) => [os, osTitle(os)]);

// `accepts` narrows the list. With `empty`, the field is optional.
export const osField = ({ accepts = () => true, ...more } = {}) => () => {
  const row = lookup("vm-settings").reply?.settings.find(({ key }) => key === "os");
  return row && { key: "os", label: "Guest OS", type: "choice", optional: true, choices: osChoices(row).filter(([os]) => os !== "none" && accepts(os)), ...more };
};

// { memory_mib, cpus, disk_gib, secure }; `secure` means UEFI, a TPM and Secure Boot.
export function osDefaults(os) {
  const known = lookup("vm-settings").reply?.systems?.[os] || {}, figure = (key) => Math.max(known[key] || 0, INSTALLER[key]);
  return { memory_mib: figure("memory_mib"), cpus: figure("cpus"), disk_gib: Math.max(figure("disk_gib"), isWindows(os) ? WINDOWS_DISK_GIB : 0), secure: Boolean(known.secure) };
}

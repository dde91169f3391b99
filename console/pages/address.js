// SPDX-License-Identifier: GPL-2.0-or-later
// The address of a view: #/PAGE/PART/PART?NAME=VALUE. Each part is percent-encoded.

// Addresses that bookmarks may hold.
const ALIASES = { "cluster/roles": "access/roles", "cluster/sessions": "access", "cluster/tokens": "access/tokens" };

const split = () => location.hash.replace(/^#\/?/, "").split(/\?(.*)/s);

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // an address that somebody typed
  }
}

export const address = (...parts) => `#/${parts.filter(Boolean).map(encodeURIComponent).join("/")}`;
export const go = (...parts) => { location.hash = address(...parts); };

export function addressParts() {
  const [path] = split();
  return (Object.keys(ALIASES).includes(path) ? ALIASES[path] : path).split("/").map(decode);
}

export const parameter = (name) => new URLSearchParams(split()[1]).get(name) || "";

// Changes the address without a new history entry, and without a hashchange event.
export function parameterSet(name, value) {
  const [path, query] = split(), parameters = new URLSearchParams(query);
  if (value) parameters.set(name, value);
  else parameters.delete(name);
  try {
    history.replaceState(null, "", `#/${[path, String(parameters)].filter((text, i) => text || !i).join("?")}`);
  } catch { /* Safari limits the rate of these calls */ }
}

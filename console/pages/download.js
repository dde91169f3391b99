// SPDX-License-Identifier: GPL-2.0-or-later
// Hands a file that a page has put together to the browser.
const KEPT_MS = 60000;

export function fileSave(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));

  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEPT_MS);
}

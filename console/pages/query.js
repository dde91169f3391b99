// SPDX-License-Identifier: GPL-2.0-or-later
// Replies that the status stream does not carry, cached until the user opens another page or changes something.
// No timer refreshes them: polling would keep an idle session from expiring.
import { ask } from "/api.js";
import { h } from "/dom.js";

const cache = new Map();

export const redraw = () => dispatchEvent(new Event("redraw"));
export const clearQueries = () => cache.clear();

export function refresh() {
  for (const entry of cache.values()) entry.version = null;
  redraw();
}

// Returns { reply, error, previous }. A new `version` repeats the request; the previous reply stays visible meanwhile.
export function query(verb, members = {}, version = "", send = ask) {
  const key = JSON.stringify([verb, members]);
  if (!cache.has(key)) cache.set(key, { version: null });
  const entry = cache.get(key);

  if (entry.version !== version && !entry.loading) {
    Object.assign(entry, { version, loading: true, previous: entry.reply || entry.previous });
    send(verb, members).then((reply) => ({ reply, error: "" }), (e) => ({ reply: null, error: e.message })).then((result) => {
      Object.assign(entry, result, { loading: false });
      redraw();
    });
  }
  return entry;
}

export function loaded({ reply, error }, render) {
  if (error) return h("p", { class: "error", role: "alert" }, error);
  return reply ? render(reply) : h("p", { class: "empty" }, "Loading…");
}

// SPDX-License-Identifier: GPL-2.0-or-later
// What the cluster says of itself, as it changes: one stream of server-sent events for all pages, opened again when it breaks.
import { logout, look, me } from "/api.js";

export const live = {
  status: null, // the newest that clusterd gave
  at: 0, // when it came: ages are counted from here
  events: [], // newest first
  trouble: "", // why there is nothing newer
};

const EVENTS_KEPT = 500;
const RETRY_MS = [1000, 2000, 4000, 8000, 15000];
let source = null, timer = 0, tries = 0, changed = () => {};

function take(status) {
  if (status.ok) {
    live.status = status;
    live.at = Date.now();
  }
  live.trouble = status.ok ? "" : status.error;
  tries = 0;
  changed();
}

function happened(event) {
  const known = live.events.findIndex((e) => e.id === event.id);
  // The same number again: clusterd counts anew.
  if (known >= 0 && live.events[known].ts_ms === event.ts_ms) return;
  live.events.unshift(event);
  live.events.sort((a, b) => b.ts_ms - a.ts_ms || b.id - a.id);
  live.events.length = Math.min(live.events.length, EVENTS_KEPT);
  changed();
}

function broke() {
  source.close();
  live.trouble = "the connection to this node's console is broken; trying again";
  changed();
  clearTimeout(timer);
  timer = setTimeout(open, RETRY_MS[Math.min(tries++, RETRY_MS.length - 1)]);
}

const POLL_MS = 2000, IDLE_MS = 30 * 60000;
let usedAt = 0;
for (const type of ["keydown", "pointerdown"]) addEventListener(type, () => { usedAt = Date.now(); }, true);

// The stream has all VMs, so a limited role polls. That keeps its session alive, so the page applies the idle limit.
async function poll(session, since) {
  if (Date.now() - usedAt > IDLE_MS) {
    await logout();
    dispatchEvent(new Event("logged-out"));
    return;
  }
  const [status, news] = await Promise.all([look("status"), look("events", { since })]).catch((e) => [{ error: e.message }, { events: [] }]);
  if (me.csrf !== session) return;
  take(status);
  news.events.forEach(happened);
  const next = news.newest < since ? 0 : Math.max(news.last || since, (news.newest || 0) - EVENTS_KEPT);
  timer = setTimeout(poll, POLL_MS, session, next);
}

function open() {
  source = new EventSource("/api/v1/stream");
  source.addEventListener("status", (e) => take(JSON.parse(e.data)));
  source.addEventListener("happened", (e) => happened(JSON.parse(e.data)));
  source.addEventListener("over", () => {
    stop();
    dispatchEvent(new Event("logged-out"));
  });
  source.onerror = () => {
    broke();
    // A session that is over looks the same from here.
    dispatchEvent(new Event("stream-broke"));
  };
}

export function start(onChange) {
  stop();
  changed = onChange;
  usedAt = Date.now();
  if (me.limited) poll(me.csrf, 0);
  else open();
}

export function stop() {
  clearTimeout(timer);
  if (source) source.close();
  source = null;
  Object.assign(live, { status: null, at: 0, events: [], trouble: "" });
}

// SPDX-License-Identifier: GPL-2.0-or-later
// What the cluster says of itself, as it changes: one stream of server-sent events for all pages, opened again when it breaks.

export const live = {
  status: null, // the newest that clusterd gave, with `tasks`; replaced at each change, never modified
  at: 0, // when it came: ages are counted from here
  events: [], // newest first
  trouble: "", // why there is nothing newer
};

const EVENTS_KEPT = 500;
const EVENTS_GATHER_MS = 100; // a new stream brings hundreds of events, which need only one drawing
const RETRY_MS = [1000, 2000, 4000, 8000, 15000];
let source = null, timer = 0, gathering = 0, tries = 0, changed = () => {};

// The running tasks, newest first as in task-list.
const tasksOf = ({ jobs }) => (jobs === live.status?.jobs ? live.status.tasks : [...jobs].sort((a, b) => b.id - a.id));

function take(status) {
  if (status.ok) {
    live.status = { ...status, tasks: tasksOf(status) };
    live.at = Date.now();
  }
  live.trouble = status.ok ? "" : status.error;
  tries = 0;
  changed();
}

// Splices ascend, and each index counts the rows of the new list.
function spliced(rows, splices) {
  const parts = [];
  let from = 0, length = 0;
  for (const [index, removed, added] of splices) {
    const kept = index - length;
    parts.push(rows.slice(from, from + kept), added);
    from += kept + removed;
    length = index + added.length;
  }
  return [...parts, rows.slice(from)].flat();
}

// Unchanged members and rows keep their identity. The console sends a complete status after an error or a gap.
function apply({ set, unset = [], splice = {} }) {
  const status = { ...live.status, ...set };
  for (const key of unset) delete status[key];
  for (const [key, splices] of Object.entries(splice)) status[key] = spliced(status[key], splices);
  take(status);
}

function happened(event) {
  const known = live.events.findIndex((e) => e.id === event.id);
  // The same number again: clusterd counts anew.
  if (known >= 0 && live.events[known].ts_ms === event.ts_ms) return;
  live.events.unshift(event);
  live.events.sort((a, b) => b.ts_ms - a.ts_ms || b.id - a.id);
  live.events.length = Math.min(live.events.length, EVENTS_KEPT);
  if (!gathering) gathering = setTimeout(() => { gathering = 0; changed(); }, EVENTS_GATHER_MS);
}

function broke() {
  source.close();
  live.trouble = "the connection to this node's console is broken; trying again";
  changed();
  clearTimeout(timer);
  timer = setTimeout(open, RETRY_MS[Math.min(tries++, RETRY_MS.length - 1)]);
}

function open() {
  source = new EventSource("/api/v1/stream?changes=true");
  source.addEventListener("status", (e) => take(JSON.parse(e.data)));
  source.addEventListener("changes", (e) => apply(JSON.parse(e.data)));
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
  open();
}

export function stop() {
  clearTimeout(timer);
  if (source) source.close();
  source = null;
  Object.assign(live, { status: null, at: 0, events: [], trouble: "" });
}

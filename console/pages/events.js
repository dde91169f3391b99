// SPDX-License-Identifier: GPL-2.0-or-later
// What happened, newest first; also a part of other pages, for one object.
import { parameter, parameterSet } from "/address.js";
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { grid } from "/grid.js";
import { loaded, query, redraw, refresh, silentNodes } from "/query.js";
import { button, heading, link, tabs } from "/widgets.js";
import { consoleWords } from "/words.js";

export const title = () => "Events";

const known = ["vm", "node", "volume"];

export function eventList(events, empty) {
  if (!events.length) return h("p", { class: "empty" }, empty);
  return h("ol", { class: "events" }, events.map((e) => h("li", { "data-key": `event-${e.id}-${e.ts_ms}` },
    h("time", { datetime: new Date(e.ts_ms).toISOString() }, clock(e.ts_ms)),
    known.includes(e.object) && e.name ? link(e.object, e.name) : h("span", null, e.name || e.object),
    h("span", null, consoleWords(e.text.replace(`${e.object} ${e.name}: `, ""))))));
}

export const eventsOf = (events, object, name, shown = 30) => events.filter((e) => e.name === name && (e.object === object || e.object === "local")
  || (object === "node" && e.node === name)).slice(0, shown);

const audit = () => loaded(query("audit", { max: 1000 }), (reply) => [silentNodes(reply, "The entries"), grid({
  label: "Audit log", rows: reply.entries.map((entry, id) => ({ ...entry, id })), empty: "The audit log is empty.", text: (e) => [e.node, e.user, e.command, e.name, e.text].join(" "),
  tools: () => [h("span", { class: "quiet" }, "The latest changes and logins on all nodes"), button("Refresh", refresh)],
  columns: [["Time", (e) => clock(e.time_ms), null, (e) => e.time_ms], ["Node", (e) => e.node, null, (e) => e.node], ["User", (e) => e.user.replace(" by the web console", ""), null, (e) => e.user], ["Request", (e) => e.command, null, (e) => e.command],
    ["Object", (e) => e.name], ["Result", (e) => e.text, "why"]] })]);

export const view = (page) => [heading(title()), tabs("#/events", page.name, [["", "Events", recent], mayChange() && ["audit", "Audit log", audit]], page)];

function recent({ live }) {
  const filter = parameter("filter").trim().toLowerCase();
  const events = live.events.filter((e) => [e.text, e.name, e.object].some((t) => t && t.toLowerCase().includes(filter)));

  return [
    h("div", { class: "tools" }, h("input", { type: "search", value: parameter("filter"), placeholder: "Filter by name or text", "aria-label": "Filter the events", oninput: (e) => { parameterSet("filter", e.target.value); redraw(); } }),
      h("span", { class: "quiet" }, "Recorded on this node, latest first")),
    eventList(events, live.events.length ? "No event matches the filter." : "No events."),
  ];
}

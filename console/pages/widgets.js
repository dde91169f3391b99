// SPDX-License-Identifier: GPL-2.0-or-later
// What several pages are made of.
import { address } from "/address.js";
import { mayChange } from "/api.js";
import { h } from "/dom.js";
import { bytes, span, stateWords, tone } from "/format.js";
import { live } from "/live.js";
import { consoleWords, sentence } from "/words.js";

export const state = (object, thing) => h("span", { class: `state ${tone(object, thing)}` }, stateWords(thing));
export const link = (object, name) => (name ? h("a", { href: address(...object.split("/"), name) }, name) : h("span", { class: "quiet" }, "–"));

export function section(title, id, ...content) {
  return h("section", { "aria-labelledby": id, "data-key": id }, h("h2", { id }, title), content);
}

// The roles are said since a table that is laid out as cards is none for a browser.
// columns: [heading, row => cell, class?]. On a narrow screen each row becomes a card with its headings beside the values.
export function table(label, columns, rows, empty, order) {
  if (!rows.length) return h("p", { class: "empty" }, empty);
  const keys = rows.map((row, at) => row.id ?? row.name ?? at), unique = new Set(keys).size === rows.length; // patch() would merge rows with the same key
  return h("table", { "aria-label": label, role: "table" },
    h("thead", { role: "rowgroup" }, h("tr", { role: "row" }, columns.map(([heading, , kind, key], i) => h("th", { scope: "col", role: "columnheader", class: kind,
      "aria-sort": order?.column === i && (order.direction > 0 ? "ascending" : "descending") }, key && order ? button(heading, () => order.by(i)) : h("span", { class: !heading && "unseen" }, heading || "Actions"))))),
    h("tbody", { role: "rowgroup" }, rows.map((row, at) => h("tr", { role: "row", "data-key": `row-${unique ? keys[at] : at}` },
      columns.map(([heading, cell, kind], i) => h(i ? "td" : "th", { "data-label": heading, class: kind, role: i ? "cell" : "rowheader", scope: i ? null : "row" },
        h("span", null, cell(row))))))));
}

export function facts(rows) {
  return h("dl", { class: "facts" }, rows.filter(Boolean).map(([name, ...value]) => h("div", null, h("dt", null, name), h("dd", null, value))));
}

export function meter(label, used, total, text) {
  const part = total ? used / total : 0;
  return h("div", { class: "meter" },
    h("meter", { min: 0, max: total || 1, value: used, low: total * 0.8, high: total * 0.92, optimum: 0, "aria-label": `${label}: ${text}` }),
    h("span", { class: part > 0.92 ? "strong" : null }, text));
}

// How far the memory of VMs that move is on its way, all together; null where no node has said. What their guests write meanwhile is sent again.
export function moved(vms) {
  const all = vms.map((vm) => vm.migration && vm.migration.progress).filter(Boolean);
  const sum = (key) => all.reduce((n, progress) => n + progress[key], 0), sent = sum("sent"), left = sum("left"), rate = sum("rate");
  if (!all.length) return null;

  const worst = (key) => Math.max(...all.map((progress) => progress.estimate?.[key] || 0));
  const downtime = worst("est_downtime_ms"), throttle = worst("throttle_pct");
  const words = [`${bytes(sent)} sent`, `${bytes(left)} left`, rate ? `${bytes(rate)}/s` : "", rate && left ? `about ${span(Math.max(worst("eta_ms"), left / rate * 1000))}` : "", all.length === 1 ? `pass ${all[0].pass}` : `${all.length} VMs at once`,
    downtime ? `downtime now ${downtime} ms` : "", throttle ? `throttled by ${throttle} %` : ""];
  return h("div", { class: "moved" },
    h("progress", { max: sent + left || 1, value: sent, "aria-label": `memory sent: ${Math.floor(sent * 100 / (sent + left || 1))} %` }),
    h("p", null, words.filter(Boolean).join(", ")));
}

export function button(text, onclick, more = {}) {
  return h("button", { type: "button", onclick, ...more }, text);
}

// A button for a change. `blocked` says why the change cannot work now: the button then stays reachable by keyboard and touch, and gives that reason.
// Without quorum every change is blocked, unless it is `local`. `name` is the label for a screen reader. An error that run() throws becomes a notice.
export function action(text, run, { blocked, primary, local, name, ...more } = {}) {
  const label = text.replace("…", ""), cause = blocked || (!local && live.status?.quorate === false && "the cluster has no quorum"), reason = cause && sentence(cause);
  const onclick = async () => {
    try {
      await (reason ? notice(`${label} is not available. ${reason}`, "warn") : run());
    } catch (e) {
      notice(`${label}: ${e.message}`, "bad");
    }
  };
  return button(text, onclick, { class: primary && !reason && "primary", "aria-label": name, "aria-disabled": reason && "true", "aria-description": reason, title: reason, "data-reason": reason, ...more });
}

let notices = 0;

// Tells the outcome of an action, also to those who do not see it.
export function notice(text, kind = "good") {
  const place = document.getElementById("notices");
  const el = h("div", { class: `notice ${kind}`, id: `notice-${++notices}` }, h("p", null, consoleWords(text)),
    button("Dismiss", () => el.remove(), { "aria-label": `Dismiss: ${text}` }));
  for (const earlier of [...place.children]) if (earlier.textContent === el.textContent) earlier.remove();
  place.append(el);
  while (place.childElementCount > 4) place.firstElementChild.remove();
  if (kind !== "bad") setTimeout(() => el.remove(), 12000);
}

// Text that the user must take elsewhere.
export const copyable = (text) => h("div", { class: "copyable" }, h("code", { class: "copy" }, text), button("Copy", ({ target }) =>
  navigator.clipboard.writeText(text).then(() => "Copied", () => "Select the text to copy it").then((result) => { target.textContent = result; }), { "aria-live": "polite" }));
export const badge = (kind, text) => h("span", { class: `state ${kind}` }, text);
export const heading = (text, ...controls) => h("div", { class: "title" }, h("h1", { tabindex: -1 }, text), h("div", { class: "actions" }, controls));
export const wizardSteps = (steps, step) => h("ol", { class: "steps wizard" }, steps.map(([name], i) => h("li", { class: i < step ? "done" : i === step ? "now" : null, "aria-current": i === step ? "step" : null }, name)));
export const reasonText = (thing) => consoleWords(thing.reason);
export const adminActions = (...controls) => mayChange() && h("div", { class: "actions" }, controls);
export const menu = (label, ...buttons) => h("details", { class: "menu" }, h("summary", { class: "button" }, label), h("div", null, buttons));
// The actions of a table's row: the usual one as a button, the others in a menu.
export const rowActions = (first, ...others) => h("div", { class: "actions" }, first, others.flat().some(Boolean) && menu("More", others));

function closeMenus(except) {
  for (const open of document.querySelectorAll(".menu[open]")) if (open.firstChild !== except) open.open = false;
}
addEventListener("click", (e) => closeMenus(e.target));
addEventListener("keydown", (e) => {
  if (e.key !== "Escape") return;
  e.target.closest?.(".menu[open]")?.firstChild.focus();
  closeMenus();
});

// entries: [id, label, render] or false. Only the current tab is rendered, with `args`.
export function tabs(base, id, entries, ...args) {
  const all = entries.filter(Boolean), current = all.find(([key]) => key === id) || all[0];
  return [h("nav", { class: "tabs", "aria-label": "Tabs", "data-key": "tabs" },
    all.map(([key, label]) => h("a", { href: key ? `${base}/${key}` : base, "aria-current": key === current[0] ? "page" : null }, label))), current[2](...args)];
}

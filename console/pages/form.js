// SPDX-License-Identifier: GPL-2.0-or-later
// Forms built from field descriptions, which have the shape of the rows of vm-settings:
// { key, label, type, help, unit, choices, nullable }, plus { value, required, suggestions }.
import { h } from "/dom.js";
import { durationParse, durationText, durationUnits, isDuration } from "/duration.js";
import { button } from "/widgets.js";

const GIB = 2 ** 30, BLOCK = 4096;

function pairs(text) {
  return Object.fromEntries(text.split("\n").filter((line) => line.trim()).map((line, i) => {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`line ${i + 1} must have the form NAME=VALUE`);
    return [line.slice(0, at).trim(), line.slice(at + 1)];
  }));
}

function integer(text) {
  if (!/^\s*\d{1,15}\s*$/.test(text)) throw new Error(`expected a whole number, not "${text}"`);
  return Number(text);
}

function gib(text) {
  if (!(Number.isFinite(Number(text)) && Number(text) > 0)) throw new Error(`expected a positive number of GiB, not "${text}"`);
  return Math.ceil(Number(text) * GIB / BLOCK) * BLOCK;
}

const words = (text) => text.split(/[\s,]+/).filter(Boolean);
const PARSERS = { integer, gib, pairs, list: words, nodes: words };
const options = (spec) => spec.choices.map((choice) => (Array.isArray(choice) ? choice : [choice, choice]));

// What the field's control holds: the user's input, or else the initial value.
function entered(spec, draft) {
  const { key, type, value } = spec;
  if (key in draft) return draft[key];
  if (type === "boolean") return Boolean(value);
  if (value === undefined || value === null) return type === "choice" && spec.choices.length ? options(spec)[0][0] : "";
  if (type === "pairs") return Object.entries(value).map((pair) => pair.join("=")).join("\n");
  if (type === "gib") return String(value / GIB);
  if (isDuration(spec)) return durationText(value, spec);
  return Array.isArray(value) ? value.join(", ") : String(value);
}

function parse(spec, draft) {
  const text = entered(spec, draft);
  try {
    if (text === "" && spec.required) throw new Error("a value is required");
    if (text === "" && spec.nullable) return null;
    if (text === "" && spec.optional) return undefined;
    if (isDuration(spec)) return durationParse(text, spec);
    return PARSERS[spec.type] ? PARSERS[spec.type](text) : text;
  } catch (e) {
    throw new Error(`${spec.label}: ${e.message}.`);
  }
}

// Typed values by key. Throws an error that names the field; the cluster checks the ranges.
export const read = (specs, draft) => Object.fromEntries(specs.map((spec) => [spec.key, parse(spec, draft)]));

function control(spec, value, props) {
  if (spec.type === "boolean") return h("input", { ...props, type: "checkbox", checked: value });
  if (spec.type === "password") return h("input", { ...props, type: "password", autocomplete: "new-password", value });
  if (spec.type === "choice") return h("select", props, options(spec).map(([key, text]) => h("option", { value: key, selected: key === value }, text)));
  if (["pairs", "prose"].includes(spec.type)) return h("textarea", { ...props, rows: 4 }, value);
  return [h("input", { ...props, value, inputmode: isDuration(spec) ? undefined : { integer: "numeric", gib: "decimal" }[spec.type], list: spec.suggestions && `${props.id}-list` }),
    spec.suggestions ? h("datalist", { id: `${props.id}-list` }, spec.suggestions.map((text) => h("option", { value: text }))) : null];
}

// Input is stored in draft[spec.key].
export function field(spec, draft, changed = () => {}) {
  const id = `field-${spec.key}`, check = spec.type === "boolean", unit = spec.type === "gib" ? "GiB" : isDuration(spec) ? durationUnits(spec) : spec.unit;
  const store = (e) => {
    draft[spec.key] = check ? e.target.checked : e.target.value;
    changed();
  };
  const label = h("label", { for: id }, spec.label, unit && ` (${unit})`);
  const input = control(spec, entered(spec, draft), { id, name: spec.key, autocomplete: "off", spellcheck: "false",
    "aria-describedby": spec.help && `${id}-help`, oninput: store, onchange: store });

  return h("p", { class: check ? "field check" : "field", "data-key": id }, check ? [input, label] : [label, input],
    spec.help && h("small", { id: `${id}-help` }, spec.help));
}

export function openDialog(title, ...content) {
  const dialog = h("dialog", { "aria-label": title }, h("h2", null, title), content);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export function infoDialog(title, ...content) {
  const dialog = openDialog(title, content, h("div", { class: "actions" }, button("Close", () => dialog.close())));
}

// submit(values, changedKeys) may throw: the dialog then shows the error and keeps the input.
export function formDialog({ title, words: intro, content, fields = [], does = "Save", danger, submit }) {
  const draft = {}, error = h("p", { class: "error", role: "alert", hidden: true });
  const go = h("button", { type: "submit", class: danger ? "danger" : "primary" }, does);
  const onsubmit = async (event) => {
    event.preventDefault();
    go.disabled = error.hidden = true;
    try {
      await submit(read(fields, draft), fields.filter((spec) => entered(spec, draft) !== entered(spec, {})).map((spec) => spec.key));
      dialog.close();
    } catch (e) {
      error.textContent = e.message;
      go.disabled = error.hidden = false;
      error.scrollIntoView({ block: "nearest" });
    }
  };
  const dialog = openDialog(title, intro && h("p", null, intro), content, h("form", { onsubmit }, fields.map((spec) => field(spec, draft)), error,
    h("div", { class: "actions" }, button("Cancel", () => dialog.close()), go)));
}

export const pick = (values, keys) => Object.fromEntries(keys.map((key) => [key, values[key]]));

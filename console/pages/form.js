// SPDX-License-Identifier: GPL-2.0-or-later
// Forms built from field descriptions, which have the shape of the rows of the cluster's settings tables:
//   { key, label, type, control, unit, choices, min, max, default, unset, nullable, help }, plus { value, required, optional, advanced }.
// A list of fields may also hold lists, false, and functions that get the values of the preceding fields and return any of these.
//
// The input lives in a `draft`, by key, and only for the fields that the user has touched. The other fields follow their `value`.
// A control converts between a value and what the draft holds:
//   initial(spec) => held    render(spec, held, set, props) => elements    parse(spec, held) => value, "" if empty
//   show(spec, value) => text    holds(spec, held) => whether the choice is still offered    group: it has several inputs
import { BASIC, unsetWord } from "/control-basic.js";
import { PLACES } from "/control-files.js";
import { PER_NODE } from "/control-nodes.js";
import { PICKERS } from "/control-pick.js";
import { TIMED } from "/control-time.js";
import { h, show } from "/dom.js";
import { isQuantity } from "/quantity.js";
import { clearLookups, lookupsSettled, redraw } from "/query.js";
import { isUploading } from "/upload.js";
import { button, notice } from "/widgets.js";
import { consoleWords, formError, sentence } from "/words.js";

const CONTROLS = { ...BASIC, ...PICKERS, ...TIMED, ...PER_NODE, ...PLACES };
const controlOf = (spec) => CONTROLS[spec.control] || (isQuantity(spec) ? CONTROLS.quantity : CONTROLS[spec.type]) || CONTROLS.text;

export const same = (a, b) => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);
export const pick = (values, keys) => Object.fromEntries(keys.map((key) => [key, values[key]]));
export const fieldError = (key, text) => Object.assign(new Error(text), { key });

// A row of a settings table as a field. A rare setting is folded away unless it differs from its default.
// The table's help also explains the command line's syntax, which a control with several inputs does not need.
export const tableField = (row, value = row.default) => ({ ...row, value, advanced: !row.common && !row.required && same(value, row.default),
  help: controlOf(row).group ? row.help.replace(/(, as |, joined by |: (all|never), ).*/, "") : row.help });

// A value in words; "" if it is not set.
export function valueText(spec, value) {
  const empty = value === null || value === undefined || value.length === 0;
  return (!empty && (controlOf(spec).show?.(spec, value) ?? String(value))) || unsetWord(spec) || "";
}

function held(spec, draft) {
  const control = controlOf(spec);
  return spec.key in draft && (control.holds?.(spec, draft[spec.key]) ?? true) ? draft[spec.key] : control.initial(spec);
}

function parse(spec, draft) {
  try {
    const value = controlOf(spec).parse(spec, held(spec, draft));
    if (spec.required && value.length === 0) throw new Error("a value is required");
    if (value === "" && spec.nullable) return null;
    if (value === "" && spec.optional) return undefined;
    if (value === "" && spec.type === "integer") throw new Error("a number is required");
    return value;
  } catch (e) {
    throw fieldError(spec.key, `${spec.label}: ${e.message}`);
  }
}

// { specs, values } for the input so far. A field whose input is wrong has no value.
export function resolve(fields, draft, values = {}) {
  const specs = fields.flatMap((entry) => {
    if (typeof entry === "function" || Array.isArray(entry)) return resolve(Array.isArray(entry) ? entry : [entry(values)], draft, values).specs;
    if (!entry) return [];
    try {
      values[entry.key] = parse(entry, draft);
    } catch { /* read() reports it */ }
    return [entry];
  });
  return { specs, values };
}

// { specs, values, changed }, once all lists have arrived. Throws an error with the `key` of the first wrong field.
export async function read(fields, draft) {
  await lookupsSettled(() => resolve(fields, draft));
  if (isUploading()) throw new Error("wait until the upload has finished");
  const { specs } = resolve(fields, draft), values = Object.fromEntries(specs.map((spec) => [spec.key, parse(spec, draft)]));
  return { specs, values, changed: specs.filter((spec) => spec.key in draft && !same(values[spec.key], resolve([spec], {}).values[spec.key])).map((spec) => spec.key) };
}

// form: { id, draft, error, changed }. `error` is the result of formError().
function field(spec, form) {
  const control = controlOf(spec), id = `${form.id}-${spec.key}`, error = form.error?.key === spec.key && form.error.text;
  const described = [error && `${id}-error`, spec.help && `${id}-help`].filter(Boolean).join(" ") || null;
  const set = (input) => {
    form.draft[spec.key] = input;
    if (error) form.error = null;
    (form.changed || redraw)();
  };
  const input = control.render(spec, held(spec, form.draft), set, { id, name: spec.key, "aria-describedby": described, "aria-invalid": error && "true" });
  const notes = [spec.help && h("small", { id: `${id}-help`, "data-key": "help" }, sentence(consoleWords(spec.help))), error && h("p", { id: `${id}-error`, class: "error", role: "alert", "data-key": "error" }, error)];
  const props = { class: `field${spec.type === "boolean" ? " check" : ""}${spec.narrow ? " narrow" : ""}`, "data-key": `field-${spec.key}` };

  if (control.group) return h("fieldset", { ...props, "aria-describedby": described }, h("legend", null, spec.label), input, notes);
  const label = h("label", { for: id }, spec.label);
  return h("div", props, spec.type === "boolean" ? [input, label] : [label, input], notes);
}

// `between` stands after the common fields.
export function fieldList(specs, form, between) {
  const folded = specs.some((spec) => !spec.advanced) ? specs.filter((spec) => spec.advanced) : [];
  return [specs.filter((spec) => !folded.includes(spec)).map((spec) => field(spec, form)), between,
    folded.length > 0 && h("details", { class: "more", "data-key": "more" }, h("summary", null, "More options"), folded.map((spec) => field(spec, form))),
    form.error && !specs.some((spec) => spec.key === form.error.key) && h("p", { class: "error", role: "alert", tabindex: -1, "data-key": "error" }, form.error.text)];
}

// Moves the focus to the field that has the error. Call it after the form was drawn.
export function errorFocus(within) {
  const message = within.querySelector(".field > .error") || within.querySelector(".error[tabindex]");
  if (!message) return;
  message.closest("details")?.setAttribute("open", "");
  (message.closest(".field")?.querySelector("input, select, textarea") || message).focus();
  message.scrollIntoView({ block: "nearest" });
}

let dialogs = 0;

export function openDialog(title, ...content) {
  const id = `dialog${++dialogs}`, opener = document.activeElement?.closest(".menu")?.firstChild;
  const dialog = h("dialog", { id, "aria-labelledby": `${id}-title` }, h("h2", { id: `${id}-title` }, title), content);
  dialog.addEventListener("close", () => {
    dialog.remove();
    if (!document.querySelector("dialog")) opener?.focus(); // the menu has closed, so the browser cannot return to its item
  });
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export function infoDialog(title, ...content) {
  const dialog = openDialog(title, content, h("div", { class: "actions" }, button("Close", () => dialog.close())));
  dialog.scrollTop = 0; // the focus may be at the end
  return dialog;
}

// The dialog stays open until submit(values, changedKeys) has resolved, and shows what that throws. Without `submit` it only informs.
// `words` and `content` are fixed; preview(values) is drawn again with the form. ready(values) can hold the button back.
export function formDialog({ title, words, content, fields = [], preview, ready = () => true, does = "Save", danger, wide, submit }) {
  if (!document.querySelector("dialog")) clearLookups();
  const body = h("form", { novalidate: true, onsubmit: (event) => { event.preventDefault(); send(); } });
  const dialog = openDialog(title, words && h("p", null, words), content, body), form = { id: dialog.id, draft: {}, error: null, changed: draw };
  let busy = false;

  function draw() {
    const { specs, values } = resolve(fields, form.draft), risky = typeof danger === "function" ? danger(values) : danger;
    show(body, fieldList(specs, form, preview && h("div", { "data-key": "preview" }, preview(values))), h("div", { class: "actions", "data-key": "actions" },
      busy && h("span", { class: "quiet", role: "status" }, "Waiting for the cluster…"),
      button(submit && !busy ? "Cancel" : "Close", () => dialog.close(), { "data-key": "cancel" }),
      submit && h("button", { type: "submit", class: risky ? "danger" : "primary", "aria-disabled": (busy || !ready(values)) && "true", "data-key": "submit" }, typeof does === "function" ? does(values) : does)));
  }

  function refused(error) {
    const { specs, values } = resolve(fields, form.draft);
    form.error = formError(error, specs, values);
    busy = false;
    if (!dialog.open) return notice(`${title}: ${form.error.text}`, "bad");
    draw();
    errorFocus(body);
  }

  function send() {
    if (!submit || busy || !ready(resolve(fields, form.draft).values)) return;
    busy = true;
    form.error = null;
    draw();
    read(fields, form.draft).then(({ values, changed }) => submit(values, changed)).then(() => dialog.close(), refused);
  }

  dialog.classList.toggle("wide", Boolean(wide));
  addEventListener("drawn", draw);
  dialog.addEventListener("close", () => removeEventListener("drawn", draw));
  draw();
  const first = body.querySelector(danger === true ? "[data-key=cancel]" : "input:not([type=radio]), :checked, select, textarea, button");
  first.focus({ preventScroll: true });
  if (first.type === "text") first.select();
  return dialog;
}

// SPDX-License-Identifier: GPL-2.0-or-later
// The form and the summary of an object whose settings are rows of a table: a switch, share, backup job and the like.
import { nameField } from "/choices.js";
import { h } from "/dom.js";
import { formDialog, same, tableField, valueText } from "/form.js";

const stored = (row, object) => object?.settings[row.key] ?? row.default;

// A line for each setting that differs from its default.
export const settingLines = (rows, object) => rows.filter((row) => !same(stored(row, object), row.default))
  .map((row) => h("div", null, h("span", { class: "quiet" }, `${row.label}: `), valueText(row, stored(row, object))));

// Edits `object`, or without one adds an object. Takes the options of formDialog(), and:
//   rows      the table's rows for this kind of object
//   name      [stem, names in use] for a new object
//   adjust    by key: (field, values) => what stands for that field in the form. false hides the setting, which then gets its default
//   initial   by key: the values that a new object starts with
//   extra     further fields
//   send      (request, values) => promise, with request = { name, settings }
// An edit sends only the changed settings, so that another administrator's changes survive.
export function definitionDialog({ noun, verb = "Add", rows, object, name, adjust = {}, initial = {}, extra, send, preview, ...options }) {
  const fieldOf = (row) => tableField(row, object ? stored(row, object) : initial[row.key] ?? row.default);

  function request(values, changed) {
    const valueOf = (row) => (row.key in values ? values[row.key] : row.default);
    const differs = (row) => !same(valueOf(row), stored(row, object)) && (!object || !changed || changed.includes(row.key) || !(row.key in values));
    return { name: object?.name ?? values.name, settings: Object.fromEntries(rows.filter(differs).map((row) => [row.key, valueOf(row)])) };
  }

  return formDialog({ title: object ? `Edit ${noun} ${object.name}` : `${verb} ${noun}`, does: object ? "Save" : `${verb} ${noun}`,
    fields: [!object && name && nameField(...name), rows.map((row) => (values) => (adjust[row.key] ? adjust[row.key](fieldOf(row), values) : fieldOf(row))), extra],
    preview: preview && ((values) => preview(values, request(values))), submit: (values, changed) => send(request(values, changed), values), ...options });
}

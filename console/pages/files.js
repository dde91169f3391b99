// SPDX-License-Identifier: GPL-2.0-or-later
// The file browser of a volume, also used to choose a file.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { bytes, clock } from "/format.js";
import { grid } from "/grid.js";
import { confirm, submit } from "/plan.js";
import { loaded, query, redraw } from "/query.js";
import { uploadButton } from "/upload.js";
import { button, link } from "/widgets.js";

const directories = new Map(); // volume -> path components of the open directory

async function allPages(verb, members) {
  let reply = await ask(verb, members), files = reply.files;
  while (reply.more) {
    reply = await ask(verb, { ...members, after: files[files.length - 1].name });
    files = files.concat(reply.files);
  }
  return { files };
}

const directoryButton = (volume, directory) => button("New directory…", () => formDialog({
  title: `New directory in ${volume}/${directory}`, does: "Create", fields: [{ key: "directory", label: "Name", required: true }],
  submit: (values) => submit("New directory", "volume-mkdir", { volume, path: directory + values.directory }) }));

const deleteButton = (volume, path, isDirectory) => button("Delete…", () => confirm({
  title: `Delete ${volume}/${path}?`, verb: "volume-file-delete", members: { volume, path }, does: "Delete",
  words: isDirectory ? "Only an empty directory can be deleted."
    : "The file is deleted permanently. A differencing disk or incremental backup that has this file as its parent becomes unusable." }), { "aria-label": `Delete ${path}` });

// With choose(path), file names are buttons.
export function fileBrowser(volume, choose) {
  const parts = directories.get(volume) || [], directory = parts.map((part) => `${part}/`).join("");
  const open = (text, to) => button(`${text}/`, () => { directories.set(volume, to); redraw(); }, { class: "link" });
  const name = (f) => (f.directory ? open(f.name, [...parts, f.name]) : choose ? button(f.name, () => choose(directory + f.name), { class: "link" }) : f.name);

  return h("div", { class: "files", "data-key": "files" },
    h("p", null, open(volume, []), parts.map((part, i) => open(part, parts.slice(0, i + 1)))),
    loaded(query("volume-files", { volume, path: parts.join("/") }, "", allPages), ({ files }) => grid({
      label: "Files", id: `files/${volume}/${directory}`, rows: files, sort: 0, text: (f) => f.name, empty: "The directory is empty.",
      tools: () => h("div", { class: "actions" }, directoryButton(volume, directory), uploadButton(volume, directory, choose)),
      columns: [["Name", name, null, (f) => (f.directory ? "d" : "f") + f.name], ["Size", (f) => (f.directory ? "–" : bytes(f.size)), "number", (f) => f.size],
        ["Modified", (f) => clock(f.modified_ms), null, (f) => f.modified_ms], ["Used by", (f) => link("vm", f.vm)],
        ...(choose ? [] : [["", (f) => !f.vm && deleteButton(volume, directory + f.name, f.directory), "controls"]])] })));
}

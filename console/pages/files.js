// SPDX-License-Identifier: GPL-2.0-or-later
// The file browser of a volume, also used to choose a file.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { bytes, clock } from "/format.js";
import { grid } from "/grid.js";
import { requestButton } from "/plan.js";
import { loaded, query } from "/query.js";
import { uploadButton } from "/upload.js";
import { button, link } from "/widgets.js";

// All pages of a directory.
export async function filesIn(verb, members) {
  let reply = await ask(verb, members), files = reply.files;
  while (reply.more) {
    reply = await ask(verb, { ...members, after: files[files.length - 1].name });
    files = files.concat(reply.files);
  }
  return { files };
}

const directoryButton = (volume, directory) => requestButton("New directory", { title: `New directory in ${volume}/${directory}`, does: "Create", verb: "volume-mkdir",
  fields: [{ key: "directory", label: "Name", required: true }], members: (values) => ({ volume, path: directory + values.directory }) });

const deleteButton = (volume, path, file) => requestButton("Delete", { name: `Delete… ${path}`, title: `Delete ${volume}/${path}?`, verb: "volume-file-delete", members: { volume, path }, danger: true,
  blocked: file.vm && `VM ${file.vm} uses the file`, effects: file.directory ? "Deletes the directory, if it is empty."
    : [`Deletes the file of ${bytes(file.size)} permanently.`, "A differencing disk or incremental backup that has this file as its parent becomes unusable."] });

// parts: the path of the open directory; open(parts) opens another. With choose(path), file names are buttons.
export function fileBrowser(volume, parts, { open, choose }) {
  const directory = parts.map((part) => `${part}/`).join("");
  const opener = (text, to) => button(`${text}/`, () => open(to), { class: "link" });
  const name = (f) => (f.directory ? opener(f.name, [...parts, f.name]) : choose ? button(f.name, () => choose(directory + f.name), { class: "link" }) : f.name);

  return h("div", { class: "files", "data-key": "files" },
    h("p", null, opener(volume, []), parts.map((part, i) => opener(part, parts.slice(0, i + 1)))),
    loaded(query("volume-files", { volume, path: parts.join("/") }, "", filesIn), ({ files }) => grid({
      label: "Files", id: `files/${volume}/${directory}`, addressed: !choose && "filter", rows: files, sort: 0, text: (f) => f.name, empty: "The directory is empty.",
      tools: () => h("div", { class: "actions" }, directoryButton(volume, directory), uploadButton(volume, directory, choose, choose && "a file")),
      columns: [["Name", name, null, (f) => (f.directory ? "d" : "f") + f.name], ["Size", (f) => (f.directory ? "–" : bytes(f.size)), "number", (f) => f.size],
        ["Modified", (f) => clock(f.modified_ms), null, (f) => f.modified_ms], ["Used by", (f) => (choose ? f.vm || "–" : link("vm", f.vm))],
        ...(choose ? [] : [["", (f) => deleteButton(volume, directory + f.name, f), "controls"]])] })));
}

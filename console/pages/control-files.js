// SPDX-License-Identifier: GPL-2.0-or-later
// The controls for a file on a volume, a directory of the nodes, and a backup target's location.
import { ask } from "/api.js";
import { LISTS, asked, fileVolumes, volumeField } from "/choices.js";
import { part, selectInput, textInput } from "/control-basic.js";
import { listNotes } from "/control-pick.js";
import { h } from "/dom.js";
import { fileBrowser } from "/files.js";
import { formDialog } from "/form.js";
import { bytes } from "/format.js";
import { clearLookups, redraw } from "/query.js";
import { uploadButton } from "/upload.js";
import { button } from "/widgets.js";

// The files of all volumes whose names have one of the endings, the newest first. A volume that cannot be read is named.
async function filesFind(verb, { find }) {
  const found = [], problems = [];
  for (const { name: volume } of fileVolumes()) {
    const reply = await ask(verb, { volume, find }).catch((e) => ({ files: [], problem: e.message }));
    found.push(...reply.files.map((file) => ({ ...file, name: `${volume}/${file.name}` })));
    if (reply.problem || reply.truncated) problems.push(`volume ${volume}: ${reply.problem || "too many files to search; use Browse"}`);
  }
  return { files: found.sort((a, b) => b.modified_ms - a.modified_ms), problems };
}

// spec.unused: a file that a VM has is not offered. spec.prefers: a pattern for the names that suit best.
function fileList(spec) {
  const usable = (file) => !(spec.unused && file.vm), rank = (file) => Number(Boolean(spec.prefers?.test(file.name)));
  let problems = [];
  const list = asked("volume-files", (reply) => {
    problems = reply.problems;
    return reply.files.filter(usable).sort((a, b) => rank(b) - rank(a)).map((file) => [file.name, `${file.name} (${bytes(file.size)})`]);
  }, `No ${spec.endings.replaceAll(",", ", ")} file is on the volumes. Upload one.`, { find: spec.endings }, filesFind);
  return { ...list, warning: problems.join("; ") };
}

function browse(spec, set) {
  const opened = {}; // by volume
  const dialog = formDialog({ title: `Choose: ${spec.label}`, fields: [volumeField()], wide: true, preview: ({ volume }) => volume && fileBrowser(volume, opened[volume] || [], {
    open: (parts) => { opened[volume] = parts; redraw(); },
    choose: (path) => { dialog.close(); set(`${volume}/${path}`); } }) });
}

export const fileSplit = (text) => ({ volume: text.split("/")[0], path: text.slice(text.indexOf("/") + 1) });

// VOLUME/PATH. An optional file is preselected only if it is one that the field prefers.
const file = {
  initial: (spec) => spec.value ?? fileList(spec).rows.find(([name]) => spec.required || spec.prefers?.test(name))?.[0] ?? "",
  render(spec, held, set, props) {
    const list = fileList(spec), [volume] = fileVolumes();
    const rows = [...(spec.required && held ? [] : [["", list.loading ? "Loading…" : spec.required ? "Choose…" : "None"]]), ...list.rows, ...(held && !list.rows.some(([name]) => name === held) ? [[held, held]] : [])];
    const uploaded = (path) => { clearLookups(); set(`${volume.name}/${path}`); };
    return [h("span", { class: "beside" }, selectInput(props, rows, held, set), volume && [button("Browse…", () => browse(spec, set), { "aria-label": `Browse… for ${spec.label}` }),
      uploadButton(volume.name, "", uploaded, spec.label)]), listNotes(list)];
  },
  parse: (spec, held) => held,
};

const OTHER = " other";

// The mounted shares, and with spec.volumes the volumes as VOLUME.
function places(spec) {
  const mounts = LISTS.mount();
  return spec.volumes ? { ...mounts, rows: [...mounts.rows, ...LISTS.volume().rows.map(([name, text, blocked]) => [name, `Volume ${text}`, blocked])] } : mounts;
}

// A place from the list and a directory below it, or a typed path. spec.below is the proposed subdirectory.
const directory = { group: true,
  initial(spec) {
    const { rows, loading } = places(spec), value = spec.value || "";
    if (!value && !spec.required) return { place: "", path: "" };
    const place = rows.find(([name]) => !value || `${value}/`.startsWith(`${name}/`))?.[0];
    return place ? { place, path: value ? value.slice(place.length + 1) : spec.below || "" } : { place: loading && !value ? "" : OTHER, path: value };
  },
  render(spec, { place, path }, set) {
    const list = places(spec), rows = [...(spec.required ? (place ? [] : [["", "Loading…"]]) : [["", "None"]]), ...list.rows, [OTHER, "Another directory…"]];
    return [h("span", { class: "parts" },
      part(spec.volumes ? "Share or volume" : "Share", selectInput({ name: spec.key }, rows, place, (chosen) => set({ place: chosen, path: chosen === OTHER || place === OTHER ? "" : path }))),
      place && part(place === OTHER ? "Directory on every node" : "Subdirectory (optional)", textInput({ name: `${spec.key}-path` }, path, (typed) => set({ place, path: typed })))), listNotes(list)];
  },
  parse: (spec, { place, path }) => (place === OTHER ? path.trim() : place && [place, path.trim().replace(/^\/+|\/+$/g, "")].filter(Boolean).join("/")),
};

// [key, label, prefix of the location, example of an address; none for a directory]
const KINDS = [["repo", "Encrypted repository on a share", "repo:"], ["s3", "Encrypted repository in an S3 bucket", "s3:", "https://s3.example.com/bucket"],
  ["nbd", "NBD server, unencrypted", "", "nbd://host/{name}"], ["images", "Image files on a share, unencrypted", ""]];
export const locationKind = (location) => (!location ? "repo" : location.match(/^(repo|s3|nbd)/)?.[1] || "images");
const kindRow = (kind) => KINDS.find(([key]) => key === kind);

// The kind of an existing target cannot change.
const location = { group: true,
  initial(spec) {
    const kind = locationKind(spec.value), [, , prefix, example] = kindRow(kind), rest = (spec.value || "").slice(prefix.length);
    return { kind, address: example ? rest : "", directory: directory.initial({ required: true, value: example ? "" : rest }) };
  },
  render: (spec, held, set) => [
    part("Type", selectInput({ name: `${spec.key}-kind` }, KINDS.filter(([key]) => !spec.value || key === held.kind).map(([key, label]) => [key, label]), held.kind, (kind) => set({ ...held, kind }))),
    kindRow(held.kind)[3] ? part("Address", textInput({ name: `${spec.key}-address`, placeholder: kindRow(held.kind)[3] }, held.address, (address) => set({ ...held, address })))
      : directory.render(spec, held.directory, (chosen) => set({ ...held, directory: chosen }))],
  parse(spec, held) {
    const [, , prefix, example] = kindRow(held.kind), rest = example ? held.address.trim() : directory.parse(spec, held.directory);
    return rest && (rest.startsWith(prefix) ? rest : prefix + rest);
  },
};

export const PLACES = { file, directory, location };

// SPDX-License-Identifier: GPL-2.0-or-later
// Uploads to a volume, in parts. An upload continues while the user works on other pages.
import { ask, sendBytes } from "/api.js";
import { h } from "/dom.js";
import { bytes } from "/format.js";
import { redraw, refresh } from "/query.js";
import { button, notice } from "/widgets.js";

const PART_BYTES = 4 * 2 ** 20;
const uploads = new Set();

addEventListener("beforeunload", (e) => uploads.size && e.preventDefault());

async function send(file, volume, path, done, purpose) {
  const target = { volume, path, size: file.size }, upload = { name: `${volume}/${path}`, size: file.size, offset: 0, cancelled: false, purpose };
  let reply = {};

  uploads.add(upload);
  try {
    while (!reply.complete && !upload.cancelled) {
      redraw();
      reply = await sendBytes("volume-upload", { ...target, offset: upload.offset }, file.slice(upload.offset, upload.offset + PART_BYTES));
      target.id = reply.id;
      upload.offset = reply.offset;
    }
    notice(reply.complete ? `${upload.name} uploaded` : `Upload of ${upload.name} cancelled`);
  } catch (e) {
    notice(`Upload of ${upload.name} failed: ${e.message}`, "bad");
  }
  if (reply.complete) done(path);
  else if (target.id) await ask("volume-upload", { ...target, cancel: true }).catch((e) => notice(`The partial upload was not removed: ${e.message}`, "bad"));
  uploads.delete(upload);
  refresh();
}

// `directory` is empty or ends with a slash. done(path) is called for a complete upload.
// A form names its field as `purpose`, and gets the progress beside the button, because a dialog covers the page's own.
export const uploadButton = (volume, directory, done = () => {}, purpose = "") => h("span", { class: "uploader", "data-key": "upload" },
  button("Upload…", (e) => e.target.nextSibling.click(), { "aria-label": purpose && `Upload… ${purpose}` }),
  h("input", { type: "file", name: "upload", hidden: true, multiple: !purpose, onchange: (e) => {
    for (const file of e.target.files) send(file, volume, directory + file.name, done, purpose);
    e.target.value = "";
  } }),
  [...uploads].filter((upload) => purpose && upload.purpose === purpose).map((upload) => h("small", { role: "status" }, ` ${Math.floor(100 * upload.offset / (upload.size || 1))} %`)));

export const isUploading = () => [...uploads].some((upload) => upload.purpose);

export const uploadProgress = () => [...uploads].map((upload) => h("div", { class: "upload" },
  h("div", { class: "tools" }, `Uploading ${upload.name}: ${bytes(upload.offset)} of ${bytes(upload.size)}`, button("Cancel upload", () => { upload.cancelled = true; })),
  h("progress", { max: upload.size || 1, value: upload.offset, "aria-label": `Upload of ${upload.name}` })));

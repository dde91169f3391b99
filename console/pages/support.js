// SPDX-License-Identifier: GPL-2.0-or-later
// Downloads the support report of the whole cluster.
import { ask, pause } from "/api.js";
import { fileSave } from "/download.js";
import { button, notice } from "/widgets.js";

const POLL_MS = 2000;
let running = false;

async function download(cluster) {
  const parts = [];
  let reply = await ask("support-report"), offset = 0;

  notice("The nodes are collecting the report. This can take a few minutes.");
  while (!reply.complete) {
    if (!reply.data) await pause(POLL_MS);
    reply = await ask("support-report", { id: reply.id, offset });
    parts.push(Uint8Array.from(reply.data?.match(/../g) ?? [], (pair) => parseInt(pair, 16)));
    offset += parts.at(-1).length;
  }
  fileSave(`holdfast-${cluster}.tar.gz`, parts);
}

export const reportButton = (s) => button("Download support report", () => {
  if (running) return;
  running = true;
  download(s.cluster).catch((e) => notice(`Support report: ${e.message}`, "bad")).finally(() => { running = false; });
});

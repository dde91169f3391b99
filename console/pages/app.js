// SPDX-License-Identifier: GPL-2.0-or-later
// The frame around the pages: who is logged in, which page the address names, and drawing it again when something has changed.
import * as access from "/access.js";
import * as account from "/account.js";
import { addressParts } from "/address.js";
import { logout, me, resume } from "/api.js";
import * as cluster from "/cluster.js";
import * as create from "/create.js";
import { h, show } from "/dom.js";
import * as drill from "/drill.js";
import * as events from "/events.js";
import * as firstRun from "/first-run.js";
import { span } from "/format.js";
import { header, permitted, side } from "/frame.js";
import * as importing from "/import.js";
import { live, start, stop } from "/live.js";
import * as login from "/login.js";
import * as networks from "/networks.js";
import * as backupFiles from "/backup-files.js";
import * as backups from "/backups.js";
import * as replicas from "/replicas.js";
import * as node from "/node.js";
import * as nodes from "/nodes.js";
import * as overview from "/overview.js";
import { clearQueries } from "/query.js";
import * as resources from "/resources.js";
import { turnOff } from "/screen.js";
import * as setup from "/setup.js";
import * as storage from "/storage.js";
import * as tasks from "/tasks.js";
import { hangUp } from "/terminal.js";
import { uploadProgress } from "/upload.js";
import * as vm from "/vm.js";
import * as vms from "/vms.js";
import * as volume from "/volume.js";

const pages = { "": overview, setup, vms, vm, "new-vm": create, import: importing, nodes, node, storage, volume, networks, backups, "backup-files": backupFiles, replicas, resources, tasks, events, drill, cluster, access, account };
const place = (id) => document.getElementById(id), main = place("main");
let why = "", due = false;

function route() {
  const [page, name = "", tab, ...rest] = addressParts();
  if (!Object.keys(pages).includes(page) || !permitted(page)) {
    if (!me.limited) return { id: "", page: overview };
    return me.totp === "required" ? { id: "account", page: account } : { id: "vms", page: vms };
  }
  return { id: page, page: pages[page], name, tab, rest };
}

function connecting() {
  return [h("h1", { tabindex: -1 }, "Connecting to the cluster…"), h("p", { class: "quiet" }, live.trouble || "Waiting for this node's first answer.")];
}

function outsider(s) {
  if (s.addresses) return firstRun.view({ status: s });
  return [h("h1", { tabindex: -1 }, s.state === "no-room" ? "This node is inactive" : "This node is not in a cluster"),
    h("p", null, s.trouble || "Run clusterctl cluster create or clusterctl cluster join.")];
}

function draw() {
  due = false;
  const where = route(), s = live.status;
  const stale = live.trouble && s;

  show(place("top"), me.user && header(s, async () => { await logout(); leave("You are logged out."); }));
  show(place("side"), me.user && side(s, where));
  show(place("banner"), stale && h("p", { class: "stale" }, `This data is ${span(Date.now() - live.at)} old: ${live.trouble}.`), uploadProgress());
  show(place("running"), me.user && s && tasks.runningTasks(s));
  if (!me.user) {
    document.title = "Log in – Holdfast";
    show(main, login.view(why, enter, redraw));
    return;
  }
  document.title = `${where.page.title(where)} – ${s?.cluster || "Holdfast"}`;
  show(main, where.page === account ? account.view() : !s ? connecting() : ["not-in-cluster", "no-room"].includes(s.state) || s.addresses ? outsider(s)
    : where.page.view({ ...where, status: s, live, redraw }));
  dispatchEvent(new Event("drawn"));
}

// Several changes at once are one drawing.
function redraw() {
  if (due) return;
  due = true;
  setTimeout(draw, 0);
}

function enter() {
  why = "";
  start(redraw);
  redraw();
}

function pageClose() {
  hangUp();
  turnOff();
  clearQueries();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

function leave(text) {
  why = text;
  Object.assign(me, { user: "", role: "", csrf: "" });
  pageClose();
  stop();
  redraw();
}

addEventListener("redraw", redraw);
addEventListener("logged-out", (e) => leave(e.detail || "The session has expired. Log in again."));
addEventListener("stream-broke", () => me.user && resume().catch(() => {}));
addEventListener("hashchange", () => {
  pageClose();
  main.replaceChildren();
  draw();
  scrollTo(0, 0);
  (main.querySelector("h1") || main).focus({ preventScroll: true });
});
setInterval(() => me.user && live.status && redraw(), 10000); // ages go on

resume().then(enter, redraw);

// SPDX-License-Identifier: GPL-2.0-or-later
// The frame around the pages: who is logged in, which page the address names, and drawing it again when something has changed.
import * as account from "/account.js";
import { logout, me, resume } from "/api.js";
import * as cluster from "/cluster.js";
import * as create from "/create.js";
import { h, patch } from "/dom.js";
import * as drill from "/drill.js";
import * as events from "/events.js";
import * as firstRun from "/first-run.js";
import { span } from "/format.js";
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
import * as storage from "/storage.js";
import * as tasks from "/tasks.js";
import { hangUp } from "/terminal.js";
import { uploadProgress } from "/upload.js";
import * as vm from "/vm.js";
import * as vms from "/vms.js";
import * as volume from "/volume.js";
import { button } from "/widgets.js";

const pages = { "": overview, vms, vm, "new-vm": create, import: importing, nodes, node, storage, volume, networks, backups, "backup-files": backupFiles, replicas, resources, tasks, events, drill, cluster, account };
// For a role that is limited to tags.
const LIMITED_PAGES = ["vms", "vm", "tasks", "events", "account"];
const permitted = (id) => !me.limited || LIMITED_PAGES.includes(id);
// A label, its page, and the pages below it.
const NAVIGATION = [["Overview", ""], ["VMs", "vms", "vm", "new-vm", "import"], ["Nodes", "nodes", "node"], ["Storage", "storage", "volume"],
  ["Networks", "networks"], ["Backups", "backups", "backup-files"], ["Replicas", "replicas"],
  ["Resources", "resources"], ["Tasks", "tasks"], ["Events", "events"], ["Drill", "drill"], ["Cluster", "cluster"]];
const main = document.getElementById("main"), top = document.getElementById("top"), banner = document.getElementById("banner");
let why = "", due = false;

function route() {
  const [page, name, tab] = location.hash.replace(/^#\/?/, "").split("/");
  let decoded = "";
  try {
    decoded = decodeURIComponent(name || "");
  } catch { /* an address that somebody typed */ }
  if (!permitted(page)) return me.totp === "required" ? { id: "account", page: account } : { id: "vms", page: vms };
  return { id: page, page: pages[page] || overview, name: decoded, tab };
}

const wrap = (...content) => h("div", null, content).childNodes;

function frame(where) {
  const item = ([text, ...ids]) => h("a", { href: `#/${ids[0]}`, "aria-current": ids.includes(where.id) ? "page" : null }, text);

  patch(top, me.user ? wrap(
    h("a", { class: "brand", href: "#/" }, h("img", { src: "/holdfast.svg", alt: "", width: 24, height: 24 }), live.status?.cluster || "Holdfast"),
    h("nav", { "aria-label": "Pages" }, NAVIGATION.filter(([, id]) => permitted(id)).map(item)),
    h("div", { class: "user" }, h("span", null, h("a", { href: "#/account" }, me.user), me.role === "admin" ? "" : me.role === "operator" ? " (operator)" : " (read-only)"),
      button("Log out", async () => { await logout(); leave("You are logged out."); }))) : []);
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

  frame(where);
  patch(banner, wrap(stale && h("p", { class: "stale" }, `This data is ${span(Date.now() - live.at)} old: ${live.trouble}.`), uploadProgress()));
  if (!me.user) {
    document.title = "Log in – Holdfast";
    patch(main, wrap(login.view(why, enter, redraw)));
    return;
  }
  document.title = `${where.page.title(where)} – ${s?.cluster || "Holdfast"}`;
  patch(main, wrap(where.page === account ? account.view() : !s ? connecting() : ["not-in-cluster", "no-room"].includes(s.state) || s.addresses ? outsider(s)
    : where.page.view({ status: s, live, name: where.name, tab: where.tab, redraw })));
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

function leave(text) {
  why = text;
  Object.assign(me, { user: "", role: "", csrf: "" });
  hangUp();
  turnOff();
  clearQueries();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  stop();
  redraw();
}

addEventListener("redraw", redraw);
addEventListener("logged-out", (e) => leave(e.detail || "The session has expired. Log in again."));
addEventListener("stream-broke", () => me.user && resume().catch(() => {}));
addEventListener("hashchange", () => {
  hangUp();
  turnOff();
  clearQueries();
  main.replaceChildren();
  draw();
  scrollTo(0, 0);
  main.querySelector("h1")?.focus({ preventScroll: true });
});
setInterval(() => me.user && live.status && redraw(), 10000); // ages go on

resume().then(enter, redraw);

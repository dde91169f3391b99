// SPDX-License-Identifier: GPL-2.0-or-later
// The file locks of one volume, on all nodes.
import { h } from "/dom.js";
import { loaded, query, refresh, silentNodes } from "/query.js";
import { button, link, section, table } from "/widgets.js";

const COLUMNS = [
  ["File", (lock) => lock.path ?? `inode ${lock.inode}`],
  ["Node", (lock) => link("node", lock.node)],
  ["Process", (lock) => `${lock.command ?? "exited"} (${lock.pid})`],
  ["Lock", (lock) => `${lock.type} ${lock.mode}`],
  ["Bytes", (lock) => `${lock.start}–${lock.end ?? "EOF"}`],
  ["State", (lock) => h("span", { class: `state ${lock.waiting ? "warn" : "good"}` }, lock.waiting ? "waiting" : "held")],
];

export const lockList = (volume) => section("File locks", "locks",
  h("div", { class: "tools" }, button("Refresh", refresh)),
  loaded(query("volume-locks"), ({ nodes, ...reply }) => [
    table("File locks", COLUMNS, nodes.flatMap(({ node, locks }) => locks.filter((lock) => lock.volume === volume).map((lock) => ({ ...lock, node }))), "No locks were reported."),
    ...nodes.filter(({ more }) => more).map(({ node, more }) => h("p", null, `Node ${node} has ${more} more locks that are not listed.`)),
    silentNodes(reply, "The locks"),
  ]));

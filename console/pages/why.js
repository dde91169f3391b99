// SPDX-License-Identifier: GPL-2.0-or-later
// The answer to `clusterctl why`, asked anew when its object has changed.
import { look } from "/api.js";
import { h } from "/dom.js";
import { clock } from "/format.js";
import { section } from "/widgets.js";
import { consoleWords } from "/words.js";

const SHOWN = 5;

let asked = "", text = "", failed = false;

function localTime(line) {
  const [, day, time, rest] = line.match(/^(\S+) (\S+) UTC (.*)/) || [];
  return rest ? [h("span", { class: "quiet" }, clock(Date.parse(`${day}T${time}Z`))), " ", rest] : line;
}

export function why(object, thing, redraw) {
  const key = [object, thing.name, thing.state, thing.reason, thing.node, thing.owner, thing.tolerance?.reason].join("\n");

  if (key !== asked) {
    if (asked.split("\n")[1] !== thing.name) text = "";
    asked = key;
    look("why", { object, name: thing.name }).then((reply) => {
      if (asked !== key) return;
      text = [reply.text, reply.here && `On this node: ${reply.here}`, reply.missing && `Changes are blocked on this node: ${reply.missing}`].filter(Boolean).join("\n");
      failed = false;
      redraw();
    }, (e) => {
      text = e.message;
      failed = true;
      redraw();
    });
  }
  // What is indented is how it came to that, the latest first.
  const lines = consoleWords(text).split("\n"), now = lines.filter((l) => !l.startsWith(" ")), before = lines.filter((l) => l.startsWith(" "));
  const steps = (list) => h("ul", { class: "before" }, list.map((l) => h("li", null, localTime(l.trim()))));

  return section("Reason for the current state", "why",
    h("p", { class: failed ? "error" : "reason" }, text ? now.join("\n") : "Loading…"),
    before.length ? h("h3", null, "History, latest first") : null,
    before.length ? steps(before.slice(0, SHOWN)) : null,
    before.length > SHOWN ? h("details", null, h("summary", null, `${before.length - SHOWN} more`), steps(before.slice(SHOWN))) : null);
}

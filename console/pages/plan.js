// SPDX-License-Identifier: GPL-2.0-or-later
// Changes: what will happen is shown first, and nothing is done before somebody has agreed; then the job is followed to its end.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { span } from "/format.js";
import { button, notice } from "/widgets.js";

const METHODS = {
  live: "moves live", quick: "is saved, moved and restored", restart: "starts again elsewhere", stop: "stops", delete: "is deleted",
  owner: "gets another owner", remove: "is taken out", grow: "gets a larger disk", set: "changes", stays: "STAYS", waits: "WAITS",
};

// One job until it is over: a change on its way is also in the status, so the page shows it meanwhile.
async function follow(title, reply) {
  if (!reply.job) {
    notice(`${title}: ${reply.text || "done"}`);
    return;
  }
  for (;;) {
    let answer;
    try {
      answer = await ask("job", { id: reply.job, wait_ms: 10000 });
    } catch (e) {
      if (["EAGAIN", "ENOTCONN", "EPIPE"].includes(e.code)) {
        await new Promise((done) => setTimeout(done, 2000));
        continue;
      }
      notice(`${title}: ${e.message}`, "bad");
      return;
    }
    if (answer.job.state === "running") continue;
    notice(`${title}: ${answer.job.text || "done"}`, answer.job.state === "done" ? "good" : "bad");
    return;
  }
}

// Without questions: for what takes nothing away.
export async function change(title, verb, members) {
  try {
    const reply = await ask(verb, members);
    follow(title, reply);
    return reply;
  } catch (e) {
    notice(`${title}: ${e.message}`, "bad");
    return null;
  }
}

function step(item) {
  const way = item.from && item.to && item.from !== item.to ? `${item.from} → ${item.to}` : item.to || item.from || "";
  return h("li", { class: item.blocker ? "blocked" : null },
    h("strong", null, `${item.object} ${item.name}`), ` ${METHODS[item.method] || item.method}`, way ? h("span", { class: "way" }, way) : null,
    h("span", { class: "quiet" }, item.blocker || (item.end_ms ? `${span(item.begin_ms)} to ${span(item.end_ms)}, ${item.measured ? "as measured" : "assumed"}` : "")),
    (item.disks || []).map((d) => h("span", { class: "loss" }, `its disk ${d.volume}/${d.path} is deleted`)),
    (item.steps || []).map((s) => h("span", { class: "quiet" }, s)));
}

function planShow(plan) {
  return [
    plan.items.length ? h("ol", { class: "plan" }, plan.items.map(step)) : h("p", null, "No VM and no volume is affected."),
    ...(plan.unchecked ? [h("p", { class: "quiet" }, `Not checked for a viewer: ${plan.unchecked}.`)] : []),
    h("p", { class: plan.finished ? "quiet" : "strong" },
      plan.finished ? (plan.items.length ? `Done after about ${span(plan.end_ms)}.` : "") : "Not all of it can be done: what is marked stays as it is, the rest is done."),
  ];
}

// { title, verb, members, does, words, planned, gentle }: `words` say what the change means, `planned` that clusterd can make a
// plan of it, `does` is on the button (without it there is nothing to do but to read), `gentle` that nobody notices it. Resolves
// to clusterd's reply, or null.
export function confirm({ title, verb, members, words, planned, does, gentle }) {
  return new Promise((resolve) => {
    const body = h("div", { "aria-live": "polite" }, words ? h("p", null, words) : null);
    const go = button(does || "", () => dialog.close("go"), { class: gentle ? "primary" : "danger", disabled: planned });
    const dialog = h("dialog", { "aria-labelledby": "dialog-title" }, h("h2", { id: "dialog-title" }, title), body,
      h("div", { class: "actions" }, button(does ? "Cancel" : "Close", () => dialog.close(""), { autofocus: true }), does ? go : null));

    dialog.addEventListener("close", async () => {
      dialog.remove();
      resolve(dialog.returnValue === "go" ? await change(title.replace(/\?$/, ""), verb, members) : null);
    });
    document.body.append(dialog);
    dialog.showModal();
    if (!planned) return;
    const waits = h("p", { class: "quiet" }, "Working out what would happen…");
    body.append(waits);
    ask(verb, { ...members, plan: true }).then((plan) => {
      waits.replaceWith(...planShow(plan));
      go.disabled = false;
    }, (e) => waits.replaceWith(h("p", { class: "error", role: "alert" }, e.message)));
  });
}

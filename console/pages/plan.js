// SPDX-License-Identifier: GPL-2.0-or-later
// Changes: what will happen is shown first, and nothing is done before somebody has agreed; then the job is followed to its end.
import { ask, me } from "/api.js";
import { h } from "/dom.js";
import { span } from "/format.js";
import { refresh } from "/query.js";
import { button, notice } from "/widgets.js";

const METHODS = {
  live: "migrates live", quick: "is saved, moved and restored", restart: "restarts on another node", stop: "stops", delete: "is deleted",
  owner: "gets another owner", remove: "is removed", grow: "gets a larger disk", set: "changes", stays: "cannot move", waits: "must wait",
  takeover: "continues on its standby",
};

// Resolves to the result text of the task that `reply` names, and throws if the task fails.
export async function finished(reply) {
  while (reply.job) {
    const answer = await ask("job", { id: reply.job, wait_ms: 10000 }).catch((e) => {
      if (!["EAGAIN", "ENOTCONN", "EPIPE"].includes(e.code)) throw e;
      return new Promise((done) => setTimeout(done, 2000));
    });
    if (!answer || answer.job.state === "running") continue;
    if (answer.job.state !== "done") throw new Error(answer.job.text || answer.job.state);
    return answer.job.text;
  }
  return reply.text;
}

export const complete = async (verb, members) => finished(await ask(verb, members));

const about = (title, text) => (text.toLowerCase().startsWith(title.toLowerCase()) ? text : `${title}: ${text}`);

// Throws if the cluster refuses the request. The task's result follows as a notice.
export async function submit(title, verb, members) {
  const reply = await ask(verb, members);
  finished(reply).then((text) => notice(about(title, text || "done")), (e) => notice(about(title, e.message), "bad")).then(refresh);
  return reply;
}

// Like submit(), but a refusal is a notice too.
export const change = (title, verb, members) => submit(title, verb, members).catch((e) => notice(about(title, e.message), "bad"));

function step(item) {
  const way = item.from && item.to && item.from !== item.to ? `${item.from} → ${item.to}` : item.to || item.from || "";
  return h("li", { class: item.blocker ? "blocked" : null },
    h("strong", null, `${item.object === "vm" ? "VM" : item.object} ${item.name}`), ` ${METHODS[item.method] || item.method}`, way ? h("span", { class: "way" }, way) : null,
    h("span", { class: "quiet" }, item.blocker || (item.end_ms ? `${span(item.begin_ms)} to ${span(item.end_ms)}, ${item.measured ? "as measured" : "assumed"}` : "")),
    (item.disks || []).map((d) => h("span", { class: "loss" }, `disk ${d.volume}/${d.path} is deleted`)),
    (item.steps || []).map((s) => h("span", { class: "quiet" }, s)));
}

function planShow(plan) {
  return [
    plan.items.length ? h("ol", { class: "plan" }, plan.items.map(step)) : h("p", null, "No VM and no volume is affected."),
    ...(plan.unchecked ? [h("p", { class: "quiet" }, `Not checked for your role: ${plan.unchecked}.`)] : []),
    h("p", { class: plan.finished ? "quiet" : "strong" },
      plan.finished ? (plan.items.length ? `Estimated duration: ${span(plan.end_ms)}.` : "") : "The marked steps are blocked. The other steps will run."),
  ];
}

// { title, verb, members, does, words, planned, gentle }: `words` say what the change means, `planned` that clusterd can make a
// plan of it, `does` is on the button (without it there is nothing to do but to read), `gentle` that nobody notices it. Resolves
// to clusterd's reply, or null.
export function confirm({ title, verb, members, words, planned: hasPlan, does, gentle }) {
  const planned = hasPlan && !me.limited; // a plan lists other VMs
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
    const waits = h("p", { class: "quiet" }, "Calculating the plan…");
    body.append(waits);
    // The plan of volume-grow is a task, because the nodes must read the LUN.
    ask(verb, { ...members, plan: true }).then(async (plan) => (plan.items ? planShow(plan) : [h("p", null, await finished(plan))])).then((shown) => {
      waits.replaceWith(...shown);
      go.disabled = false;
    }, (e) => waits.replaceWith(h("p", { class: "error", role: "alert" }, e.message)));
  });
}

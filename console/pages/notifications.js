// SPDX-License-Identifier: GPL-2.0-or-later
// The recipients of notifications.
import { ask } from "/api.js";
import { requestButton } from "/plan.js";
import { loaded, query } from "/query.js";
import { action, adminActions, notice, table } from "/widgets.js";

const FIELDS = [{ key: "kind", label: "Send by", type: "choice", choices: [["mail", "Mail"], ["webhook", "Webhook"]] },
  ({ kind }) => (kind === "mail" ? { key: "to", label: "Mail address", required: true, help: "The nodes send it with their sendmail program" } : { key: "to", label: "URL", required: true, placeholder: "https://" }),
  { key: "level", label: "Minimum severity", type: "choice", choices: [["info", "Everything, also recoveries"], ["warning", "Warnings and errors"], ["error", "Only errors"]], value: "warning" }];

async function test(to) {
  for (const result of (await ask("notify-test", { to })).results) notice(`${result.to}: ${result.error || "test notification sent"}`, result.error ? "bad" : "good");
}

export const recipients = () => query("notify-list");

export const notifications = () => [
  adminActions(requestButton("Add recipient", { verb: "notify-add", subject: "Notifications", fields: FIELDS,
    members: ({ kind, to, level }) => ({ to: kind === "mail" ? `mail:${to.replace(/^mail(to)?:/, "")}` : to, level }) })),
  loaded(recipients(), (reply) => table("Recipients", [["Recipient", (r) => r.to], ["Minimum severity", (r) => r.level], ["Sent by", (r) => r.node], ["Last error", (r) => r.trouble || "none", "why"],
    ["", (r) => adminActions(action("Test", () => test(String(r.number)), { name: `Test ${r.to}` }),
      requestButton("Remove", { name: `Remove… ${r.to}`, title: `Remove recipient ${r.to}?`, verb: "notify-remove", members: { to: String(r.number) }, danger: true,
        effects: reply.receivers.length > 1 ? `${r.to} is no longer notified.` : "Nobody is notified of failures afterwards." })), "controls"],
  ], reply.receivers, "No recipients are configured."))];

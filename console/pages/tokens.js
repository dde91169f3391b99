// SPDX-License-Identifier: GPL-2.0-or-later
// The cluster's API tokens.
import { ask } from "/api.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { confirm } from "/plan.js";
import { loaded, query, refresh } from "/query.js";
import { button, table } from "/widgets.js";

export const ROLE_FIELDS = [{ key: "role", label: "Role", type: "choice", choices: ["viewer", "operator", "admin"] },
  { key: "tags", label: "Tags", optional: true, help: "Limits the role to VMs with any of these tags, separated by commas" }];
const FIELDS = [{ key: "name", label: "Name", required: true }, ...ROLE_FIELDS,
  { key: "days", label: "Lifetime", unit: "days", type: "integer", optional: true, help: "Empty for a token that does not expire" }];
const date = (ms) => (ms ? new Date(ms).toLocaleDateString() : "never");

const create = () => formDialog({ title: "Create API token", does: "Create", fields: FIELDS, submit: async (values) => {
  const { token } = await ask("token-create", values);
  infoDialog(`API token ${values.name}`, h("p", null, "Copy the token now. It is shown only once."), h("code", { class: "copy" }, token));
  refresh();
} });

const revoke = (name) => confirm({ title: `Revoke token ${name}?`, verb: "token-revoke", members: { name }, does: "Revoke", words: "Programs that use this token lose access." });

export const tokens = () => [
  h("div", { class: "actions" }, button("Create token…", create), h("span", { class: "quiet" }, "A token is valid on every node.")),
  loaded(query("token-list"), (reply) => table("API tokens", [["Token", (t) => t.name], ["Role", (t) => t.role], ["Tags", (t) => t.tags || "all VMs"], ["Created by", (t) => t.user], ["Created", (t) => date(t.created_ms)],
    ["Expires", (t) => date(t.expires_ms)], ["", (t) => button("Revoke…", () => revoke(t.name)), "controls"]], reply.tokens, "The cluster has no API tokens."))];

// SPDX-License-Identifier: GPL-2.0-or-later
// Who can use the console and the API: sessions, roles, second factors, the directory and API tokens.
import { ask } from "/api.js";
import { nameField, namesOf } from "/choices.js";
import { h } from "/dom.js";
import { formDialog, infoDialog } from "/form.js";
import { clock, list } from "/format.js";
import { requestButton } from "/plan.js";
import { loaded, query, refresh, silentNodes } from "/query.js";
import { action, adminActions, badge, button, copyable, heading, link, section, table, tabs } from "/widgets.js";

export const title = () => "Access";

const ROLES = [["viewer", "Viewer", false, "Sees everything, and changes nothing"], ["operator", "Operator", false, "Starts, stops and migrates VMs, and uses their displays and checkpoints"],
  ["admin", "Administrator", false, "Can do everything"]];
const BUILT_IN = { "holdfast-admin": "admin", "holdfast-operator": "operator", "holdfast-view": "viewer" };
const ROLE_FIELDS = [{ key: "role", label: "Role", control: "radio", choices: ROLES },
  ({ role }) => role !== "admin" && { key: "tags", label: "Only VMs with these tags", control: "tags", optional: true, help: "None selected: all VMs" }];
const scope = (row) => row.tags || "all VMs";
const removal = (does, what, options) => requestButton(does, { name: `${does}… ${what}`, title: `${does} ${what}?`, danger: true, ...options });

const SESSION_COLUMNS = [["User", (s) => s.user], ["Role", (s) => s.role], ["Node", (s) => s.node], ["From", (s) => s.from], ["Login", (s) => clock(s.login_ms)], ["Last use", (s) => clock(s.used_ms)],
  ["", ({ user, id, from }) => removal("End", `this session of ${user}`, { verb: "session-end", members: { name: user, id },
    effects: [`Logs ${user} out at ${from}.`, "The user can log in again unless the account is locked."] }), "controls"]];

const sessions = () => loaded(query("session-list"), (reply) => [silentNodes(reply, "The sessions"), table("Sessions", SESSION_COLUMNS, reply.sessions, "Nobody is logged in.")]);

// Changes the grant of `group`, or makes a new grant.
const grantButton = (group) => requestButton(group ? "Edit" : "Grant role", { name: group && `Edit… ${group.name}`, title: group ? `Role of group ${group.name}` : "Grant role", does: group ? "Save" : "Grant role", verb: "role-grant",
  fields: [!group && { key: "name", label: "Group", control: "user-group", required: true, other: "A group of the directory…", help: "A directory usually does not list its groups" },
    { ...ROLE_FIELDS[0], value: group?.role }, (values) => ROLE_FIELDS[1](values) && { ...ROLE_FIELDS[1](values), value: group?.tags },
    { key: "require_totp", label: "Require a second factor", type: "boolean", value: group?.require_totp }], members: (values) => ({ name: group?.name, ...values }) });

const GROUP_COLUMNS = [["Group", (g) => [g.name, g.name in BUILT_IN && h("span", { class: "tag" }, "built in")]], ["Role", (g) => g.role], ["Tags", scope], ["Second factor", (g) => (g.require_totp ? "required" : "optional")],
  ["", (g) => adminActions(grantButton(g), !g.implicit && removal("Revoke", `the role of group ${g.name}`, { verb: "role-revoke", members: { name: g.name },
    effects: g.name in BUILT_IN ? `The group returns to the ${BUILT_IN[g.name]} role for all VMs, without a second factor.` : "Sessions that rely on this role end within a minute." })), "controls"]];

const roles = () => [adminActions(grantButton()), loaded(query("role-list"), ({ groups }) => table("Groups", GROUP_COLUMNS,
  [...Object.entries(BUILT_IN).filter(([name]) => !namesOf(groups).includes(name)).map(([name, role]) => ({ name, role, implicit: true })), ...groups]))];

const USER_COLUMNS = [["User", (u) => u.name], ["State", (u) => (u.locked ? "locked since a restore" : u.confirmed ? "on" : "not confirmed")], ["Recovery codes left", (u) => u.recovery_codes], ["Wrong codes", (u) => u.failures],
  ["", ({ name }) => removal("Reset", `the second factor of ${name}`, { verb: "totp-reset", members: { name }, effects: "The password alone is then enough to set up a new second factor." }), "controls"]];

const factors = () => loaded(query("totp-list"), (reply) => table("Second factors", USER_COLUMNS, reply.users, ["No user has a second factor. ", h("a", { href: "#/account" }, "Set up your own")]));

const DIRECTORY_STATES = { online: ["good", "online"], offline: ["bad", "offline"], none: ["off", "no directory"] };
const DIRECTORY_COLUMNS = [["Node", (n) => link("node", n.node)], ["State", (n) => badge(...(DIRECTORY_STATES[n.state] || ["warn", "unknown"]))], ["Service", (n) => n.service || "–"],
  ["Domains", (n) => list(n.domains.map((d) => `${d.name}${d.online === false ? " (offline)" : ""}`))], ["Local administrators", (n) => list(n.administrators)], ["Details", (n) => n.text, "why"]];

const directory = () => section("LDAP or Active Directory", "directory", h("p", { class: "quiet" }, "A local administrator can log in while the directory is down."),
  loaded(query("directory-show"), (reply) => [silentNodes(reply, "The directory"), table("Directory", DIRECTORY_COLUMNS, reply.nodes, "No node has answered.")]));

const date = (ms) => (ms ? new Date(ms).toLocaleDateString() : "never");
const LIFETIMES = [["30", "30 days"], ["90", "90 days"], ["365", "1 year"], ["", "Does not expire"]];

const tokenDialog = (existing) => formDialog({ title: "Create API token", does: "Create",
  fields: [nameField("token", namesOf(existing)), ROLE_FIELDS, { key: "days", label: "Lifetime", type: "choice", choices: LIFETIMES, value: "365" }],
  async submit({ days, ...values }) {
    const { token } = await ask("token-create", { ...values, days: Number(days) || undefined });
    infoDialog(`API token ${values.name}`, h("p", null, "Copy the token now. It is shown only once."), copyable(token));
    refresh();
  } });

const tokens = () => loaded(query("token-list"), (reply) => [adminActions(action("Create token…", () => tokenDialog(reply.tokens)), h("span", { class: "quiet" }, "A token is valid on every node.")),
  table("API tokens", [["Token", (t) => t.name], ["Role", (t) => t.role], ["Tags", scope], ["Created by", (t) => t.user], ["Created", (t) => date(t.created_ms)], ["Expires", (t) => date(t.expires_ms)],
    ["", ({ name }) => removal("Revoke", `token ${name}`, { verb: "token-revoke", members: { name }, effects: "Programs that use this token lose access." }), "controls"]], reply.tokens, "The cluster has no API tokens.")]);

export const view = ({ name }) => [heading(title(), button("Refresh", refresh)), tabs("#/access", name, [
  ["", "Sessions", sessions], ["roles", "Roles", roles], ["factors", "Second factors", factors], ["directory", "Directory", directory], ["tokens", "API tokens", tokens]])];

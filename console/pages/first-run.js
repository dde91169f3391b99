// SPDX-License-Identifier: GPL-2.0-or-later
// A node in no cluster, or one that was removed from its cluster: create a cluster, or join one.
import { ask, me } from "/api.js";
import { h } from "/dom.js";
import { formDialog, openDialog } from "/form.js";
import { stop } from "/live.js";
import { errorText } from "/query.js";
import { action, adminActions, button, heading, section } from "/widgets.js";

const addressField = (status, key) => ({ key, label: "Address of this node", type: "choice", required: true,
  choices: status.addresses.map(({ address, nic, default_route: first }) => [address, `${address} (${nic}${first ? ", default route" : ""})`]),
  help: "The nodes reach each other at this address, so it must be fixed" });

// The console's certificate has changed, and only a reload lets the browser ask about the new one.
function reloadDialog(title, next, { fingerprint, warning, added_to_group: group }) {
  stop();
  const dialog = openDialog(title,
    warning && h("p", { class: "error", role: "alert" }, warning),
    group && h("p", null, `Your account ${me.user} is now in the group ${group} on this node, and so keeps the admin role.`),
    fingerprint && [h("p", null, "The console now has a certificate of the cluster. If the browser shows a warning, compare this SHA-256 fingerprint:"),
      h("p", null, h("code", { class: "copy" }, fingerprint))],
    h("p", null, next), h("div", { class: "actions" }, button("Reload", () => dialog.close(), { class: "primary" })));
  dialog.addEventListener("close", () => location.reload());
}

const create = (status) => formDialog({ title: "Create cluster", does: "Create cluster",
  words: `${status.host_name} becomes the first node of the cluster.`,
  fields: [{ key: "name", label: "Cluster name", type: "name", required: true, help: "Letters, digits, and . _ -" }, addressField(status, "address")],
  async submit(values) {
    const reply = await ask("cluster-create", values);
    history.replaceState(null, "", "#/setup");
    reloadDialog(`Cluster ${values.name} created`, "Reload the page. The setup guide then leads through the next steps.", reply);
  } });

const join = (status) => formDialog({ title: "Join cluster", does: "Join cluster",
  words: `In the console of a member, open Nodes > Add node, enter the host name ${status.host_name}, and copy the join information.`,
  fields: [{ key: "token", label: "Join information", type: "prose", required: true }, addressField(status, "own_address")],
  submit: async (values) => {
    const reply = await ask("cluster-join", values);
    if (reply.restarts) reloadDialog("Previous cluster's files deleted", "This node has not joined yet. Reload the page, and join with the same join information.", reply);
    else reloadDialog("Cluster joined", "Reload the page, and log in again: the cluster's roles and second factors now apply.", reply);
  } });

export function view({ status }) {
  const obstacle = status.host_name_error || (status.addresses.length ? "" : "this node has no network address");
  const offer = (id, title, text, label, open) => section(title, id, h("p", null, text),
    adminActions(action(label, () => open(status), { primary: true, local: true, blocked: obstacle })));

  return [heading(`${status.host_name || "This node"} is not in a cluster`),
    status.outside ? h("p", null, `${status.outside.text}.`) : null,
    obstacle && errorText(obstacle),
    status.outside ? null : offer("create", "First node", "Create the cluster on one node only.", "Create cluster…", create),
    offer("join", "Further node", "Join an existing cluster with the join information from one of its members.", "Join cluster…", join)];
}

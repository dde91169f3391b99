// SPDX-License-Identifier: GPL-2.0-or-later
// Cluster-wide configuration: settings, witness, fence devices, notifications, validation and the console's certificate.
import { mayChange } from "/api.js";
import { clusterSettings } from "/cluster-settings.js";
import { h } from "/dom.js";
import { fenceDevices } from "/fencing.js";
import { notifications } from "/notifications.js";
import { requestButton } from "/plan.js";
import { isShutDown, siteActions } from "/site.js";
import { reportButton } from "/support.js";
import { validation } from "/validation.js";
import { adminActions, facts, heading, tabs } from "/widgets.js";
import { witness } from "/witness.js";

export const title = () => "Cluster";

function settings(s) {
  return [adminActions(
    siteActions(s),
    s.disarmed ? !isShutDown(s) && requestButton("Arm", { verb: "cluster-arm", effects: "Automatic failover and fencing resume." })
      : requestButton("Disarm", { verb: "cluster-disarm", danger: true, effects: "A disarmed cluster does not start, migrate or fence anything." }),
    s.level < s.level_here && requestButton("Raise functional level", { verb: "cluster-level", danger: true, effects: "Nodes with an older release can no longer join. This cannot be undone." })),
  facts([["Name", s.cluster], ["UUID", h("code", null, s.uuid)], ["Functional level", s.level], ["Failover", s.disarmed ? "disarmed" : "armed"]]),
  clusterSettings(s)];
}

const CERTIFICATE_FIELDS = [{ key: "chain", label: "Certificate and its issuers", type: "prose", required: true, help: "PEM" },
  { key: "key", label: "Private key", type: "prose", required: true, help: "PEM, without a passphrase" }];

const certificate = ({ certificate: c }) => [
  adminActions(requestButton("Install certificate", { verb: "certificate-set", fields: CERTIFICATE_FIELDS }),
    requestButton("Remove", { title: "Remove the certificate?", verb: "certificate-remove", danger: true, blocked: !c && "no certificate is installed", effects: "The consoles return to the certificates of the cluster's CA." })),
  c ? facts([["Names", c.names], ["Expires", new Date(c.expires_ms).toLocaleString()]]) : h("p", { class: "empty" }, "The consoles use certificates of the cluster's CA.")];

export const view = ({ status: s, name }) => [heading(title(), mayChange() && [h("a", { class: "button", href: "#/setup" }, "Setup guide"), reportButton(s)]), tabs("#/cluster", name, [
  ["", "Settings", settings], ["witness", "Witness", witness], ["fencing", "Fence devices", fenceDevices],
  ["notifications", "Notifications", notifications], ["validation", "Validation", validation], ["certificate", "Certificate", certificate],
], s)];

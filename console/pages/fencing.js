// SPDX-License-Identifier: GPL-2.0-or-later
// Fence devices. The form is made from the parameters that the chosen agent describes.
import { mayChange } from "/api.js";
import { LISTS, asked, nameField, namesOf } from "/choices.js";
import { list } from "/format.js";
import { changeButton, requestButton } from "/plan.js";
import { lookup } from "/query.js";
import { adminActions, badge, reasonText, table } from "/widgets.js";

const USUAL_AGENTS = ["fence_ipmilan", "fence_redfish"];
const USELESS = ["help", "version", "quiet"];
const LABELS = { ip: "Address of the device", username: "User", password: "Password", lanplus: "Use IPMI 2.0 (lanplus)" };

const agents = () => asked("fence-agents", ({ agents: names, descriptions: about = {} }) => [...USUAL_AGENTS.filter((name) => names.includes(name)), ...names.filter((name) => !USUAL_AGENTS.includes(name))]
  .map((name) => [name, about[name] ? `${name} (${about[name]})` : name]), "This node has no fence agent. Install the package fence-agents on each node.");
const parametersOf = (agent) => (agent && lookup("fence-agents", { agent }).reply?.parameters) || [];

function parameterField(p) {
  const spec = { key: `parameter-${p.name}`, option: p.name, label: LABELS[p.name] || p.name, help: !LABELS[p.name] && p.about, placeholder: p.default,
    required: (p.required || p.name === "ip") && !p.default, optional: true, advanced: !LABELS[p.name] && !(p.required && !p.default) };
  if (p.type === "boolean") return { ...spec, type: "boolean", required: false, value: p.name === "lanplus" };
  if (p.choices.length) return { ...spec, type: "choice", choices: p.choices, empty: p.default ? `Default (${p.default})` : "Default" };
  return p.secret ? { ...spec, type: "password" } : spec;
}

// The cluster uses a device for a node only after the device has reported that node as powered on.
export const isFenced = (s, n) => s.fence_devices.some((d) => d.nodes.some((p) => p.node === n.name && p.seen_on));

// A BMC belongs to one node. A PDU or hypervisor serves several, each at its own plug.
const fieldsOf = (s) => [() => ({ key: "agent", label: "Agent", type: "choice", list: agents(), required: true }),
  { key: "nodes", option: "node", label: "Nodes", type: "nodes", required: true, value: namesOf(s.nodes.filter((n) => !isFenced(s, n))).slice(0, 1), list: LISTS.node(), help: "One node for a BMC; several for a PDU" },
  ({ agent, nodes = [] }) => [nameField(nodes.length === 1 ? `bmc-${nodes[0]}` : "pdu", namesOf(s.fence_devices)),
    parametersOf(agent).filter((p) => p.settable && !p.deprecated && !USELESS.includes(p.name)).sort((a, b) => rank(a) - rank(b)).map(parameterField),
    parametersOf(agent).some((p) => p.name === "plug") && nodes.map((node) => ({ key: `plug-${node}`, label: `Plug of ${node}`, optional: true, advanced: nodes.length === 1 && !parametersOf(agent).find((p) => p.name === "plug").required }))],
  { key: "level", label: "Fencing level", type: "integer", value: 1, advanced: true, help: "Devices of a higher level are tried after those of a lower level have failed" },
  { key: "off_ms", option: "off-time", label: "Power-off timeout", unit: "ms", type: "integer", optional: true, advanced: true }, { key: "delay_ms", label: "Delay", unit: "ms", type: "integer", optional: true, advanced: true }];

const rank = (p) => (p.name in LABELS ? Object.keys(LABELS).indexOf(p.name) : Object.keys(LABELS).length);

function request({ name, agent, nodes, level, off_ms: off, delay_ms: delay, ...values }) {
  const given = (secret) => Object.fromEntries(parametersOf(agent).filter((p) => values[`parameter-${p.name}`] && p.secret === secret)
    .map((p) => [p.name, p.type === "boolean" ? "1" : values[`parameter-${p.name}`]]));
  return { name, agent, level, off_ms: off, delay_ms: delay, nodes: nodes.map((node) => ({ node, plug: values[`plug-${node}`] })), parameters: given(false), secrets: given(true) };
}

export const fenceDevices = (s) => [
  adminActions(requestButton("Add fence device", { verb: "fence-device-add", subject: "Fence device", fields: fieldsOf(s), members: request })),
  table("Fence devices", [["Device", (d) => d.name], ["Agent", (d) => d.agent], ["Nodes", (d) => list(d.nodes.map((n) => (n.plug ? `${n.node} (plug ${n.plug})` : n.node)))],
    ["Fencing level", (d) => d.level], ["Status", (d) => [d.failing && badge("bad", "failing"), " ", reasonText(d)], "why"],
    ["", ({ name, nodes }) => mayChange() && adminActions(changeButton("Test", `Fence device ${name}`, "fence-device-test", { name }, { name: `Test ${name}` }),
      requestButton("Remove", { name: `Remove… ${name}`, title: `Remove fence device ${name}?`, verb: "fence-device-remove", members: { name }, danger: true,
        effects: `The cluster can no longer switch off ${list(nodes.map((n) => n.node))} with this device.` })), "controls"],
  ], s.fence_devices, "No fence devices are configured.")];

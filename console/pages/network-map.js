// SPDX-License-Identifier: GPL-2.0-or-later
// Uplinks, switches, networks and VMs as a diagram. Nested lists keep it readable for a screen reader.
import { h } from "/dom.js";
import { badge, link, section } from "/widgets.js";

const VMS_SHOWN = 30;
const tone = (state) => ({ up: "good", active: "good", standby: "off", "no-uplink": "off", unknown: "warn" })[state] || "bad";
const box = (name, ...content) => h("div", { class: "box" }, h("strong", null, name), content);
const branches = (label, items) => items.length > 0 && h("ul", { "aria-label": label }, items.map((item) => h("li", null, item)));

export function health({ nodes }) {
  const troubled = nodes.filter((n) => n.state !== "up");
  if (!troubled.length) return nodes.length > 0 && badge("good", "up");
  return troubled.map((n) => h("div", null, badge(tone(n.state), `${n.node} ${n.state}`), h("small", null, ` ${n.text}`)));
}

function vms(ports, name) {
  const own = ports.filter((p) => p.network === name);
  return own.length ? [box("VMs", own.slice(0, VMS_SHOWN).map((p) => badge(p.connected ? "good" : "bad", [link("vm", p.vm), p.connected ? p.node : "disconnected"])),
    own.length > VMS_SHOWN && `and ${own.length - VMS_SHOWN} more`)] : [];
}

function tree({ objects, ports }, o) {
  const { vlan, vni, trunk } = o.settings;
  return [box(o.name, h("small", null, vni ? `VNI ${vni}` : trunk ? `trunk ${trunk}` : vlan ? `VLAN ${vlan}` : o.kind), health(o)),
    branches(`On ${o.name}`, [...objects.filter((n) => n.settings.switch === o.name).map((n) => tree({ objects, ports }, n)), ...vms(ports, o.name)])];
}

export function networkMap(reply) {
  const roots = [...reply.objects.filter((o) => o.kind === "switch" || o.settings.vni), ...reply.bridges];

  return roots.length > 0 && section("Topology", "topology", roots.map((o) => {
    const uplinks = o.nodes.flatMap((n) => n.uplinks.map((u) => h("div", null, badge(tone(u.state), `${n.node} ${u.name} ${u.state}`))));
    return h("div", { class: "card topology" }, uplinks.length ? [box("Uplinks", uplinks), branches("Switch", [tree(reply, o)])] : tree(reply, o));
  }));
}

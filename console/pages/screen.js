// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's display: noVNC, which the console serves from Debian's package, over a WebSocket of ours.
import { h } from "/dom.js";
import { button, section } from "/widgets.js";

let open = null; // { vm, rfb }
let tried = ""; // the run of the VM for which the page has connected by itself

function disconnect() {
  if (open) open.rfb.disconnect();
  open = null;
}

export function turnOff() {
  disconnect();
  tried = "";
}

async function connect(place, vm) {
  const said = place.querySelector(".said"), view = place.querySelector(".display"), keys = place.querySelector(".keys");

  said.textContent = "Connecting…";
  const viewer = await import("/novnc/core/rfb.js").catch(() => null);
  if (!place.isConnected) return;
  disconnect();
  if (!viewer) {
    said.textContent = "Install the package novnc on this node and restart the console, or use clusterctl vm display.";
    return;
  }
  view.hidden = false;
  view.replaceChildren();
  const rfb = new viewer.default(view, `wss://${location.host}/api/v1/display?name=${encodeURIComponent(vm)}`, { wsProtocols: ["serial"], shared: true });
  open = { vm, rfb };
  rfb.scaleViewport = true;
  rfb.addEventListener("connect", () => {
    said.textContent = `Connected to ${vm}. Click the display, or choose Use the keyboard, to type. Ctrl-] leaves the display.`;
    keys.hidden = false;
  });
  rfb.addEventListener("disconnect", () => {
    if (open && open.rfb !== rfb) return;
    open = null;
    said.textContent = "The display is closed: the VM stopped or moved, or the session expired.";
    if (document.fullscreenElement) document.exitFullscreen();
    view.hidden = keys.hidden = true;
  });
}

// noVNC takes every key, also Tab, so one combination must lead out.
addEventListener("keydown", (e) => {
  if (!e.ctrlKey || e.key !== "]" || !e.target.closest?.(".display")) return;
  e.stopPropagation();
  e.preventDefault();
  e.target.closest(".terminal").querySelector(".keys button").focus();
}, true);

// Connects when the tab opens, and again after each start or migration of the VM.
export function screen(vm) {
  if (open && open.vm !== vm.name) turnOff();
  if (!vm.display) return section("Display", "screen", h("p", { class: "empty" }, "The VM has no display. Turn on Display in its hardware settings, or use the serial console."));
  const run = [vm.name, vm.node, vm.generation].join(), stopped = !vm.node || ["stopped", "starting", "waiting", "failed"].includes(vm.state);
  if (vm.state === "running" && tried !== run) {
    tried = run;
    setTimeout(() => {
      const place = document.querySelector("[data-key=screen] .terminal");
      if (place) connect(place, vm.name);
    });
  }
  return section("Display", "screen", stopped && h("p", { class: "empty" }, `The VM is ${vm.state}. Its display appears here when the VM runs.`),
    h("div", { class: "terminal", hidden: stopped, "data-own": "", "data-key": `screen-${vm.name}` },
      h("div", { class: "tools" },
        h("span", { class: "keys actions", hidden: true }, button("Use the keyboard", () => open?.rfb.focus()), button("Ctrl-Alt-Del", () => open && open.rfb.sendCtrlAltDel()),
          button("Full screen", (e) => (document.fullscreenElement ? document.exitFullscreen() : e.target.closest(".terminal").requestFullscreen()).then(() => open?.rfb.focus()))),
        button("Reconnect", (e) => connect(e.target.closest(".terminal"), vm.name)),
        h("span", { class: "said quiet", role: "status" }, "")),
      h("div", { class: "display", hidden: true, role: "group", "aria-label": `Display of ${vm.name}` })));
}

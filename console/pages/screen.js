// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's display: noVNC, which the console serves from Debian's package, over a WebSocket of ours.
import { h } from "/dom.js";
import { button, section } from "/widgets.js";

let open = null; // { vm, rfb }

export function turnOff() {
  if (open) open.rfb.disconnect();
  open = null;
}

async function connect(place, vm) {
  const said = place.querySelector(".said"), view = place.querySelector(".display"), keys = place.querySelector(".keys");

  turnOff();
  said.textContent = "Connecting…";
  const viewer = await import("/novnc/core/rfb.js").catch(() => null);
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
    said.textContent = `Connected to ${vm}. Click the display to send keyboard input.`;
    keys.hidden = false;
    rfb.focus();
  });
  rfb.addEventListener("disconnect", () => {
    said.textContent = "The display is closed: the VM stopped or moved, or the session expired.";
    if (open && open.rfb !== rfb) return;
    if (document.fullscreenElement) document.exitFullscreen();
    view.hidden = keys.hidden = true;
  });
}

export function screen(vm) {
  if (open && open.vm !== vm.name) turnOff();
  if (!vm.display) return null;
  return section("Display", "screen",
    h("div", { class: "terminal", "data-own": "", "data-key": `screen-${vm.name}` },
      h("div", { class: "tools" }, button("Show the display", (e) => connect(e.target.closest(".terminal"), vm.name)),
        h("span", { class: "keys actions", hidden: true }, button("Ctrl-Alt-Del", () => open && open.rfb.sendCtrlAltDel()),
          button("Full screen", (e) => (document.fullscreenElement ? document.exitFullscreen() : e.target.closest(".terminal").requestFullscreen()).then(() => open?.rfb.focus()))),
        h("span", { class: "said quiet", role: "status" }, "")),
      h("div", { class: "display", hidden: true, "aria-label": `Display of ${vm.name}` })));
}

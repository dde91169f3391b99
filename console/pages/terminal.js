// SPDX-License-Identifier: GPL-2.0-or-later
// The serial console: xterm.js, which the console serves from Debian's package, over a WebSocket of ours.
import { h } from "/dom.js";
import { action, section } from "/widgets.js";

let open = null; // { vm, socket, screen }
let library = null;

// Debian 12's xterm.js 3 is a tree of CommonJS modules, and Debian 13's xterm.js 5 is a single one.
// The console serves each module as a function. All are fetched, then the first is run.
async function commonJs(first) {
  const modules = new Map(), beside = (url, name) => new URL(`${name}.js`, url).href;
  async function load(url) {
    if (modules.has(url)) return;
    const module = {};
    modules.set(url, module);
    module.run = (await import(url)).default;
    await Promise.all([...String(module.run).matchAll(/\brequire\("(\.[^"]*)"\)/g)].map((found) => load(beside(url, found[1]))));
  }
  function run(url) {
    const module = modules.get(url);
    if (!module.exports) {
      module.exports = {};
      module.run((name) => run(beside(url, name)), module.exports, module);
    }
    return module.exports;
  }
  await load(first);
  return run(first);
}

async function xterm() {
  await new Promise((onload, onerror) =>
    document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href: "/xterm/xterm.css", onload, onerror })));
  const exported = await commonJs(`${location.origin}/xterm/xterm.js`);
  return exported.Terminal ?? exported;
}

// A hidden element whose text is applied as a constructed style sheet.
function styleElement() {
  const element = h("div", { hidden: true }), sheet = new CSSStyleSheet();
  new MutationObserver(() => sheet.replaceSync(element.textContent)).observe(element, { childList: true });
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  return element;
}

// While it opens, xterm.js 5 creates <style> elements for its font, colors and cursor. The content security policy forbids
// those, and the library has no option for a nonce.
function openWithStyles(screen, view) {
  const create = document.createElement.bind(document);
  document.createElement = (name) => (name === "style" ? styleElement() : create(name));
  try {
    screen.open(view);
  } finally {
    delete document.createElement;
  }
}

export function hangUp() {
  if (open) {
    open.socket.onclose = null;
    open.socket.close();
    open.screen.dispose();
    document.adoptedStyleSheets = [];
  }
  open = null;
}

async function connect(place, vm) {
  const said = place.querySelector(".said"), view = place.querySelector(".screen");
  const reader = new TextDecoder(), writer = new TextEncoder();

  said.textContent = "Connecting…";
  const Terminal = await (library ||= xterm()).catch(() => (library = null));
  if (!Terminal) {
    said.textContent = "This node lacks Debian's package node-xterm. Install it and restart the console, or use clusterctl vm console.";
    return;
  }
  if (!place.isConnected) return;
  hangUp();
  // A serial line has no size: guests assume this one.
  const screen = new Terminal({ cols: 80, rows: 24, fontSize: 14, fontFamily: "monospace", screenReaderMode: true });
  const socket = new WebSocket(`wss://${location.host}/api/v1/serial?name=${encodeURIComponent(vm)}`, "serial");
  open = { vm, socket, screen };
  view.hidden = false;
  openWithStyles(screen, view);
  const send = (text) => socket.readyState === WebSocket.OPEN && socket.send(writer.encode(text));
  if (screen.onData) screen.onData(send);
  else screen.on("data", send);
  screen.attachCustomKeyEventHandler((e) => {
    if (!e.ctrlKey || e.key !== "]") return true;
    place.parentNode.querySelector("button").focus();
    return false;
  });
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    said.textContent = `Connected to ${vm}. Ctrl-] leaves the terminal.`;
    screen.focus();
  };
  socket.onmessage = (e) => screen.write(reader.decode(e.data, { stream: true }));
  socket.onclose = (e) => (said.textContent = e.reason || "The console is closed.");
}

export function terminal(vm) {
  if (open && open.vm !== vm.name) hangUp();
  return section("Serial console", "serial", h("div", { class: "actions" }, action("Open the console", () => connect(document.querySelector("[data-key=serial] .terminal"), vm.name),
    { local: true, blocked: (!vm.node || vm.state === "stopped") && "the VM is not running" })),
    h("div", { class: "terminal", "data-own": "", "data-key": `terminal-${vm.name}` },
      h("div", { class: "tools" }, h("span", { class: "said quiet", role: "status" }, "")),
      h("div", { class: "screen", hidden: true, role: "group", "aria-label": `The terminal of ${vm.name}` })));
}

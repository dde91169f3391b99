// SPDX-License-Identifier: GPL-2.0-or-later
// Elements made of data. Text is always text: nothing here, or in any page, turns a string into markup.

const HANDLERS = ["onclick", "oninput", "onchange", "onsubmit", "onkeydown"];

// h("a", { class: "x", href: "#/", onclick: f }, "text", otherElement, null, [more])
export function h(tag, props, ...children) {
  const el = document.createElement(tag);
  for (const [name, value] of Object.entries(props || {})) {
    if (value === null || value === undefined || value === false) continue;
    if (HANDLERS.includes(name)) el[name] = value;
    else if (name === "href" && !/^[#/]/.test(value)) throw new Error("a link leads out of the console");
    else el.setAttribute(name, value === true ? "" : String(value));
  }
  el.append(...children.flat(Infinity).filter((c) => c !== null && c !== undefined && c !== false && c !== ""));
  return el;
}

const keyOf = (node) => (node.nodeType === Node.ELEMENT_NODE ? node.dataset.key : undefined);

function patchOne(old, fresh) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  // What the user has opened or written stays.
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value && name !== "open") old.setAttribute(name, value);
  if (old.nodeName === "INPUT" && old !== document.activeElement && fresh.hasAttribute("value")) old.value = fresh.value;
  if (old.type === "checkbox" || old.type === "radio") old.checked = fresh.checked;
  for (const name of HANDLERS) if (old[name] !== fresh[name]) old[name] = fresh[name];
  const chosen = fresh.nodeName === "SELECT" ? fresh.value : null; // patch() takes the options out of `fresh`
  if (!("own" in old.dataset)) patch(old, fresh.childNodes);
  if (chosen !== null && old.value !== chosen) old.value = chosen;
}

// Makes the children of `into` like the fresh ones and keeps the elements that are there: focus, selection and scroll stay.
// data-key names a child among its siblings; what is inside of an element with data-own is left alone.
export function patch(into, fresh) {
  const keyed = new Map([...into.childNodes].filter(keyOf).map((n) => [keyOf(n), n]));
  let at = into.firstChild;
  for (const node of [...fresh]) {
    const key = keyOf(node);
    const match = key ? keyed.get(key) : at && !keyOf(at) ? at : null;
    if (!match || match.nodeName !== node.nodeName) {
      into.insertBefore(node, at);
      continue;
    }
    if (match === at) at = at.nextSibling;
    else into.insertBefore(match, at);
    patchOne(match, node);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

export const show = (into, ...content) => patch(into, h("div", null, content).childNodes);

// For a library that is no ES module.
export const scriptLoad = (src) => new Promise((onload, onerror) => document.head.append(Object.assign(h("script", { src }), { onload, onerror })));

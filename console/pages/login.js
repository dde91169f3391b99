// SPDX-License-Identifier: GPL-2.0-or-later
import { login } from "/api.js";
import { h } from "/dom.js";

let error = "", busy = false, needsCode = false;

export function view(why, entered, redraw) {
  const submit = async (e) => {
    e.preventDefault();
    const form = e.target;
    error = "";
    busy = true;
    redraw();
    try {
      await login(form.elements.user.value, form.elements.password.value, form.elements.code.value || undefined);
      busy = needsCode = false;
      form.reset();
      entered();
    } catch (refused) {
      error = refused.message;
      busy = false;
      if (refused.code === "ENOKEY") needsCode = true;
      const wrong = form.elements[needsCode ? "code" : "password"];
      wrong.value = "";
      redraw();
      setTimeout(() => wrong.focus(), 0);
    }
  };

  return [h("form", { class: "login card", onsubmit: submit, "data-key": "login" },
    h("h1", { tabindex: -1 }, "Holdfast"),
    h("p", { class: "quiet" }, why || "Log in with your account on this node."),
    h("p", { class: "field" }, h("label", { for: "user" }, "User name"), h("input", { id: "user", name: "user", autocomplete: "username", autocapitalize: "none", spellcheck: "false", required: true })),
    h("p", { class: "field" }, h("label", { for: "password" }, "Password"), h("input", { id: "password", name: "password", type: "password", autocomplete: "current-password", required: true })),
    h("div", { hidden: !needsCode }, h("p", { class: "field" }, h("label", { for: "code" }, "One-time code"), h("input", { id: "code", name: "code", autocomplete: "one-time-code" }))),
    error ? h("p", { class: "error", role: "alert" }, error) : null,
    h("button", { type: "submit", class: "primary", disabled: busy }, busy ? "Checking…" : "Log in"))];
}

// SPDX-License-Identifier: GPL-2.0-or-later
import { login } from "/api.js";
import { h } from "/dom.js";

let error = "", busy = false;

export function view(why, entered, redraw) {
  const submit = async (e) => {
    e.preventDefault();
    const form = e.target;
    error = "";
    busy = true;
    redraw();
    try {
      await login(form.elements.user.value, form.elements.password.value);
      busy = false;
      form.reset();
      entered();
    } catch (refused) {
      error = refused.message;
      busy = false;
      form.elements.password.value = "";
      redraw();
      form.elements.password.focus();
    }
  };

  return [h("form", { class: "login card", onsubmit: submit, "data-key": "login" },
    h("h1", { tabindex: -1 }, "Holdfast"),
    h("p", { class: "quiet" }, why || "Log in with your account on this node."),
    h("p", { class: "field" }, h("label", { for: "user" }, "User name"), h("input", { id: "user", name: "user", autocomplete: "username", autocapitalize: "none", spellcheck: "false", required: true })),
    h("p", { class: "field" }, h("label", { for: "password" }, "Password"), h("input", { id: "password", name: "password", type: "password", autocomplete: "current-password", required: true })),
    error ? h("p", { class: "error", role: "alert" }, error) : null,
    h("button", { type: "submit", class: "primary", disabled: busy }, busy ? "Checking…" : "Log in"))];
}

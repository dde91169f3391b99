// SPDX-License-Identifier: GPL-2.0-or-later
// The user's own second factor.
import { ask, logout, me } from "/api.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { button, heading, notice } from "/widgets.js";

export const title = () => "Account";

const STATES = { on: "Your login needs a one-time code. To replace the authenticator, ask an administrator for a reset.",
  off: "Your login needs only a password.", required: "Your role requires a second factor." };

async function activate(values) {
  await ask("totp-confirm", values);
  await logout();
  dispatchEvent(new CustomEvent("logged-out", { detail: "The second factor is on. Log in with the next code." }));
}

const enroll = () => ask("totp-enroll").then(({ key, recovery_codes: codes }) => formDialog({
  title: "Set up a second factor", does: "Turn on", submit: activate, fields: [{ key: "code", label: "Code from the authenticator", required: true }],
  words: ["Enter this key in your authenticator: ", h("code", { class: "copy" }, key.match(/..../g).join(" ")),
    " Store these recovery codes. Each works once, and they are not shown again: ", h("code", { class: "copy" }, codes.join(" "))],
}), (e) => notice(e.message, "bad"));

export const view = () => [heading(`Account ${me.user}`, me.totp !== "on" && button("Set up a second factor…", enroll)), h("p", null, STATES[me.totp])];

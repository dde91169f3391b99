// SPDX-License-Identifier: GPL-2.0-or-later
// The user's own second factor.
import { ask, logout, me } from "/api.js";
import { h, scriptLoad } from "/dom.js";
import { fileSave } from "/download.js";
import { formDialog } from "/form.js";
import { action, button, heading } from "/widgets.js";

export const title = () => "Account";

const STATES = { on: "Your login needs a one-time code. To replace the authenticator, ask an administrator for a reset.",
  off: "Your login needs only a password.", required: "Your role requires a second factor." };
const MODULE_PIXELS = 5, MARGIN_MODULES = 4; // ISO/IEC 18004 asks for that margin

// Drawn in the browser, by Debian's qrcode-generator.
async function qrCode(text) {
  if (!window.qrcode) await scriptLoad("/qrcode/qrcode.js");
  const code = window.qrcode(0, "M");
  code.addData(text);
  code.make();
  return h("img", { class: "qr", src: code.createDataURL(MODULE_PIXELS, MODULE_PIXELS * MARGIN_MODULES), alt: "QR code for your authenticator" });
}

async function activate(values) {
  await ask("totp-confirm", values);
  await logout();
  dispatchEvent(new CustomEvent("logged-out", { detail: "The second factor is on. Log in with the next code." }));
}

async function enroll() {
  const { key, uri, recovery_codes: codes } = await ask("totp-enroll");
  const picture = await qrCode(uri).catch(() => h("p", { class: "warn" }, "This node lacks the package node-qrcode-generator, so there is no QR code."));

  formDialog({ title: "Set up a second factor", does: "Turn on", submit: activate, fields: [{ key: "code", label: "Code from the authenticator", required: true }],
    content: h("ol", { class: "instructions" },
      h("li", null, "Scan this code with your authenticator app.", picture, h("details", null, h("summary", null, "Type the key instead"), h("code", { class: "copy" }, key.match(/..../g).join(" ")))),
      h("li", null, "Store these recovery codes. Each works once, and they are not shown again.", h("ul", { class: "codes" }, codes.map((code) => h("li", null, h("code", null, code)))),
        button("Save as a file", () => fileSave("holdfast-recovery-codes.txt", codes.map((code) => `${code}\n`))))) });
}

export const view = () => [heading(`Account ${me.user}`, action("Set up a second factor…", enroll, { blocked: me.totp === "on" && "you have a second factor", primary: true })), h("p", null, STATES[me.totp])];

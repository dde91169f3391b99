// SPDX-License-Identifier: GPL-2.0-or-later
// The New VM wizard. Nothing is created before the last step, and a refusal keeps the input and returns to its field.
import { go } from "/address.js";
import { mayChange } from "/api.js";
import { fileVolumes, nameField, namesOf } from "/choices.js";
import { h } from "/dom.js";
import { errorFocus, fieldList, read, resolve, valueText } from "/form.js";
import { isWindows, osField } from "/guest-os.js";
import { change } from "/plan.js";
import { redraw } from "/query.js";
import { SOURCES } from "/sources.js";
import { button, facts, heading, notice, wizardSteps } from "/widgets.js";
import { formError } from "/words.js";

export const title = () => "New VM";

const SOURCE = { key: "source", label: "Create from", type: "choice", choices: Object.entries(SOURCES).map(([key, source]) => [key, source.label]) };
const START = { key: "start", label: "Start the VM after creating it", type: "boolean", value: true };
const fresh = () => ({ id: "field", step: 0, error: null, busy: false, draft: {} });
let wizard = fresh();

// A creation continues in the background when the user opens another page.
addEventListener("hashchange", () => { if (wizard.busy) wizard = fresh(); });

// While the VM is being created, its name is taken by the VM itself.
function stepsOf(s) {
  const source = SOURCES[wizard.draft.source || SOURCE.choices[0][0]], taken = wizard.taken || namesOf(s.vms);
  const name = ({ os }) => nameField(isWindows(os) ? "windows" : os && os !== "other" ? os : "vm", taken, { help: "Letters, digits, dots, underscores and hyphens" });
  return [["System", [!source.own && osField({ help: "Selects the firmware, devices and sizes that suit the system" }), SOURCE, name]], ...source.steps, ["Review", [START]]];
}

const fieldsUpTo = (steps, step) => steps.slice(0, step + 1).map(([, fields]) => fields);

function specsOf(steps, step) {
  const { values } = resolve(fieldsUpTo(steps, step - 1), wizard.draft);
  return resolve(steps[step][1], wizard.draft, values).specs;
}

function afterDrawing(act) {
  addEventListener("drawn", () => document.getElementById("wizard") && act(document.getElementById("wizard")), { once: true });
  redraw();
}

function refused(mine, steps, error) {
  const { specs, values } = resolve(fieldsUpTo(steps, mine.step), mine.draft);
  Object.assign(mine, { busy: false, taken: null, error: formError(error, specs, values) });
  if (mine !== wizard) return notice(`VM ${values.name}: ${mine.error.text}`, "bad");
  const step = steps.findIndex((_, i) => specsOf(steps, i).some((spec) => spec.key === mine.error.key));
  if (step >= 0) mine.step = step;
  afterDrawing(errorFocus);
}

async function create(mine, s, values) {
  Object.assign(mine, { busy: true, taken: namesOf(s.vms) });
  redraw();
  await SOURCES[values.source].create(values);
  notice(`VM ${values.name} created`);
  if (values.start) change(`VM ${values.name}`, "vm-start", { name: values.name });
  if (mine === wizard) go("vm", values.name, values.start && values.source === "iso" && "console");
}

async function advance(s, steps) {
  const mine = wizard, step = mine.step;
  if (mine.busy) return;
  mine.error = null;
  try {
    const { values } = await read(fieldsUpTo(steps, step), mine.draft);
    if (mine.busy || mine.step !== step) return; // pressed twice
    if (step === steps.length - 1) return await create(mine, s, values);
    mine.step++;
    afterDrawing((form) => form.querySelector("input, select, textarea")?.focus());
  } catch (e) {
    refused(mine, steps, e);
  }
}

function review(steps) {
  const { specs, values } = resolve(fieldsUpTo(steps, steps.length - 2), wizard.draft);
  return facts(specs.filter((spec) => spec.key !== "where" && (values[spec.key] || !spec.advanced))
    .map((spec) => [spec.label, valueText(spec, values[spec.key]) || spec.empty || spec.placeholder || "none"]));
}

export function view({ status: s }) {
  const steps = stepsOf(s), { step, busy } = wizard, last = step === steps.length - 1;
  const back = () => { Object.assign(wizard, { step: step - 1, error: null }); redraw(); };

  if (!mayChange()) return [heading(title()), h("p", { class: "empty" }, "Creating a VM needs the admin role.")];
  return [
    heading(title()),
    !fileVolumes().length && h("p", { class: "caution", "data-key": "no-volume" }, "The cluster has no volume for the VM's disks. ", h("a", { href: "#/setup/storage" }, "Set up the storage first.")),
    wizardSteps(steps, step),
    h("form", { id: "wizard", novalidate: true, "data-key": `step-${step}`, onsubmit: (e) => { e.preventDefault(); advance(s, steps); } },
      last && review(steps), fieldList(specsOf(steps, step), wizard),
      h("div", { class: "actions", "data-key": "actions" },
        step ? button("Back", back, { disabled: busy }) : h("a", { class: "button", href: "#/vms", onclick: () => { wizard = fresh(); } }, "Cancel"),
        h("button", { type: "submit", class: "primary", "aria-disabled": busy && "true" }, busy ? "Creating…" : last ? "Create the VM" : "Next"))),
  ];
}

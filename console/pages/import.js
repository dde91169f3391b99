// SPDX-License-Identifier: GPL-2.0-or-later
// The wizard that imports many VMs of one source, and the imports in progress. One file is imported by create.js.
import { ALLOW, withAllow } from "/allow.js";
import { ask, mayChange } from "/api.js";
import { LISTS, nameField, namesOf, volumeField } from "/choices.js";
import { thinField } from "/disk-files.js";
import { h } from "/dom.js";
import { errorFocus, fieldList, formDialog, read, resolve } from "/form.js";
import { bytes, clock, mib } from "/format.js";
import { grid } from "/grid.js";
import { osField } from "/guest-os.js";
import { abandon, copyStep, importStatus, planStep, stateBadge, warnings } from "/import-copy.js";
import { STEP, activity, isRemote, restart, update, wizard } from "/import-state.js";
import { effects } from "/plan.js";
import { errorText, loaded, query, redraw, refresh } from "/query.js";
import { ADAPT } from "/sources.js";
import { action, button, heading, section, wizardSteps } from "/widgets.js";
import { formError } from "/words.js";

export const title = () => "Import VMs";

const connection = (sources) => [
  { key: "url", label: "Address", required: true, placeholder: "esxi.example.com", help: "Of the ESXi host or vCenter. For SSH to an ESXi host, begin with ssh://" },
  { key: "user", label: "User", required: true, value: "root" }, { key: "password", label: "Password", type: "password", required: true },
  nameField("vsphere", namesOf(sources), { advanced: true, help: "Your name for this source" }),
  { key: "ca", label: "CA certificate", type: "prose", optional: true, advanced: true, help: "PEM text. Without it, you confirm the server's fingerprint" }];
const DIRECTORY = { key: "directory", label: "Directory", control: "directory", volumes: true, required: true };
const form = { id: "field", error: null, changed: update, get draft() { return wizard().draft; } };

function sourceChoose(source) {
  if (source !== wizard().source) restart({ source, draft: source.includes("/") ? { ...wizard().draft, from: "" } : { from: source } });
  update({ step: STEP.vms });
  refresh();
}

async function sourceAdd(values) {
  await ask("import-source-add", { ...values, url: values.url.includes("://") ? values.url : `https://${values.url}` });
  sourceChoose(values.name);
}

function connect(sources) {
  formDialog({ title: "Connect to ESXi or vCenter", does: "Connect", fields: connection(sources), submit: (values) => sourceAdd(values).catch((e) => {
    const { fingerprint } = e.reply || {};
    if (!fingerprint) throw e;
    formDialog({ title: "Trust this server?", does: "Trust and connect", submit: () => sourceAdd({ ...values, ca: undefined, fingerprint }),
      words: [`The identity of ${values.url} could not be verified, and the password was not sent. Continue only if the server's own console shows this fingerprint: `,
        h("code", { class: "fingerprint" }, fingerprint)] });
  }) });
}

function sourceRemove(name) {
  formDialog({ title: `Remove source ${name}?`, does: "Remove", danger: true, content: effects("Deletes the stored password.", "The cluster refuses while an import uses the source."),
    submit: () => ask("import-source-remove", { name }).then(() => { restart(); refresh(); }) });
}

// next(values) goes on to the following step.
function stepForm(fields, before, next) {
  const onsubmit = async (e) => {
    e.preventDefault();
    form.error = null;
    await read(fields, form.draft).then(({ values }) => next(values)).catch((error) => {
      form.error = formError(error, resolve(fields, form.draft).specs);
      addEventListener("drawn", () => errorFocus(e.target), { once: true });
      redraw();
    });
  };
  return h("form", { id: "wizard", novalidate: true, "data-key": `step-${wizard().step}`, onsubmit }, fieldList(resolve(fields, form.draft).specs, form),
    h("div", { class: "actions", "data-key": "actions" }, before, h("button", { type: "submit", class: "primary" }, "Next")));
}

const back = () => button("Back", () => update({ step: wizard().step - 1 }));

function sourceForm({ sources }) {
  const fields = [{ key: "from", label: "Source", type: "choice", choices: [...sources.map((x) => [x.name, `${x.name} (${x.url})`]), ["", "A mounted datastore or Hyper-V share"]] }, ({ from }) => !from && DIRECTORY];
  const name = resolve(fields, form.draft).values.from;

  return [h("div", { class: "actions" }, action("Connect to ESXi or vCenter…", () => connect(sources)), name && action("Remove source…", () => sourceRemove(name))),
    stepForm(fields, null, ({ from, directory }) => sourceChoose(from || (directory.includes("/") ? directory : `${directory}/`)))];
}

function vmTable(reply) {
  const chosen = new Map(wizard().vms.map((vm) => [vm.id, vm]));
  const checkbox = (label, vms) => h("input", { type: "checkbox", "aria-label": label, checked: vms.length > 0 && vms.every((vm) => chosen.has(vm.id)), onchange(e) {
    for (const vm of vms) {
      if (!e.target.checked) chosen.delete(vm.id);
      else if (!chosen.has(vm.id)) chosen.set(vm.id, { ...vm });
    }
    update({ vms: [...chosen.values()] });
  } });
  const nameInput = (vm) => h("input", { value: vm.name, "aria-label": `New name of ${vm.title}`, oninput(e) { vm.name = e.target.value.trim(); update(); } });
  const columns = [
    ["Source VM", (vm) => h("label", { class: "select" }, checkbox(`Select ${vm.title}`, [vm]), vm.title), null, (vm) => vm.title],
    ["New name", (vm) => (chosen.has(vm.id) && vm.state === "new" ? nameInput(chosen.get(vm.id)) : vm.name)],
    ["State", (vm) => stateBadge(vm.state), null, (vm) => vm.state],
    ["Power", (vm) => vm.power || "unknown"],
    ["Memory", (vm) => (vm.memory_mib ? mib(vm.memory_mib) : "unknown"), "number"],
    ["ID", (vm) => [vm.id, vm.problems.map((text) => h("p", { class: "loss" }, text))], "why"]];

  return [warnings(reply), grid({ label: "VMs of the source", addressed: false, columns, rows: reply.vms, empty: "No VM was found.", text: (vm) => [vm.title, vm.id, vm.state, ...vm.networks].join(" "),
    tools: (matching) => h("label", { class: "select" }, checkbox("Select all", matching.filter((vm) => vm.state !== "imported")), `Select all (${chosen.size} chosen)`) })];
}

const vmStep = () => [loaded(query("import-list", { source: wizard().source }), vmTable), h("div", { class: "actions pager" }, back(),
  action("Next", () => update({ step: STEP.options }), { primary: true, local: true, blocked: !wizard().vms.length && "select a VM first" }))];

// The key stays with the network when the selection changes. "*" takes the NICs whose network has no name.
// A network of the same name is preselected. Nothing else is, because a wrong guess would connect a VM to the wrong VLAN.
function networkFields() {
  const list = LISTS.network(), rows = [...list.rows, ["none", "No NIC"]];
  return [...new Set(wizard().vms.flatMap((vm) => vm.networks))].sort().map((network) => ({
    key: `network-${encodeURIComponent(network)}`, network: network || "*", label: network ? `Network “${network}”` : "Unnamed networks", required: true, choose: true, control: "network", list: { ...list, rows },
    value: list.rows.find(([name]) => name.toLowerCase() === network.toLowerCase())?.[0] }));
}

function optionStep() {
  const warm = { key: "warm", label: "Copy while the VMs run", type: "boolean", value: true,
    help: isRemote() ? "Takes a snapshot of each source VM" : "First take a snapshot or checkpoint of each source VM" };
  const system = osField({ empty: "Same as the source", advanced: true, accepts: (os) => !os.startsWith("windows-") });

  return stepForm([networkFields, volumeField(), warm, thinField, ADAPT, system, ALLOW], back(), (values) => {
    const networks = networkFields(), map = networks.map((spec) => `${spec.network}=${values[spec.key]}`).join(",");
    const options = Object.fromEntries(Object.entries(values).filter(([key]) => !networks.some((spec) => spec.key === key)));
    update({ options: { ...withAllow(options), map: map || undefined }, step: STEP.plan });
    refresh();
  });
}

const IMPORT_COLUMNS = [
  ["VM", (x) => x.name, null, (x) => x.name],
  ["State", (x) => stateBadge(x.state), null, (x) => x.state],
  ["Since", (x) => clock(x.updated_ms), null, (x) => x.updated_ms],
  ["Volume", (x) => x.volume],
  ["Copied", (x) => bytes(x.bytes), "number"],
  ["Source", (x) => (x.from ? `${x.from}: ${x.source}` : x.source), "why"],
  ["Actions", (x) => mayChange() && x.state !== "copying" && button("Abandon…", () => abandon([x]))],
];

const inProgress = (s) => section("Imports in progress", "imports", loaded(importStatus(s), (reply) => [warnings(reply),
  reply.imports.length > 0 && mayChange() && h("p", { class: "quiet" }, "To continue an import, choose its source above."),
  grid({ label: "Imports in progress", columns: IMPORT_COLUMNS, rows: reply.imports, empty: "No import is in progress.", text: (x) => `${x.name} ${x.state} ${x.from} ${x.source}` })]));

const STEPS = [["Source", () => loaded(query("import-source-list"), sourceForm)], ["VMs", vmStep], ["Networks and storage", optionStep],
  ["Plan", planStep], ["Copy and cut over", copyStep]];

export function view({ status: s }) {
  if (!mayChange()) return [heading(title()), inProgress(s)];
  const { step } = wizard();

  return [heading(title()), wizardSteps(STEPS, step), activity.error && h("div", { "data-key": "error" }, errorText(activity.error)),
    h("div", { class: "panel", "data-key": `import-${step}` }, STEPS[step][1](s)), step === STEP.source && inProgress(s)];
}

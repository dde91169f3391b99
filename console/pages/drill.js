// SPDX-License-Identifier: GPL-2.0-or-later
// The drill: its results, its plan, the operator's steps, and its report.
import { ask } from "/api.js";
import { fileSave } from "/download.js";
import { h } from "/dom.js";
import { formDialog } from "/form.js";
import { clock, list } from "/format.js";
import { change, complete } from "/plan.js";
import { loaded, query, refresh } from "/query.js";
import { adminActions, badge, button, facts, heading, menu, notice, section, table } from "/widgets.js";

const LEVEL = 11;
const RESULTS = { pass: ["good", "pass"], fail: ["bad", "fail"], "not-tested": ["off", "not tested"] };
const STATES = { passed: "good", failed: "bad", running: "busy", incomplete: "warn" };
const SETS = [["safe", "Safe in production"], ["unattended", "All that need no operator (disruptive)"], ["all", "All, with the operator's steps (disruptive)"]];

export const title = () => "Drill";
export const changedWords = (drill) => list(drill.changed.map((what) => (what === "luns" ? "LUNs" : what)));

function networkFields(networks) {
  const names = [...networks.objects.filter((o) => o.kind === "network" || o.kind === "switch"), ...networks.bridges].map((o) => o.name);
  return names.map((name) => ({ key: `network-${name}`, label: `Guests call each other on ${name}`, type: "boolean" }));
}

const checked = (values, prefix) => Object.keys(values).filter((key) => key.startsWith(prefix) && values[key]).map((key) => key.slice(prefix.length)).join(",");

// The safe steps are the default, which leaves out those that have nothing to test.
const optionsOf = (values) => ({ network: checked(values, "network-"), ...(values.steps && values.steps !== "safe" && { steps: values.steps }) });

const inConsoleWords = (text) => text.replace("name it in --idle-volumes", "say so when you choose the steps");
const refusals = (steps) => [...new Set(steps.map((step) => step.refusal).filter(Boolean))].map((refusal) => h("p", { class: "error" },
  `${list(steps.filter((step) => step.refusal === refusal).map((step) => step.name))} would be refused: ${inConsoleWords(refusal)}`));

function planConfirm(options, { steps }) {
  const disruptive = steps.some((step) => step.kind !== "safe");

  formDialog({ title: "Plan of the drill", does: "Start the drill", danger: disruptive,
    content: [table("Steps", [["Step", (step) => step.name], ["What happens", (step) => step.does, "why"], ["Risk", (step) => step.risk, "why"]], steps),
      refusals(steps)],
    fields: disruptive ? [{ key: "consent", label: "I accept these risks", type: "boolean" }] : [],
    submit: async ({ consent }) => {
      if (disruptive && !consent) throw new Error("Accept the risks, or choose the safe steps.");
      await ask("drill-run", { ...options, disruptive });
    } });
}

async function runDialog(s) {
  formDialog({ title: "Run a drill", does: "Show the plan", words: "Small built-in guests write to every volume from every node, and their disks are checked after each step.",
    fields: [{ key: "steps", label: "Steps", type: "choice", choices: SETS }, ...networkFields(await ask("network-list")),
      ...s.volumes.map(({ name }) => ({ key: `idle-${name}`, label: `Nothing uses the other data on ${name}`, type: "boolean" }))],
    submit: async (values) => {
      const options = { ...optionsOf(values), idle_volumes: checked(values, "idle-") };
      planConfirm(options, await ask("drill-run", { ...options, plan: true }));
    } });
}

async function scheduleDialog(results) {
  const chosen = results.scheduled?.network.split(",") ?? [];

  formDialog({ title: "Schedule the safe steps",
    fields: [{ key: "schedule", label: "Schedule", value: results.schedule ?? "sun 04:00", required: true, help: "Local time, as sun 04:00; manual turns the schedule off" },
      ...networkFields(await ask("network-list")).map((spec) => ({ ...spec, value: chosen.includes(spec.key.slice("network-".length)) }))],
    submit: async (values) => {
      await complete("drill-schedule", { schedule: values.schedule, ...optionsOf(values) });
      refresh();
    } });
}

async function download(cluster, format, anonymous) {
  const { html, report } = await ask("drill-report", { anonymous });
  fileSave(`drill${anonymous ? "" : `-${cluster}`}.${format}`, [format === "html" ? html : JSON.stringify(report, null, 2)]);
}

const action = (text, run, more) => button(text, () => run().catch((e) => notice(`Drill: ${e.message}`, "bad")), more);

const question = ({ step, asks }) => section(`Your turn: ${step}`, "question", h("p", null, `${asks}.`), adminActions(
  button("I have done it", () => change("Drill", "drill-continue", {}), { class: "primary" }), button("Skip this step", () => change("Drill", "drill-continue", { skip: true }))));

const explanation = (item) => [item.figures_text, item.cause ? h("div", null, h("strong", null, item.cause), item.details && `: ${inConsoleWords(item.details)}`, `. ${item.remedy}.`)
  : item.details && h("div", null, item.details)];

const stepView = (step) => section([step.name, " ", badge(...RESULTS[step.result])], `step-${step.name}`,
  h("p", { class: "quiet" }, `${step.does}.`, step.passed_ms && ` Last passed ${clock(step.passed_ms)}.`, step.changed.length > 0 && ` Changed since: ${changedWords(step)}.`),
  step.items.length > 0 && table(step.name, [["Subject", (item) => [item.node, item.subject].filter(Boolean).join(step.name === "migrate" ? " to " : " ") || "–"],
    ["Result", (item) => badge(...RESULTS[item.result])], ["Figures and findings", explanation, "why"]], step.items));

function summary(drill) {
  const { current } = drill;

  return facts([["Last drill", badge(STATES[drill.state] || "off", drill.state === "never" ? "never run" : drill.cancelling ? "cancelling" : drill.state),
    drill.started_ms && ` started ${clock(drill.started_ms)}`], current && ["Now", [current.step, current.node, current.subject].filter(Boolean).join(" ")],
  ["Last passed", drill.passed_ms ? `${clock(drill.passed_ms)}, with the steps ${list(drill.passed_steps)}` : "never"],
  drill.changed.length > 0 && ["Changed since", `${changedWords(drill)}; repeat ${list(drill.outdated_steps)}`], ["Schedule", drill.schedule ?? "none"]]);
}

export function view({ status: s }) {
  if (!(s.level >= LEVEL)) return [heading("Drill"), h("p", { class: "empty" }, "A drill needs functional level 11.")];
  const { reply, previous, error } = query("drill-show", {}, JSON.stringify(s.drill)), running = s.drill.state === "running";

  return [heading("Drill", adminActions(running ? button("Cancel the drill", () => change("Drill", "drill-cancel", {}), { disabled: s.drill.cancelling })
    : action("Run a drill…", () => runDialog(s), { class: "primary" }), action("Schedule…", async () => scheduleDialog(await ask("drill-show")))),
  menu("Report", action("HTML", () => download(s.cluster, "html", false)), action("JSON", () => download(s.cluster, "json", false)),
    action("HTML, without names", () => download(s.cluster, "html", true)), action("JSON, without names", () => download(s.cluster, "json", true)))),
  summary(s.drill), s.drill.current?.asks && question(s.drill.current), loaded({ reply: reply || previous, error }, ({ steps }) => steps.map(stepView))];
}

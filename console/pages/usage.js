// SPDX-License-Identifier: GPL-2.0-or-later
// Usage charts and totals of a VM or node, drawn by Chart.js from Debian's package.
import { address } from "/address.js";
import { h, scriptLoad } from "/dom.js";
import { bytes, span } from "/format.js";
import { loaded, query, redraw, refresh } from "/query.js";
import { button, facts, section } from "/widgets.js";

const decimal = (n) => String(Number(n.toFixed(3)));
const rate = (n) => `${bytes(n)}/s`;
const CHARTS = [
  { title: "CPU", format: decimal, least: 1, series: { cpu: "CPUs in use" } },
  { title: "Memory", format: bytes, least: 1000, series: { memory: "In use" } },
  { title: "Disk", format: rate, least: 1000, series: { disk_read: "Read", disk_write: "Written" } },
  { title: "Network", format: rate, least: 1000, series: { net_in: "Received", net_out: "Sent" } }];
const TOTALS = [["Measured time", "measured_s", (s) => span(s * 1000)], ["CPU time", "cpu_seconds", (s) => span(s * 1000)], ["Average memory", "memory_average", bytes],
  ["Disk read", "disk_read_bytes", bytes], ["Disk written", "disk_write_bytes", bytes], ["Network received", "net_in_bytes", bytes], ["Network sent", "net_out_bytes", bytes]];
const PERIODS = { hour: "Hour", day: "Day", week: "Week", month: "Month" };
let period = "hour", library = null, missing = false, drawn = { reply: null, charts: [] };

function configuration({ format, least, series }, points) {
  const style = getComputedStyle(document.body), color = (name) => style.getPropertyValue(`--${name}`).trim();
  const time = new Intl.DateTimeFormat([], { weekday: period === "week" ? "short" : undefined, day: period === "month" ? "numeric" : undefined, hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
  const datasets = Object.entries(series).map(([key, label], i) => {
    const data = points.map((point) => point[key]), line = color(i ? "warn" : "accent");
    // A sample between two gaps has no line, so it gets a dot.
    const pointRadius = data.map((_, at) => (Number.isFinite(data[at - 1]) || Number.isFinite(data[at + 1]) ? 0 : 3));
    return { label, data, pointRadius, borderColor: line, backgroundColor: line, borderWidth: 2 };
  });

  return { type: "line", data: { labels: points.map((point) => time.format(point.t * 1000)), datasets }, options: {
    animation: false, maintainAspectRatio: false, color: color("quiet"), interaction: { mode: "index", intersect: false },
    plugins: { legend: { labels: { boxWidth: 12 } }, tooltip: { callbacks: { label: (item) => `${item.dataset.label}: ${item.raw === null ? "not measured" : format(item.raw)}` } } },
    scales: { x: { grid: { display: false }, ticks: { color: color("quiet"), autoSkipPadding: 24, maxRotation: 0 } },
      y: { min: 0, suggestedMax: least, grid: { color: color("line") }, ticks: { color: color("quiet"), maxTicksLimit: 6, callback: (n) => format(n) } } } } };
}

// Runs after the page has been patched, when the canvases are in the document.
function draw(reply) {
  const canvases = [...document.querySelectorAll(".chart canvas")];
  if (!window.Chart || (drawn.reply === reply && canvases.every((canvas) => window.Chart.getChart(canvas)))) return;
  for (const chart of drawn.charts) chart.destroy();
  drawn = { reply, charts: canvases.map((canvas, i) => new window.Chart(canvas, configuration(CHARTS[i], reply.points))) };
}

function history(reply) {
  Promise.resolve(reply).then(draw);
  return [
    reply.recording_error && h("p", { class: "error" }, reply.recording_error),
    missing ? h("p", { class: "error" }, "To see charts, install the package libjs-chart.js on this node and restart the console.")
      : h("div", { class: "columns", "data-key": "charts" }, CHARTS.map(({ title }) => h("section", { class: "card" }, h("h2", null, title),
        h("div", { class: "chart", "data-own": "" }, h("canvas", { role: "img", "aria-label": `${title} usage chart` }))))),
    section(`Totals for the last ${period}`, "totals", facts(TOTALS.map(([label, key, format]) => [label, reply.totals[key] === null ? "not measured" : format(reply.totals[key])])))];
}

export function usage(object, name, wanted) {
  period = Object.keys(PERIODS).includes(wanted) ? wanted : "hour";
  library = library || scriptLoad("/chart/chart.min.js").catch(() => { missing = true; }).then(redraw);
  return [h("div", { class: "actions" },
    Object.entries(PERIODS).map(([key, label]) => h("a", { class: key === period ? "button primary" : "button", href: address(object, name, "usage", key), "aria-current": key === period && "true" }, label)),
    button("Refresh", refresh)), loaded(query("usage", { object, name, period }), history)];
}

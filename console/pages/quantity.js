// SPDX-License-Identifier: GPL-2.0-or-later
// Sizes and durations. A form holds a number and a unit from a list; a unit typed after the number, as in 30d or 8G, replaces that of the list.
// A field's own unit is "ms", "s", "bytes" or "MiB".

// [name, factor, spellings], largest first
const TIMES = [["weeks", 604800000, "w|weeks?"], ["days", 86400000, "d|days?"], ["hours", 3600000, "h|hrs?|hours?"], ["minutes", 60000, "m|mins?|minutes?"],
  ["seconds", 1000, "s|secs?|seconds?"], ["ms", 1, "ms|msec|milliseconds?"]];
const SIZES = [["TiB", 2 ** 40, "t|ti?b"], ["GiB", 2 ** 30, "g|gi?b"], ["MiB", 2 ** 20, "m|mi?b"], ["KiB", 2 ** 10, "k|ki?b"], ["bytes", 1, "b|bytes?"]];
const FAMILIES = {
  ms: { units: TIMES, base: 1, offered: ["ms", "seconds", "minutes"], usual: "seconds" },
  s: { units: TIMES, base: 1000, offered: ["seconds", "minutes", "hours", "days"], usual: "minutes" },
  bytes: { units: SIZES, base: 1, offered: ["MiB", "GiB", "TiB"], usual: "GiB", step: 4096 },
  MiB: { units: SIZES, base: 2 ** 20, offered: ["MiB", "GiB", "TiB"], usual: "GiB", step: 1 },
};
const MONTH_S = 31 * 86400;
// A comma before exactly three digits could be a decimal or a thousands separator, so it is refused.
const TERM = /(\d{1,15}(?:\.\d+|,(?!\d{3}(?!\d))\d+)?) ?([a-z]*) ?/g;

const factor = (family, word) => family.units.find(([, , spellings]) => new RegExp(`^(${spellings})$`).test(word.toLowerCase()))?.[1];

export const isQuantity = ({ type, unit }) => type === "integer" && unit in FAMILIES;
export const unitsOf = ({ unit }) => FAMILIES[unit].offered;

// [number as text, unit]. Exact, so that saving a form changes no value.
export function quantitySplit(value, { unit, max }) {
  const family = FAMILIES[unit], amount = value * family.base;
  if (!value) return [value === 0 ? "0" : "", unit === "s" && max > MONTH_S ? "days" : family.usual];
  const name = [...family.offered].reverse().find((offered) => amount % factor(family, offered) === 0) || family.offered[0];
  return [String(amount / factor(family, name)), name];
}

export function quantityText(value, spec) {
  const [number, unit] = quantitySplit(value, spec);
  return value ? `${number} ${number === "1" && unit !== "ms" ? unit.replace(/s$/, "") : unit}` : "0";
}

// The value in the field's own unit. A size is rounded up; a duration must be exact.
export function quantityParse([input, chosen], { unit }) {
  const family = FAMILIES[unit], text = input.trim().toLowerCase(), found = [...text.matchAll(TERM)];
  const terms = found.map(([, number, word]) => [Number(number.replace(",", ".")), word || found.length === 1 ? factor(family, word || chosen) : NaN]);
  const exact = Number(terms.reduce((sum, [number, size]) => sum + number * size, 0).toFixed(3)) / family.base;
  const value = family.step ? Math.ceil(exact / family.step) * family.step : exact;

  if (!text || text.replace(TERM, "") || Number.isNaN(value) || terms.some(([, size], i) => i && size >= terms[i - 1][1]))
    throw new Error(`expected a number, such as 8 or 1.5, not "${input}"`);
  if (!Number.isSafeInteger(value)) throw new Error(value > 2 ** 52 ? `"${input}" is too large` : `expected whole ${unit === "s" ? "seconds" : "milliseconds"}, not "${input}"`);
  return value;
}

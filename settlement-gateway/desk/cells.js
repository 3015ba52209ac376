// What the cells of a table show, as values to sort by and to save.

import { clock, dateOf, today } from "/desk/when.js";
import { say } from "/desk/words.js";

/** One sum or count, as the desk writes it: `− ₹1,25,000.00`. */
const NUMBER = /^([−+])?\s*(\D*?)([\d,]+(?:\.\d+)?)\D*$/;

function valueOf(cell, column, row) {
  const [text, time] = [cell.textContent.trim().replace(/\s+/g, " "), cell.querySelector("time")];
  if (column.by) return { text, value: column.by(row) ?? "" };
  if (time?.textContent === text) {
    const at = Date.parse(time.dateTime) / 1000;
    return { text, value: `${dateOf(at)} ${clock(at)}`, order: at };
  }
  const [, sign, unit, digits] = (column.kind === "sum" && text.match(NUMBER)) || [];
  const plain = digits && `${sign === "−" ? "-" : ""}${digits.replaceAll(",", "")}`;
  return plain ? { text, value: plain, order: Number(plain), unit: unit.trim() } : { text, value: text };
}

/** The cells of a table's body, in the order of the rows that it was given. */
export function readCells(body, columns, rows) {
  const found = [];
  for (const { dataset: { place }, cells } of body.rows) found[place] = [...cells].map((cell, at) => valueOf(cell, columns[at], rows[place]));
  return found;
}

const texts = new Intl.Collator(undefined, { numeric: true, sensitivity: "base" });

/** Empty cells come last, either way. */
export function compare(one, other, isDown) {
  if (!one.value || !other.value) return !one.value - !other.value;
  const order = "order" in one && "order" in other ? texts.compare(one.unit ?? "", other.unit ?? "") || one.order - other.order : texts.compare(one.value, other.value);
  return isDown ? -order : order;
}

/** A spreadsheet runs what begins like a formula, and makes numbers and dates of what looks like them, unless an apostrophe comes first. */
function field({ value, order }, { by }) {
  const isSafe = order !== undefined || by || !/^[=+\-@＝＋－＠]|^[\d\s.,:/%e-]+$/i.test(value);
  return `"${isSafe ? "" : "'"}${value.replaceAll('"', '""')}"`;
}

/** Saves rows as CSV, which Excel reads as UTF-8. */
export function saveCells(label, columns, rows) {
  const units = rows.map((cells) => cells.find((it) => it.unit)?.unit ?? "");
  const isMixed = new Set(units.filter(Boolean)).size > 1;
  const currency = (place) => (isMixed ? [{ value: [say("field-currency"), ...units][place] }] : []);
  const lines = [columns.map(({ name }) => ({ value: name })), ...rows].map((cells, place) => `${[...cells, ...currency(place)].map((it, at) => field(it, columns[at] ?? {})).join(",")}\r\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(["\ufeff", ...lines], { type: "text/csv" }));
  link.download = `${label} ${today()}.csv`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

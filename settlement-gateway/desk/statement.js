// What moved on an account, on the screen and as a file, for a month, a year or any days.

import { html, useState } from "/page/vendor/preact.js";
import { TAGS } from "/page/languages.js";
import { at, to as linkTo } from "/desk/address.js";
import { save } from "/desk/api.js";
import { useData } from "/desk/data.js";
import { Choose, Day, Filter } from "/desk/filter.js";
import { Facts, Problem, given } from "/desk/parts.js";
import { ExternalStatus, useExternalStatuses } from "/desk/rails/payments.js";
import { refine } from "/desk/route.js";
import { Table } from "/desk/table.js";
import { addDays, month, shortDay, today } from "/desk/when.js";
import { change, languageName, money, say } from "/desk/words.js";

/** A document has a language; tables are for programs. */
const FORMATS = [["pdf"], ...TAGS.slice(1).map((tag) => ["pdf", tag]), ["xlsx"], ["csv"], ["xml"]];
const [MONTHS, YEARS] = [24, 5];
/** More than that is no list that anybody reads. */
const LINES_MAX = 1000;

/** Months and years that end today, newest first. */
export function periods() {
  const [year, at] = today().split("-").map(Number);
  const months = Array.from({ length: MONTHS }, (_, back) => new Date(Date.UTC(year, at - 1 - back)).toISOString().slice(0, 7));
  return { months, years: Array.from({ length: YEARS }, (_, back) => String(year - back)) };
}

/** Any days: both are chosen before something is asked for. */
function Days({ period, choose }) {
  const [first, last = first] = period.split("_");
  const [from, setFrom] = useState(first);
  const [to, setTo] = useState(last);
  const set = (from, to) => {
    setFrom(from);
    setTo(to);
    if (from && to && from <= to) choose(from === to ? from : `${from}_${to}`);
  };
  return html`<${Day} label=${say("first-day")} value=${from} change=${(it) => set(it, to)} /><${Day} label=${say("last-day")} min=${from} value=${to} change=${(it) => set(from, it)} />
    ${from > to && html`<${Problem} text=${say("days-turned")} />`}`;
}

export function Statement({ owner, place }) {
  const { account } = owner;
  const { months, years } = periods();
  const period = place.query.period ?? months[0];
  const isDays = period.length > 7;
  const [problem, setProblem] = useState("");
  const [saving, setSaving] = useState("");
  const file = (format, language) => at(["accounts", account, "statements", `${period}.${format}`], { language });
  const asked = useData(file("json"));
  const choose = (period) => refine(place.path, { period });
  const keep = async (format, language) => {
    if (saving) return;
    setSaving(format + language);
    setProblem("");
    await save(file(format, language), `${owner.name.replace(/[^\p{L}\p{M}\p{N}]+/gu, "-").slice(0, 40)}-${period}.${format}`).catch((refused) => setProblem(refused.message));
    setSaving("");
  };
  const options = [["days", say("any-days")], ...months.map((it) => [it, month(`${it}-01`)]), ...years.map((it) => [it, say("year", { year: it })])];
  const lastWeek = () => `${addDays(today(), -6)}_${today()}`;
  const button = ([format, language]) => html`<button type="button" aria-disabled=${saving === format + language} onClick=${() => keep(format, language)}>${language ? say("format-pdf-in", { language: languageName(language) }) : say(`format-${format}`)}</button>`;
  return html`<${Filter}>
      <${Choose} label=${say("period")} value=${isDays ? "days" : period} options=${options} change=${(it) => choose(it === "days" ? lastWeek() : it)} />
      ${isDays && html`<${Days} period=${period} choose=${choose} />`}
      <p class="buttons" role="group" aria-label=${say("save-as")}><span class="soft small">${say("save-as")}</span>${FORMATS.map(button)}</p>
    </${Filter}>
    <${Problem} text=${problem} />
    ${given(asked, ({ accounts: [sheet] }) => html`<${Sheet} account=${account} sheet=${sheet} />`)}`;
}

function Sheet({ account, sheet: { currency, opening_minor: opening, closing_minor: closing, lines, days } }) {
  const sum = (minor) => money(minor, currency);
  const total = (of) => days.reduce((all, day) => all + day[of], 0);
  const external = useExternalStatuses(account);
  const isUnpaid = (id) => external.has(id) && external.get(id) !== "succeeded";
  const what = ({ payment, payment_id: sale, kind, other, memo, slip, by_bank: byBank, change_minor: minor }) => html`<span class="soft">${isUnpaid(payment) ? html`<${ExternalStatus} status=${external.get(payment)} />` : say(byBank ? "line-by-bank" : `line-${kind}-${minor < 0 ? "out" : "in"}`)}</span> ${[kind !== "counter" && other, memo, slip && say("slip-number", { slip })].filter(Boolean).join(" · ")}
    ${sale && html` <a href=${linkTo(["payments", sale])}>${say("the-sale")}</a>`}`;
  const lineColumns = [
    { name: say("when"), show: (it) => `${shortDay(it.date)}, ${it.time.slice(0, 5)}`, by: (it) => `${it.date} ${it.time}` },
    { name: say("what"), kind: "main", show: what },
    { name: say("moved"), kind: "sum", show: (it) => change(it.change_minor, currency) },
    { name: say("balance"), kind: "sum", show: (it) => sum(it.balance_minor) },
  ];
  const dayColumns = [
    { name: say("day"), kind: "main", show: (it) => shortDay(it.date), by: (it) => it.date },
    { name: say("in"), kind: "sum", show: (it) => sum(it.in_minor) },
    { name: say("out"), kind: "sum", show: (it) => sum(it.out_minor) },
    { name: say("balance"), kind: "sum", show: (it) => sum(it.balance_minor) },
  ];
  // Nobody reads so many lines on a screen; the file has them all.
  const isLong = lines.length > LINES_MAX;
  const sums = [[say("opening"), opening], [say("in"), total("in_minor")], [say("out"), total("out_minor")], [say("closing"), closing]];
  // A line may be there twice, by one payment.
  const rows = (isLong ? days : lines).map((it, id) => ({ ...it, payment: it.id, id }));
  return html`<div class="across"><${Facts} of=${sums.map(([name, minor]) => [name, sum(minor)])} /></div>
    <p class="soft">${say("statement-why")}</p>
    ${isLong && html`<p class="soft">${say("many-lines")}</p>`}
    <${Table} label=${say("part-statement")} rows=${rows} columns=${isLong ? dayColumns : lineColumns} empty=${say("nothing-moved")} />`;
}

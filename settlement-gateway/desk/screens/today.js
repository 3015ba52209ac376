// The day at a glance: what waits, what was paid, and whether the bank is well.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Chart } from "/desk/chart.js";
import { useData } from "/desk/data.js";
import { paidIn, recoveredIn, refusedIn } from "/desk/days.js";
import { Currencies } from "/desk/filter.js";
import { Findings } from "/desk/findings.js";
import { Health } from "/desk/health.js";
import { Title, given } from "/desk/parts.js";
import { RestoreTasks } from "/desk/restore.js";
import { clock, dayAndMonth, longDay, now, today, weekday } from "/desk/when.js";
import { about, money, number, say, sayMany } from "/desk/words.js";

/** The day goes on; the days before it hardly change. */
const [DAY_MS, DAYS_MS] = [5_000, 60_000];

/** Numbers of payments, and their sums, in one currency. */
export const measures = (currency) => [
  { name: say("payments"), of: ({ sums }) => sums.payments, shown: (count) => sayMany("paid-count", count), rounded: number },
  { name: say("volume"), of: ({ sums }) => sums.paid_minor, shown: (minor) => money(minor, currency), rounded: (minor) => about(minor, currency) },
];

function Tasks({ tasks }) {
  const open = tasks.filter((it) => it.count > 0);
  const line = ({ name, href, count }) => html`<li><a class="task" href=${href}><span class="count">${number(count)}</span> ${sayMany(`task-${name}`, count)}</a></li>`;
  const isKnown = tasks.every((it) => it.count !== undefined);
  return html`<section class="card tasks" aria-labelledby="tasks"><h2 id="tasks">${say("waits-for-you")}</h2>
    ${open.length > 0 && html`<ul class="lines">${open.map(line)}</ul>`}
    ${open.length === 0 && html`<p class="soft">${say(isKnown ? "nothing-waits" : "loading")}</p>`}
  </section>`;
}

export function Sums({ day, currency }) {
  const sums = paidIn(day, currency);
  // What was refused is counted in all currencies together, and so is what it is compared with.
  const paid = Object.values(day.currencies).reduce((sum, it) => sum + it.payments + (it.transfers ?? 0), 0);
  const inAll = Object.keys(day.currencies).length > 1 && `, ${say("all-currencies")}`;
  const decided = paid + refusedIn(day);
  const percent = new Intl.NumberFormat("en-IN", { style: "percent", maximumFractionDigits: 1 });
  return html`<dl class="figures">
    <div><dt>${say(day.date ? "paid-today" : "day-paid_minor")}</dt><dd>${money(sums.paid_minor, currency)}</dd></div>
    <div><dt>${say("payments")}</dt><dd>${number(sums.payments)}</dd></div>
    <div><dt>${say("refused-payments")}${inAll}</dt><dd>${number(refusedIn(day))}</dd></div>
    <div><dt>${say("succeeded")}${inAll}</dt><dd>${decided ? percent.format(paid / decided) : "–"}</dd></div>
  </dl>${recoveredIn(day, currency).map((it) => html`<p class="note">${it}</p>`)}`;
}

/** The currencies of some days, the busiest first, and the one that is looked at. */
export function currenciesOf(days, place) {
  const weight = (code) => days.reduce((sum, it) => sum + paidIn(it, code).payments, 0);
  const all = [...new Set(days.flatMap((it) => Object.keys(it.currencies)))].sort((a, b) => weight(b) - weight(a));
  return [all, all.includes(place.query.currency) ? place.query.currency : (all[0] ?? "INR")];
}

/** Days as the columns of a chart. */
export const byDay = (days) => days.map((day, place) => ({
  day, name: weekday(day.date), tick: (days.length - 1 - place) % 7 === 0 ? dayAndMonth(day.date) : "", isNow: day.date === today(), href: to(["journal"], { from: day.date }),
}));

export function Today({ place, tasks }) {
  const day = useData(at(["days", today()]), DAY_MS);
  const days = useData(at(["days"]), DAYS_MS);
  const [currencies, currency] = currenciesOf([...(days.data?.days ?? []), ...(day.data ? [day.data] : [])], place);
  const sumsOf = (it) => paidIn(it, currency);
  const hour = Number(clock(now()).slice(0, 2));
  // Hours in which nothing was paid are not in the answer.
  const hours = Array.from({ length: 24 }, (_, at) => {
    const found = day.data?.hours?.find((it) => it.hour === at) ?? { currencies: {} };
    return { name: say("hour", { from: at, to: at + 1 }), tick: at % 4 === 0 ? at : "", isNow: at === hour, href: to(["journal"], { from: today(), hour: at }), sums: sumsOf(found) };
  });
  const month = byDay(days.data?.days ?? []).map((it) => ({ ...it, sums: sumsOf((it.isNow && day.data) || it.day) }));
  return html`<${Title} text=${say("screen-today")}><p class="soft">${longDay(now())}${day.at && ` · ${say("as-of", { time: clock(day.at / 1000) })}`}</p></${Title}>
    <${Currencies} all=${currencies} currency=${currency} place=${place} />
    <${RestoreTasks} /><${Findings} />
    <div class="overview">
      <div class="glance">${tasks.length > 0 && html`<${Tasks} tasks=${tasks} />`}<${Health} currency=${currency} /></div>
      <div class="card">${given(day, (it) => html`<${Sums} day=${it} currency=${currency} />
        <${Chart} title=${say("by-hour")} unit=${say("hours")} columns=${hours} measures=${measures(currency)} />`)}</div>
      <div class="card">${given(days, () => html`<${Chart} title=${say("by-day")} unit=${say("day")} columns=${month} measures=${measures(currency)} />`)}</div>
    </div>`;
}

// The monthly chart. Each month is a radio button whose label gives its amounts; income is solid and spending hatched.

import { html } from "/page/vendor/preact.js";
import { formatDate, monthName } from "/page/features/statements/calendar.js";
import { money, say } from "/page/words.js";

/**
 * @typedef {{ name: string, totals: Record<string, number> }} Group
 * @param {{ months: Group[], currency: string, selected: string, select: (month: string) => void, words: string[] }} props
 */
export function Chart({ months, currency, selected, select, words }) {
  /** @param {Group} month */
  const amounts = ({ totals }) => [totals.income_minor, totals.spending_minor];
  const highest = Math.max(1, ...months.flatMap(amounts));
  /** @type {(minor: number, series: number) => unknown} */
  const bar = (minor, series) => minor > 0 && html`<i class="st-series-${series}" style=${{ height: `${(100 * minor) / highest}%` }} />`;
  /** @param {Group} month */
  const describe = (month) => `${monthName(month.name)}: ${amounts(month).map((it, at) => `${words[at]} ${money(it, currency)}`).join(", ")}`;
  return html`<div class="st-legend">${months.filter((it) => it.name === selected).flatMap(amounts).map((minor, series) => html`
      <p><span class="small"><i class="st-series-${series}" /> ${words[series]}</span><b>${money(minor, currency)}</b></p>`)}</div>
    <div class="st-chart" role="radiogroup" aria-label=${say("st-chart")}>${months.map((month) => html`<label key=${month.name}>
      <input type="radio" name="month" aria-label=${describe(month)} checked=${month.name === selected} onChange=${() => select(month.name)} />
      <span class="st-bars">${amounts(month).map(bar)}</span>
      <span aria-hidden="true">${formatDate(month.name, { month: "short" })}</span></label>`)}</div>`;
}

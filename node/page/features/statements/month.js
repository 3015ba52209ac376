// One month of a view: totals by account, category and tag, each of which filters the lines below.

import { html, useState } from "/page/vendor/preact.js";
import { useResource, viewPath } from "/page/features/statements/api.js";
import { Amounts } from "/page/features/statements/controls.js";
import { Lines } from "/page/features/statements/lines.js";
import { money, say } from "/page/words.js";

/** @typedef {import("./chart.js").Group & { account?: string, closing_minor?: number | null }} Group */

/** @param {{ view: string, month: string, currency: string, version: number, changed: () => void }} props */
export function Month({ view, month, currency, version, changed }) {
  const [filter, setFilter] = useState(null);
  const { data, pending } = useResource(viewPath(view, { period: month }), version);
  const summary = data?.currencies.find((/** @type {any} */ it) => it.currency === currency);
  if (!summary) return pending;
  /** @type {(kind: string, group: Group) => unknown} */
  const row = (kind, { name, account, closing_minor: closing, totals }) => {
    const [value, text] = [account ?? name, kind === "category" ? say(`st-category-${name}`) : name];
    const isChosen = filter?.query[kind] === value;
    const share = Math.min(1, Math.max(0, totals.spending_minor / Math.max(1, summary.totals.spending_minor)));
    const notes = [
      totals.income_minor && `${say("st-flow-income")} ${money(totals.income_minor, currency)}`,
      closing === null && say("st-scope-totals"),
    ];
    return html`<button class="st-group" aria-pressed=${isChosen} disabled=${closing === null} style=${{ "--share": `${100 * share}%` }}
      onClick=${() => setFilter(isChosen ? null : { text, query: { [kind]: value } })}><span class="who">${text}</span>
      <b class="much">${money(totals.spending_minor, currency)}</b>
      <span class="soft small">${notes.filter(Boolean).join(" · ")}</span></button>`;
  };
  /** @type {(kind: string, all: Group[]) => unknown} */
  const groups = (kind, all) => all.length > 0 && html`<div><h2>${say(`st-by-${kind}`)}</h2>${all.map((it) => row(kind, it))}</div>`;
  const uncounted = ["internal", "cash", "held", "other"].map((it) => [`st-flow-${it}`, summary.totals[`${it}_minor`]]).filter((it) => it[1]);
  const query = { period: month, currency, ...filter?.query };
  const knownTags = summary.tags.map((/** @type {Group} */ it) => it.name);
  return html`${summary.accounts.length > 1 && groups("account", summary.accounts)}
    ${groups("category", summary.categories)}${groups("tag", summary.tags)}
    ${uncounted.length > 0 && html`<div><h2>${say("st-uncounted")}</h2><${Amounts} rows=${uncounted} currency=${currency} /></div>`}
    <div class="st-lines"><div class="st-stepper"><h2 class="who">${filter?.text ?? say("st-payments")}</h2>
      ${filter && html`<button class="text" onClick=${() => setFilter(null)}>${say("st-show-all")}</button>`}</div>
      <${Lines} key=${JSON.stringify(query)} ...${{ view, query, version, changed, knownTags }} accounts=${summary.accounts} /></div>`;
}

// One day's settlement report: takings by till and method, the reconciliation, the lines and the download.

import { html, useState } from "/page/vendor/preact.js";
import { save } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { Big, Choice, given, memoText, Problem } from "/counter/parts.js";
import { Facts, Pages, query, Row, tillName } from "/counter/shop/parts.js";
import { change, clock, dayOf, money, say, told } from "/counter/words.js";

/**
 * @typedef {import("/counter/shop/parts.js").Shop} Shop
 * @typedef {{ sales_count: number, gross_minor: number, refunds_minor: number, net_minor: number }} Totals
 * @typedef {Totals & { date: string, status: string, opening_minor: number, other_minor: number, closing_minor: number,
 *   tills: (Totals & { till: string | null })[], methods: (Totals & { payment_method: string })[] }} Report
 * @typedef {{ at: number, type: string, kind: string, amount_minor: number, counterparty: string, memo: string, order?: string,
 *   reference?: string, till?: string }} Line
 */

/** @type {(day: string, days: number) => string} */
const addDays = (day, days) => new Date(Date.parse(day) + days * 86_400_000).toISOString().slice(0, 10);

/** @param {{ day: string, isToday: boolean }} props */
function DayPicker({ day, isToday }) {
  // A year that is still being typed reads 0002, 0020 or 0202.
  const go = (/** @type {string} */ to) => /^2\d{3}-/.test(to) && location.replace(`#/shop/day/${to}`);
  const isValid = !Number.isNaN(Date.parse(day));
  return html`<div class="picker">
    <button aria-label=${say("shop-day-before")} disabled=${!isValid} onClick=${() => go(addDays(day, -1))}>‹</button>
    <input type="date" aria-label=${say("shop-date")} value=${day} onChange=${(/** @type {any} */ it) => go(it.target.value)} />
    <button aria-label=${say("shop-day-after")} disabled=${!isValid || isToday} onClick=${() => go(addDays(day, 1))}>›</button></div>`;
}

/** @param {{ shop: Shop, report: Report }} props */
function Summary({ shop, report }) {
  const { account, currency } = shop;
  const [problem, setProblem] = useState("");
  const sum = (/** @type {number} */ minor) => money(minor, currency);
  /** @type {(title: string, totals: Totals) => unknown} */
  const row = (title, { sales_count: count, refunds_minor: refunds, net_minor: net }) => html`<${Row} title=${title} sum=${sum(net)}
    notes=${[say(count === 1 ? "shop-one-sale" : "shop-sales", { count }), refunds > 0 && say("shop-less", { sum: sum(refunds) })]} />`;
  const download = () => save(`/v1/settlements/${report.date}/export?account=${account}`, `settlement-${report.date}.csv`)
    .then(() => setProblem(""), (refused) => setProblem(told(refused)));
  const balances = {
    opening: sum(report.opening_minor),
    gross: change(report.gross_minor, currency),
    refunds: report.refunds_minor > 0 && change(-report.refunds_minor, currency),
    other: report.other_minor !== 0 && change(report.other_minor, currency),
    [report.status === "open" ? "balance" : "closing"]: sum(report.closing_minor),
  };
  return html`<div><section><h2>${report.status === "open" ? say("shop-today") : dayOf(report.date)}</h2>
      <${Big} minor=${report.net_minor} currency=${currency} />
      ${report.tills.length > 0 && html`<ul class="list tills">${report.tills.map((it) => row(tillName(shop, it.till), it))}</ul>`}
      <small>${say("shop-settled-only")}</small></section>
    ${report.methods.length > 0 && html`<section><h2>${say("shop-method")}</h2>
      <ul class="list">${report.methods.map((it) => row(say(`shop-method-${it.payment_method}`), it))}</ul></section>`}
    <section><h2>${say("shop-reconciled")}</h2><${Facts} facts=${balances} /></section>
    <${Problem} text=${problem} /><button onClick=${download}>${say("shop-download")}</button></div>`;
}

/** @param {{ shop: Shop, report: Report }} props */
function Lines({ shop, report }) {
  const [till, setTill] = useState("");
  const row = (/** @type {Line} */ line) => {
    const kind = say(`${line.kind}-${line.amount_minor < 0 ? "out" : "in"}`);
    const notes = [clock(line.at), line.type !== "sale" && line.counterparty && kind, line.till && tillName(shop, line.till)];
    return html`<${Row} title=${line.counterparty || kind} notes=${[...notes, line.reference ?? memoText(line.memo)]}
      sum=${change(line.amount_minor, shop.currency)} href=${line.order && `#/shop/orders/${line.order}`} />`;
  };
  const path = `/v1/settlements/${report.date}/lines?${query({ account: shop.account, till })}`;
  return html`<div><${Choice} id="till" label=${say("moved")} value=${till} change=${setTill}
      options=${[["", say("shop-all")], ...report.tills.map((it) => [it.till ?? "unassigned", tillName(shop, it.till)])]} />
    <${Pages} key=${path} path=${path} field="lines" row=${row} empty=${say("shop-no-lines")} /></div>`;
}

/** @param {{ shop: Shop, id?: string }} props */
export function Day({ shop, id }) {
  const found = useData(`/v1/settlements/${id ?? "today"}?account=${shop.account}`);
  return html`<${DayPicker} day=${found.data?.date ?? id ?? ""} isToday=${found.data?.status === "open"} />
    ${given(found, (/** @type {Report} */ report) => html`<div class="columns" key=${report.date}>
      <${Summary} shop=${shop} report=${report} /><${Lines} shop=${shop} report=${report} /></div>`)}`;
}

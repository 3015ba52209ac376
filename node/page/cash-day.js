// A village agent's day: the cash that she has given and taken, to check her drawer against.

import { html } from "/page/vendor/preact.js";
import { back } from "/page/navigation.js";
import { Dock, Row, Small, Sum } from "/page/parts.js";
import { bankNow, cashOf, dayOf, ofDay, ownTill, signed } from "/page/payment.js";
import { day, money, say } from "/page/words.js";

/** The number of payments that are listed. */
const SHOWN = 5;

/** @param {{ own: any, list: any[], balance: any, go: import("./platform.js").Go }} props */
export function CashDay({ own, list, balance: { name, currency }, go }) {
  const now = bankNow(own);
  const [today, yesterday] = [dayOf(now), dayOf(dayOf(now) - 1)].map((start) => ofDay(list, start)).map((all) => ownTill(all) || all);
  const cash = cashOf(today);
  const rows = [["cash-given", money(cash.out, currency)], ["cash-taken", money(cash.in, currency)], ["cash-difference", signed(cash.difference, currency)]];
  return html`<section class="screen home"><header class="cover"><div class="bar"><h1>${name ?? "hundi"}</h1><span class="small">${day(now)}</span></div>
      <div class="days"><p><span>${say("cash-today", { sum: "" })}</span><${Sum} text=${signed(cash.difference, currency)} /></p>
        <p><span>${say("yesterday")}</span><b>${signed(cashOf(yesterday).difference, currency)}</b></p></div></header>
    <div class="body"><ul class="times">${rows.map(([word, sum]) => html`<li><span>${say(word)}</span><b>${sum}</b></li>`)}</ul>
      <div>${today.filter((/** @type {any} */ it) => it.cash).slice(0, SHOWN).map((/** @type {any} */ it) => html`<${Row} payment=${it} go=${go} />`)}</div></div>
    <${Dock}><${Small} icon="back" text=${say("back")} onClick=${back} /><button class="do" onClick=${() => go("History")}>${say("history")}</button></${Dock}></section>`;
}

// Money that has arrived, but does not simply pay the open sale: what the shop reads, and what it can do about it.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Bar, Dock, Sum, Yet } from "/page/parts.js";
import { bankNow, called, dayOf, isRefundable, latest, madeAt, sureness, why } from "/page/payment.js";
import { changeOwed } from "/page/sale-change.js";
import { idOf, isAddressed, matchSale, paidInAll } from "/page/sale-match.js";
import { countTowards, decline, noteArrivals } from "/page/sale.js";
import { Slip } from "/page/slip.js";
import { paidTowards, requestRest, wholeOf } from "/page/voucher-sale.js";
import { clock, day, money, say } from "/page/words.js";

/** @type {(payment: any, sale: any) => number} */
const difference = (payment, sale) => Math.abs(paidInAll(payment) - (sale?.request.amount_minor ?? 0));

/** @type {(verdict: string, payment: any, sale: any) => string | false} Says why a payment must not pass for the sale's, if so. */
export const warning = (verdict, payment, sale) =>
  verdict !== "paid" && verdict !== "no-sale" && say(`match-${verdict}`, { sum: money(difference(payment, sale), payment.currency) });

/** @type {(sale: any, list: any[]) => any[]} The payments that arrived during a sale and may be meant for it, oldest first. */
export const arrivalsOf = (sale, list) => (sale?.arrivals ?? []).flatMap((/** @type {string} */ id) =>
  list.filter((it) => idOf(it) === id && sureness(it).sure && /^(unconfirmed|too-)/.test(matchSale(it, sale))));

/** @type {(payment: any, sale: any, list: any[]) => any} Adds to a payment the others of its payer during this sale. */
export const withEarlier = (payment, sale, list) =>
  ({ ...payment, earlier: arrivalsOf(sale, list).filter((it) => it.counterparty && it.counterparty === payment.counterparty && idOf(it) !== idOf(payment)) });

/** @type {(props: { payment: any, sale: any }) => unknown} Adds up a sale that was paid in several parts. */
export function InAll({ payment, sale }) {
  const minor = paidInAll(payment) + (sale?.whole ? sale.whole.total - sale.request.amount_minor : 0);
  return minor > payment.amount_minor && html`<p class="lead">${say("match-in-all", { sum: money(minor, payment.currency) })}</p>`;
}

/** Lists what may be meant for the sale, a payer's payments together, and the last payment for it that did not count. */
export function Candidates(/** @type {any} */ { sale, list, received, seen, go, children }) {
  const arrivals = arrivalsOf(sale, list);
  const isLast = (/** @type {any} */ { counterparty }, /** @type {number} */ at) => !counterparty || arrivals.findLastIndex((it) => it.counterparty === counterparty) === at;
  const card = (/** @type {any} */ payment, /** @type {unknown} */ text, /** @type {unknown} */ answers) => html`<div class="card" role="status" key=${idOf(payment)}>
    <p><b>${money(paidInAll(payment), payment.currency)} ${say("from", { name: called(payment) })}</b><br />${text}</p><div class="answers">${answers}</div></div>`;
  const cards = arrivals.filter(isLast).map((it) => withEarlier(it, sale, list)).map((payment) => {
    const verdict = matchSale(payment, sale);
    const no = () => {
      decline(payment);
      seen(payment);
    };
    const yes = () => (verdict === "unconfirmed" ? received(payment, sale) : go("CheckPayment", { payment, verdict, sale }));
    return card(payment, [verdict !== "unconfirmed" && warning(verdict, payment, sale), say("match-unconfirmed")].filter(Boolean).join(". "),
      html`<button class="or" onClick=${no}>${say("no")}</button><button class="or" onClick=${yes}>${say("match-use")}</button>`);
  });
  const failed = list.find((/** @type {any} */ it) => isFailed(it, sale));
  if (failed) {
    cards.push(card(failed, sureness(failed).ended ? `✕ ${say("nothing")} ${why(failed)}` : `! ${sureness(failed).text}`,
      html`<button class="or" onClick=${() => go("Detail", { payment: failed })}>${say("look")}</button>`));
  }
  return cards.length > 0 ? cards : children;
}

/** @type {(payment: any, sale: any) => boolean} Whether it was meant for the sale, but is refused or in doubt. */
export const isFailed = (payment, sale) =>
  payment.direction === "in" && isAddressed(payment, sale) && Boolean(sureness(payment).ended || sureness(payment).disputed);

/** The shop's screen for a genuine payment that is not what it asked for. Going back leaves the sale open. */
export function CheckPayment(/** @type {any} */ { payment: scanned, verdict, sale, list, claims, received, go }) {
  const payment = { ...latest(list, scanned), earlier: scanned.earlier };
  const [problem, setProblem] = useState("");
  const [minor, time] = [difference(payment, sale), madeAt(payment)];
  const sum = money(minor, payment.currency);
  const askForRest = () => {
    const whole = /** @type {import("./voucher-sale.js").Whole} */ (wholeOf(sale));
    countTowards(whole, payment);
    requestRest(whole, paidTowards(claims, whole)).then((rest) => go(rest ? "Ask" : "Home"), (refused) => setProblem(refused.message));
  };
  const giveChange = () => {
    received(payment, sale);
    go("Refund", changeOwed([payment, ...payment.earlier ?? []]).map((it) => ({ payment: it.payment, initial: it.minor }))[0]);
  };
  const takeHere = () => {
    const next = matchSale(payment, sale, { isScanned: true });
    if (next === "paid" || next === "no-sale") return received({ ...payment, isScanned: true }, next === "paid" && sale);
    noteArrivals([payment]);
    go("CheckPayment", { payment, verdict: next, sale });
  };
  const action = verdict === "too-little" ? html`<button class="do" onClick=${askForRest}>${say("sale-ask", { sum })}</button>`
    : verdict === "too-much" && isRefundable(payment) && html`<button class="do" onClick=${giveChange}>${say("refund-do", { sum })}</button>`;
  const asked = sale?.request.amount_minor;
  return html`<section class="screen check"><${Bar} title=${time >= dayOf(bankNow()) ? clock(time) : `${day(time)}, ${clock(time)}`} />
    <${Slip} name=${say("from", { name: called(payment) })} seal=${called(payment)}>
      <div class="lines" role="alert"><${Yet}>! ${warning(verdict, payment, sale)}</${Yet}>
        <${Sum} minor=${payment.amount_minor} currency=${payment.currency} /><${InAll} payment=${payment} />
        <p>${verdict === "seen" ? say("had-before", { time: clock(payment.time) }) : sureness(payment).text}</p>
        ${sale && html`<p class="lead">${asked ? say("match-open-sum", { sum: money(asked, payment.currency) }) : say("match-open")}</p>`}</div>
      <${Problem} text=${problem} /></${Slip}>
    ${verdict.startsWith("too-") && html`<div class="links"><button class="text" onClick=${() => received(payment, sale)}>${say("match-accept")}</button></div>`}
    ${verdict === "any-till" && html`<div class="links"><button class="text" onClick=${takeHere}>${say("match-take-here")}</button></div>`}
    <${Dock}><button class=${action ? "or" : "do"} onClick=${() => go(sale ? "Ask" : "Home")}>${say("back")}</button>${action}</${Dock}></section>`;
}

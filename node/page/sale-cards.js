// Sales that need the shopkeeper's attention. The wallet never returns a payment by itself: it asks.

import { html } from "/page/vendor/preact.js";
import { storedList } from "/page/fallback-storage.js";
import { bankNow, called, isRefundable, sureness, why } from "/page/payment.js";
import { changeOwed, dismissChange } from "/page/sale-change.js";
import { arrivalsOf } from "/page/sale-check.js";
import { idOf, isAddressed, isForOneSale } from "/page/sale-match.js";
import { cancel, cancelled, isPartPayment, leftSales, openSale, renewals, resume } from "/page/sale.js";
import { Card } from "/page/waiting.js";
import { clock, money, say } from "/page/words.js";

/** The IDs of the unexpected payments that the shopkeeper keeps, and of the failed refunds that were read. */
const kept = storedList("kept-payments", 100);
/** How long an unexpected payment, an unpaid sale and a failed refund have a card. */
const [UNEXPECTED_S, UNPAID_S, FAILED_S] = [14 * 86_400, 86_400, 45 * 86_400];

/** @param {any[]} list Returns the payments for a cancelled sale, and the second payments of a sale, each with its word key. */
export function unexpected(list) {
  const [since, unwanted, decided, paid] = [bankNow() - UNEXPECTED_S, cancelled.all(), kept.all(), new Set()];
  const firsts = new Map(renewals.all());
  const sales = list.filter((it) => it.time > since && it.direction === "in" && it.kind === "payment" && it.request && !it.elsewhere);
  return sales.filter((it) => sureness(it).sure && it.returned_minor === 0).reverse().flatMap((payment) => {
    const sale = firsts.get(payment.request) ?? payment.request;
    const isSecond = isForOneSale(payment) && paid.has(sale);
    paid.add(sale);
    const word = unwanted.includes(payment.request) ? "was-cancelled" : isSecond && "paid-twice";
    return word && !decided.includes(idOf(payment)) && !isPartPayment(idOf(payment)) ? [{ payment, word }] : [];
  });
}

/** @type {(text: string, act: () => void, go: import("./platform.js").Go, next?: string) => unknown} */
const button = (text, act, go, next = "Home") => html`<button class="or" onClick=${() => { act(); go(next); }}>${say(text)}</button>`;

/** @type {(list: any[], go: import("./platform.js").Go) => unknown[]} The sale whose screen the shop has left. */
function ofOpenSale(list, go) {
  const sale = openSale();
  if (!sale) return [];
  const { amount_minor: minor, currency } = sale.request;
  const text = [minor ? say("match-open-sum", { sum: money(minor, currency) }) : say("match-open"), arrivalsOf(sale, list).length > 0 && say("match-check")];
  return [html`<${Card} key="sale" mark="◔" text=${text.filter(Boolean).join(" ")}>
    ${button("take-back", () => cancel(sale), go)}<button class="or" onClick=${() => go("Ask")}>${say("look")}</button></${Card}>`];
}

/** @type {(list: any[], go: import("./platform.js").Go) => unknown[]} */
const ofChange = (list, go) => changeOwed(list).map(({ payment, minor }) => html`<${Card} key="change-${idOf(payment)}" mark="!"
  text=${say("change-owed", { sum: money(minor, payment.currency), name: called(payment) })}>${button("change-settled", () => dismissChange(idOf(payment)), go)}
  ${isRefundable(payment) && html`<button class="or" onClick=${() => go("Refund", { payment, initial: minor })}>${say("give-back")}</button>`}</${Card}>`);

/** @type {(list: any[], go: import("./platform.js").Go) => unknown[]} This phone's refunds that have failed, and those that it gave and that wait for money. */
const ofRefunds = (list, go) => list.filter((it) => it.kind === "refund" && it.id && it.time > bankNow() - FAILED_S).flatMap((refund) => {
  const about = { name: called(refund), sum: money(refund.amount_minor, refund.currency) };
  const { ended, pending } = sureness(refund);
  if (pending && refund.direction === "out") return [html`<${Card} key=${refund.id} mark="◔" text="${say("refund-to", about)} ${say("refund-waits")}" />`];
  return ended && !kept.all().includes(refund.id) ? [html`<${Card} key=${refund.id} mark="✕" text="${say(`refund-failed-${refund.direction}`, about)} ${why(refund)}">
    ${button("ok", () => kept.add(refund.id), go)}</${Card}>`] : [];
});

/** @type {(list: any[], go: import("./platform.js").Go) => unknown[]} */
export function saleCards(list, go) {
  const asking = unexpected(list).map(({ payment, word }) => {
    const id = idOf(payment);
    return html`<${Card} key=${id} mark="!" text=${say(word, { name: called(payment), sum: money(payment.amount_minor, payment.currency) })}>
      ${button("keep-it", () => kept.add(id), go)}
      ${payment.external ? html`<button class="or" onClick=${() => go("ExternalReceipt", { id })}>${say("look")}</button>`
        : html`<button class="or" onClick=${() => go("Refund", { payment })}>${say("give-back")}</button>`}</${Card}>`;
  });
  const isUnpaid = (/** @type {any} */ sale) =>
    sale.time > bankNow() - UNPAID_S && !list.some((it) => it.direction === "in" && isAddressed(it, sale) && it.amount_minor >= sale.request.amount_minor && sureness(it).sure);
  const waiting = leftSales.all().filter(isUnpaid).map((sale) => html`<${Card} key=${sale.request.request} mark="◔"
    text=${say("sale-unseen", { sum: money(sale.request.amount_minor, sale.request.currency), time: clock(sale.time) })}>
    ${button("look", () => resume(sale), go, "Ask")}</${Card}>`);
  return [...ofOpenSale(list, go), ...ofChange(list, go), ...asking, ...waiting, ...ofRefunds(list, go)];
}

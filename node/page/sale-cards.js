// Sales that need the shopkeeper's attention. The wallet never returns a payment by itself: it asks.

import { html } from "/page/vendor/preact.js";
import { storage } from "/page/fallback-storage.js";
import { bankNow, called, sureness } from "/page/payment.js";
import { idOf, isForOneSale } from "/page/sale-match.js";
import { cancelled, isPartPayment, leftSales, resume } from "/page/sale.js";
import { Card } from "/page/waiting.js";
import { clock, money, say } from "/page/words.js";

/** Stores the IDs of the unexpected payments that the shopkeeper keeps. */
const KEPT = "kept-payments";
const KEPT_MAX = 100;
/** How long an unexpected payment and an unpaid sale have a card. */
const [UNEXPECTED_S, UNPAID_S] = [14 * 86_400, 86_400];

/** @returns {string[]} */
const kept = () => JSON.parse(storage.getItem(KEPT) ?? "[]");

/** @param {any[]} list Returns the payments for a cancelled sale, and the second payments of a sale, each with its word key. */
export function unexpected(list) {
  const [since, unwanted, decided, paid] = [bankNow() - UNEXPECTED_S, cancelled(), kept(), new Set()];
  const sales = list.filter((it) => it.time > since && it.direction === "in" && it.kind === "payment" && it.request && !it.elsewhere);
  return sales.filter((it) => sureness(it).sure && it.returned_minor === 0).reverse().flatMap((payment) => {
    const isSecond = isForOneSale(payment) && paid.has(payment.request);
    paid.add(payment.request);
    const word = unwanted.includes(payment.request) ? "was-cancelled" : isSecond && "paid-twice";
    return word && !decided.includes(idOf(payment)) && !isPartPayment(idOf(payment)) ? [{ payment, word }] : [];
  });
}

/** @type {(list: any[], go: import("./platform.js").Go) => unknown[]} */
export function saleCards(list, go) {
  const asking = unexpected(list).map(({ payment, word }) => {
    const id = idOf(payment);
    const keep = () => {
      storage.setItem(KEPT, JSON.stringify([...kept(), id].slice(-KEPT_MAX)));
      go("Home");
    };
    return html`<${Card} key=${id} mark="!" text=${say(word, { name: called(payment), sum: money(payment.amount_minor, payment.currency) })}>
      <button class="or" onClick=${keep}>${say("keep-it")}</button>
      ${payment.external ? html`<button class="or" onClick=${() => go("ExternalReceipt", { id })}>${say("look")}</button>`
        : html`<button class="or" onClick=${() => go("Refund", { payment })}>${say("give-back")}</button>`}</${Card}>`;
  });
  const isUnpaid = (/** @type {any} */ { request, time }) =>
    time > bankNow() - UNPAID_S && !list.some((it) => it.direction === "in" && it.request === request.request && it.amount_minor >= request.amount_minor && sureness(it).sure);
  const waiting = leftSales().filter(isUnpaid).map((/** @type {any} */ sale) => html`<${Card} key=${sale.request.request} mark="◔"
    text=${say("sale-unseen", { sum: money(sale.request.amount_minor, sale.request.currency), time: clock(sale.time) })}>
    <button class="or" onClick=${() => go("Ask", resume(sale))}>${say("look")}</button></${Card}>`);
  return [...asking, ...waiting];
}

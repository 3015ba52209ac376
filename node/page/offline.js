// The offline summary: what this phone can pay, what is coming to it, how long that lasts, and how to refill.

import { html } from "/page/vendor/preact.js";
import { bankNow, sureness } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { duration, money, say, span } from "/page/words.js";

/** With this many payments left, the wallet warns. */
export const FEW_PAYMENTS = 2;

/** @param {any[]} list Sums the payments, refunds and vouchers that this phone has accepted and the bank has yet to pay. */
export const incoming = (list) =>
  list.filter((it) => it.direction === "in" && it.state === "received" && sureness(it).sure).reduce((sum, it) => sum + it.amount_minor, 0);

/** @param {{ own: any, balance: any, list: any[], isNear?: boolean }} props */
export function OfflineSummary({ own, balance, list, isNear }) {
  const { currency, expiry, can_pay_in_parts_minor: once, payments_left: count } = balance;
  // The payments may run out before the money does.
  const left = Math.min(balance.left_minor, Math.max(once, count * balance.can_pay_now_minor));
  const seconds = expiry ? Math.max(0, expiry - bankNow(own)) : 0;
  const facts = [
    ["offline-can-pay", money(once > 0 ? left : 0, currency), once > 0 && once < left && say("offline-at-once", { sum: money(once, currency) })],
    ["offline-incoming", money(incoming(list), currency)],
    ["offline-payments", expiry ? count : 0],
    ["offline-time", seconds > 0 ? duration(seconds) : span(0)],
  ];
  const isLow = once === 0 || count <= FEW_PAYMENTS;
  const refill = say(isNear ? "refill-box" : platform.isMeshNode ? "refill-mesh" : "refill");
  return html`<dl class="summary">${facts.map(([label, value, note]) => html`<div><dt>${say(label)}</dt><dd><b>${value}</b> ${note}</dd></div>`)}</dl>
    <p class="small ${isLow ? "" : "soft"}">${isLow && html`<b>${say(once === 0 ? "offline-empty" : "offline-low")}</b> `}${refill}</p>`;
}

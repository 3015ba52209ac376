// The offline summary: what this phone can pay, what is coming to it, how long that lasts, and how to refill.

import { html } from "/page/vendor/preact.js";
import { bankNow } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { date, duration, money, say, span } from "/page/words.js";

/** With this many payments left, the wallet warns. */
export const FEW_PAYMENTS = 2;

/** @type {(balance: any, list: any[]) => string | false} What is coming. Only the page knows the vouchers that it has taken. */
export function coming({ coming_minor: known, coming_is_upper_bound: isUpperBound, currency }, list) {
  const minor = list.filter((it) => it.claim && it.state === "received").reduce((sum, it) => sum + it.amount_minor, known);
  return minor > 0 && (isUpperBound ? say("up-to", { sum: money(minor, currency) }) : money(minor, currency));
}

/** @param {any} balance Says what is set aside, in one line for each day on which some returns. */
export function setAside({ set_aside: all, currency }) {
  const totals = new Map();
  for (const { amount_minor: minor, until } of all) totals.set(until && date(until), (totals.get(until && date(until)) ?? 0) + minor);
  return [...totals].map(([day, minor]) => say(day ? "set-aside" : "on-other-phone", { sum: money(minor, currency), day }));
}

/** @param {{ own: any, balance: any, list: any[], isNear?: boolean }} props */
export function OfflineSummary({ own, balance, list, isNear }) {
  const { currency, expiry, can_pay_in_parts_minor: once, payments_left: count } = balance;
  // The payments may run out before the money does.
  const left = Math.min(balance.left_minor, Math.max(once, count * balance.can_pay_now_minor));
  const seconds = expiry ? Math.max(0, expiry - bankNow(own)) : 0;
  const facts = [
    ["offline-can-pay", money(once > 0 ? left : 0, currency), once > 0 && once < left && say("offline-at-once", { sum: money(once, currency) })],
    ["offline-incoming", coming(balance, list) || money(0, currency)],
    ["offline-payments", expiry ? count : 0],
    ["offline-time", seconds > 0 ? duration(seconds) : span(0)],
  ];
  const isLow = once === 0 || count <= FEW_PAYMENTS;
  const refill = say(isNear ? "refill-box" : platform.isMeshNode ? "refill-mesh" : "refill");
  return html`<dl class="summary">${facts.map(([label, value, note]) => html`<div><dt>${say(label)}</dt><dd><b>${value}</b> ${note}</dd></div>`)}</dl>
    <p class="small ${isLow ? "" : "soft"}">${isLow && html`<b>${say(once === 0 ? "offline-empty" : "offline-low")}</b> `}${refill}</p>`;
}

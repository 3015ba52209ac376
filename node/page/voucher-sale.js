// Vouchers as takings: their part in the open sale, and their rows among the payments.
//
// Each claim stores the sale that it was scanned for, so the rest due is always derived from the claims. Whenever it changes, the
// sale's request is replaced by one for the rest, which any other way of paying then completes.

import { html, useEffect } from "/page/vendor/preact.js";
import { counts, isPaid } from "/page/claims.js";
import { begin, cancel, openSale, partPayments } from "/page/sale.js";
import { money, say } from "/page/words.js";

/**
 * @typedef {{ id: string, total: number, memo: string }} Whole A sale before any voucher. A `total` of 0 accepts any amount.
 * @typedef {{ id: string, number: string, amount_minor: number, time: number, until: number, is_own: boolean,
 *   outcome: string | null, sale?: Whole }} Claim
 */

/** @type {(sale: any) => Whole | undefined} */
export const wholeOf = (sale) => sale?.whole ?? (sale && { id: sale.replaced?.[0] ?? sale.request.request, total: sale.request.amount_minor ?? 0, memo: sale.memo });

/** @param {Whole} whole Sums the payments, other than vouchers, that were counted towards it. */
export const paidInParts = (whole) =>
  partPayments.all().reduce((/** @type {number} */ sum, /** @type {[string, string, number]} */ [, id, minor]) => sum + (id === whole.id ? minor : 0), 0);

/** @type {(claims: Claim[], whole: Whole) => number} */
export const paidTowards = (claims, whole) =>
  claims.filter((it) => it.sale?.id === whole.id && counts(it)).reduce((sum, it) => sum + it.amount_minor, paidInParts(whole));

/**
 * Makes the open sale ask for the rest, or ends it. Reopens it if a voucher that had completed it was refused.
 * @param {Whole} whole
 * @param {number} paid
 * @returns {Promise<boolean>} Whether a sale is open.
 */
export const requestRest = (whole, paid) => navigator.locks.request("sale", async () => {
  const [sale, due] = [openSale(), whole.total - paid];
  const isOpen = wholeOf(sale)?.id === whole.id;
  if (isOpen && (sale.request.amount_minor ?? 0) === due) return true;
  if (due > 0 && (isOpen || !sale)) await begin(due, whole.memo, whole, sale);
  else if (isOpen) cancel(sale);
  return Boolean(openSale());
});

/**
 * The part of the open sale that is paid. Keeps the code on screen up to date.
 * @param {{ sale: any, claims: Claim[], go: import("./platform.js").Go }} props
 */
export function PaidInPart({ sale, claims, go }) {
  const whole = /** @type {Whole} */ (wholeOf(sale));
  const [paid, scanned] = [paidTowards(claims, whole), claims.filter((it) => it.sale?.id === whole.id)];
  useEffect(() => {
    if (scanned.length === 0 || whole.total - paid === (sale.request.amount_minor ?? 0)) return;
    go("Taken", { id: (scanned.find((it) => !counts(it)) ?? scanned[0]).id, isAtTill: true });
  }, [paid, scanned.length]);
  const [sum, total] = [paid, whole.total].map((minor) => money(minor, sale.request.currency));
  return paid > 0 && html`<p class="small">${say(paidInParts(whole) > 0 ? "sale-paid-in-part" : "sale-in-part", { sum, total })}</p>`;
}

/** @param {any} credit A redemption's reference is "vouch", the voucher's position in two bytes, and the sheet's hold. */
const numberOf = ({ voucher, ref }) => voucher && ref?.startsWith("766f756368") && `${voucher}-${parseInt(ref.slice(10, 14), 16)}`;

/**
 * Adds this phone's vouchers to the bank's list. Each appears once, at the time of the sale.
 * @param {any[]} credits
 * @param {Claim[]} claims
 * @param {string} currency
 */
export function withVouchers(credits, claims, currency) {
  const own = claims.filter((it) => it.is_own && it.outcome !== "had");
  const counted = new Set(own.filter(counts).map((it) => it.number));
  const rows = own.map((it) => ({
    ref: it.id, claim: it.id, voucher: it.number, direction: "in", kind: "payment", time: it.time, memo: it.sale?.memo ?? "",
    state: isPaid(it) ? "settled" : counts(it) ? "received" : "refused", claim_until: it.until,
    amount_minor: it.amount_minor, returned_minor: 0, currency,
  }));
  return [...rows, ...credits.filter((it) => !counted.has(numberOf(it)))];
}

// An external payment's status and receipt, and the way to a deposit's checkout page.

import { html, useEffect, useLayoutEffect, useRef, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { accountText, isInbound, outcomeText, refundedMinor, settlesDebt, standing, typeText } from "/page/features/external/activity.js";
import { isOpen, localTitle, payments, railTitle, refundsOf, request, setUnread, update } from "/page/features/external/api.js";
import { RESUME } from "/page/lazy.js";
import { replace } from "/page/navigation.js";
import { Back, Bar, Dock, ReportLink, Small, Sum } from "/page/parts.js";
import { useShare } from "/page/picture.js";
import { platform } from "/page/platform.js";
import { memberRail } from "/page/rails.js";
import { Slip } from "/page/slip.js";
import { announce } from "/page/sound.js";
import { clock, date, money, say } from "/page/words.js";

/** @import { Payment, Sale, ScreenProps, Step, Terms } from "./api.js" */

const POLL_MS = 2000;
/** Only one poll in so many asks the rail, because the bank limits that. */
const POLLS_PER_REFRESH = 15;

/** @param {{ rows: string[][] }} props Each row is a word's key and a value. */
export const Rows = ({ rows }) => html`<dl class="ext-rows">${rows.map(([word, value]) => html`<div class=${word}><dt>${say(word)}</dt><dd>${value}</dd></div>`)}</dl>`;

/** @param {Terms & { markup_basis_points?: number }} terms */
export const priceRows = ({ currency, rate, markup_basis_points: markup, ...terms }) => [
  ...(rate ? [["ext-rate", `1 ${currency} = ${Number(Number(rate).toPrecision(6))} ${terms.receive_currency}`]] : []),
  ...(markup ? [["ext-markup", say("ext-markup-included", { percent: markup / 100 })]] : []),
  ["ext-amount", money(terms.amount_minor, currency)],
  ["ext-fee", money(terms.fee_minor, currency)],
  ["ext-total", money(terms.total_minor, currency)],
];

/** @type {(terms: Terms, memo?: string | null) => string[][]} The rows of a payment between member banks, which is normally free. */
export const memberRows = (terms, memo) => [...(memo ? [["ext-member-memo", memo]] : []), ...(terms.fee_minor > 0 ? priceRows(terms) : [])];

/** @param {{ sale: Sale }} props Only for a sale whose online payment has failed for good. */
export const PayOffline = ({ sale }) =>
  html`<button class="text" onClick=${() => replace("Confirm", { ...sale, isOfflineOnly: true })}>${say("ext-member-pay-offline")}</button>`;

/** @param {Payment} payment */
const railRows = ({ planned_rail: planned, actual_rail: actual }) =>
  (planned === actual ? [[memberRail(actual) ? "ext-member-bank" : "ext-rail", railTitle(actual)]] : [["ext-planned", railTitle(planned)], ["ext-actual", railTitle(actual)]]);

/**
 * Splits what steps have charged since the last credit into parts that add up to it. Empty if the balance covered it all.
 * @param {Payment} payment
 * @returns {string[][]} Each part's word and amount.
 */
function debtParts({ steps = [], owed_minor: owed = 0, currency }) {
  const since = steps.slice(steps.findLastIndex((it) => it.amount_minor > 0 && !settlesDebt(it)) + 1);
  const sum = (/** @type {(step: Step) => boolean} */ counts) => since.filter(counts).reduce((all, it) => all + Math.abs(it.amount_minor), 0);
  const [repaid, waived] = [sum((it) => it.type === "recovery"), sum((it) => it.type === "write_off")];
  if (owed + repaid + waived === 0) return [];
  const taken = sum((it) => !settlesDebt(it)) - repaid - waived - owed;
  const parts = Object.entries({ "ext-part-taken": taken, "ext-part-repaid": repaid, "ext-part-waived": waived, "ext-owed": owed });
  return [...parts.filter(([, minor]) => minor > 0).map(([word, minor]) => [word, money(minor, currency)]), ...(owed ? [] : [["ext-debt", say("ext-debt-none")]])];
}

/** @param {Payment} payment */
const stepRows = (payment) => [
  ...(payment.steps ?? []).filter((it) => !settlesDebt(it)).map(({ type, created_at: at, amount_minor: minor }) => [
    type === "refund" && payment.type === "deposit" ? "ext-refund-to-source" : `ext-step-${type}`,
    `${minor < 0 ? "−" : "+"} ${money(Math.abs(minor), payment.currency)}, ${date(at)}`,
  ]),
  ...debtParts(payment),
];

/** @param {string | null} [text] Returns it if it is an HTTPS address, or an HTTP one on loopback. */
function safeUrl(text) {
  try {
    const { protocol, hostname, href } = new URL(text ?? "");
    return protocol === "https:" || (protocol === "http:" && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)) ? href : undefined;
  } catch {
    return undefined;
  }
}

/** @param {Payment} payment */
const refundRows = (payment) => (refundedMinor(payment) > 0 ? [["refund", money(refundedMinor(payment), payment.currency)]] : []);

/**
 * Offers to refund a collection, if the bank says that it can be.
 * @param {{ payment: Payment, name: string, go: ScreenProps["go"] }} props
 */
function RefundLink({ payment, name, go }) {
  const { id, currency, amount_minor: minor, created } = payment;
  const [credit, setCredit] = useState({ is_refundable: false, returned_minor: 0 });
  useEffect(() => { request(`/v1/payments/${id}`).then(setCredit, () => {}); }, [id, refundedMinor(payment), payment.updated]);
  const original = { ref: id, name, currency, time: created, amount_minor: minor, returned_minor: credit.returned_minor };
  const rail = {
    // A failed refund has used up its idempotency key.
    failures: refundsOf(payment).filter((it) => it.status === "failed").length,
    show: (/** @type {string} */ refund) => go("ExternalReceipt", { id: refund }),
  };
  return credit.is_refundable && credit.returned_minor < minor
    && html`<button class="text" onClick=${() => go("Refund", { payment: original, rail })}>${say("give-back")}</button>`;
}

/** @param {ScreenProps & { id: string, isFresh?: boolean, sale?: Sale }} props `isFresh` right after the payment was made. */
export function ExternalReceipt({ id, isFresh, sale, own, account, balance, go }) {
  const payment = payments.find((it) => it.id === id);
  const [share, problem] = useShare();
  const isWaiting = !payment || isOpen(payment);
  const checkout = safeUrl(payment?.checkout_url);
  const [isChecked, setChecked] = useState(isFresh);
  useEffect(() => {
    if (!account) return;
    // Late money is still credited to an expired deposit. Any other payment may have a new step, which the bank knows.
    const asksRail = isWaiting || payment.status === "expired";
    let [timer, isShown] = [0, true];
    const poll = async (/** @type {number} */ count) => {
      if (!document.hidden) await update(id, asksRail && count % POLLS_PER_REFRESH === 0).catch(() => {});
      setChecked(true);
      if (isShown && isWaiting) timer = window.setTimeout(() => poll(count + 1), POLL_MS);
    };
    poll(isFresh ? 1 : 0);
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, [isWaiting, Boolean(account)]);
  useEffect(() => {
    if (!checkout) return;
    // The provider returns to the wallet's root, which reopens this screen. Only the bank is believed about the outcome.
    sessionStorage.setItem(RESUME, JSON.stringify({ screen: "ExternalReceipt", id }));
    if (isFresh && !platform.isLoopback) location.assign(checkout);
    return () => sessionStorage.removeItem(RESUME);
  }, [checkout]);
  const isNews = useRef(isFresh || isWaiting);
  // A customer at the till could take the chime for that of their own payment, so savings move silently.
  useEffect(() => { if (isNews.current && payment?.status === "succeeded" && !payment.savings) announce(); }, [payment?.status]);
  useLayoutEffect(() => { if (payment?.isUnread) setUnread(id, false); }, [payment?.isUnread]);
  if (!payment) {
    return html`<section class="screen"><div class="middle" role="status">${say(account ? "feature-loading" : "ext-offline")}</div><${Dock}><${Back} go=${go} /></${Dock}></section>`;
  }
  const { type, status, created, expires, savings } = payment;
  const [name, detail] = savings ? [accountText(payment) || typeText(payment), ""] : [localTitle(payment.to_name) || say(`ext-${type}`), payment.to_detail];
  const { marks, label, sure, ended } = standing(payment);
  const isMember = Boolean(memberRail(payment.actual_rail));
  const rows = [...(ended || savings ? [] : isMember ? memberRows(payment, payment.memo) : priceRows(payment)), ...refundRows(payment), ...stepRows(payment),
    ...(savings ? [] : railRows(payment)), ["row-when", `${date(created)}, ${clock(created)}`], ["row-number", id.replace(/.{8}(?=.)/g, "$& ")]];
  const sum = money(payment.receive_minor, payment.receive_currency);
  const shareReceipt = () => {
    const [from, to] = isInbound(payment) ? [name, balance.name] : [balance.name, `${name} ${detail}`];
    const all = [["row-from", from], ["row-to", to], ["row-state", outcomeText(payment)], ["row-bank", own?.bank], ...rows];
    share.card(`hundi-${savings ? id.slice(-8) : id.slice(0, 8)}`, { title: `${typeText(payment)}: ${label}`, sum, rows: all.map(([word, value]) => [say(word), value]) });
  };
  // Somebody who has just paid is not offered the page again before the bank has checked.
  const canPay = checkout && account && isChecked;
  return html`<section class="screen ext"><${Bar} title=${typeText(payment)}><button class="text" onClick=${() => go("History")}>${say("history")}</button></${Bar}>
    <${Slip} name=${name} about=${detail}>
      <div class="lines" role="status"><p class="yet ${sure ? "green" : ""}">${marks} ${label}</p><${Sum} text=${sum} kind=${ended ? "gone" : ""} />
        ${(!sure || savings) && html`<p>${outcomeText(payment)} ${canPay && expires && say("ext-pay-by", { time: clock(expires) })}</p>`}</div>
      <${Problem} text=${problem || (payment.checkout_url && !checkout && say("ext-unsafe-checkout"))} />
      ${isWaiting && !account && html`<p class="soft small">${say("ext-stale")}</p>`}<${Rows} rows=${rows} /></${Slip}>
    <div class="links">${type === "collection" && sure && account && html`<${RefundLink} payment=${payment} name=${name} go=${go} />`}
      ${sale && status === "failed" && (payment.reason === "unavailable" ? html`<${PayOffline} sale=${sale} />`
        : html`<button class="text" onClick=${() => replace("Confirm", sale)}>${say("groups-again")}</button>`)}
      <${ReportLink} go=${go}
      payment=${{ ...payment, name, time: created, direction: isInbound(payment) ? "in" : "out" }} /></div>
    <${Dock}>${canPay ? html`<${Back} go=${go} text=${say("later")} /><a class="do" href=${checkout} rel="noreferrer" target=${platform.isLoopback ? "_blank" : undefined}>${say("ext-to-checkout")}</a>`
      : html`<${Small} icon="share" text=${say("receipt")} onClick=${shareReceipt} /><${Back} kind="do" go=${go} text=${say("done")} />`}</${Dock}></section>`;
}

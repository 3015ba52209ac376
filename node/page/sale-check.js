// Money that has arrived, but does not simply pay the open sale: what the shop reads, and what it can do about it.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Bar, Dock, Sum, Yet } from "/page/parts.js";
import { bankNow, called, dayOf, latest, madeAt, sureness } from "/page/payment.js";
import { idOf, matchSale, paidInAll } from "/page/sale-match.js";
import { countTowards, storedSale } from "/page/sale.js";
import { Slip } from "/page/slip.js";
import { paidTowards, requestRest, wholeOf } from "/page/voucher-sale.js";
import { clock, day, money, say } from "/page/words.js";

/** The length of an online payment's ID. */
const ONLINE_ID_LENGTH = 32;

/** @type {(payment: any, sale: any) => number} */
const difference = (payment, sale) => Math.abs(paidInAll(payment) - (sale?.request.amount_minor ?? 0));

/** @type {(verdict: string, payment: any, sale: any) => string | false} Says why a payment must not pass for the sale's, if so. */
export const warning = (verdict, payment, sale) =>
  verdict !== "paid" && verdict !== "no-sale" && say(`match-${verdict}`, { sum: money(difference(payment, sale), payment.currency) });

/** @type {(payment: any, sale: any, list: any[]) => any} Adds to a payment that is too small the others of its payer during this sale. */
export function withEarlier(payment, sale, list) {
  const isShort = (/** @type {any} */ it) => matchSale({ ...it, earlier: [] }, sale) === "too-little";
  if (!payment.counterparty || !isShort(payment)) return payment;
  const isOther = (/** @type {any} */ it) => it.counterparty === payment.counterparty && idOf(it) !== idOf(payment) && sale.arrivals?.includes(idOf(it));
  return { ...payment, earlier: list.filter((it) => isOther(it) && sureness(it).sure && isShort(it)) };
}

/** @type {(props: { payment: any, sale: any }) => unknown} Adds up a sale that was paid in several parts. */
export function InAll({ payment, sale }) {
  const minor = paidInAll(payment) + (sale?.whole ? sale.whole.total - sale.request.amount_minor : 0);
  return minor > payment.amount_minor && html`<p class="lead">${say("match-in-all", { sum: money(minor, payment.currency) })}</p>`;
}

/** Offers the latest payment that arrived during this sale and may be meant for it. */
export function Candidate(/** @type {any} */ { list, received, go, children }) {
  const sale = storedSale();
  const judged = (sale?.arrivals ?? []).flatMap((/** @type {string} */ id) => list.filter((/** @type {any} */ it) => idOf(it) === id && sureness(it).sure))
    .map((/** @type {any} */ it) => withEarlier(it, sale, list)).map((/** @type {any} */ payment) => ({ payment, verdict: matchSale(payment, sale) }));
  const { payment, verdict } = judged.findLast((/** @type {any} */ it) => it.verdict === "unconfirmed")
    ?? judged.findLast((/** @type {any} */ it) => it.verdict.startsWith("too-")) ?? {};
  if (!payment) return children;
  return html`<div class="card" role="status"><p><b>${money(paidInAll(payment), payment.currency)} ${say("from", { name: called(payment) })}</b><br />${warning(verdict, payment, sale)}</p>
    <div class="answers">${verdict === "unconfirmed" ? html`<button class="or" onClick=${() => received(payment, sale)}>${say("match-use")}</button>`
      : html`<button class="or" onClick=${() => go("CheckPayment", { payment, verdict, sale })}>${say("look")}</button>`}</div></div>`;
}

/** The shop's screen for a genuine payment that is not what it asked for. Going back leaves the sale open. */
export function CheckPayment(/** @type {any} */ { payment: scanned, verdict, sale, list, claims, received, go }) {
  const payment = { ...latest(list, scanned), earlier: scanned.earlier };
  const [problem, setProblem] = useState("");
  const [minor, time] = [difference(payment, sale), madeAt(payment)];
  const sum = money(minor, payment.currency);
  const askForRest = () => {
    const whole = /** @type {import("./voucher-sale.js").Whole} */ (wholeOf(sale));
    countTowards(whole, payment);
    requestRest(whole, paidTowards(claims, whole)).then((rest) => (rest ? go("Ask", rest) : go("Home")), (refused) => setProblem(refused.message));
  };
  const giveChange = () => {
    received(payment, sale);
    go("Refund", { payment, initial: minor });
  };
  const canRefund = !payment.external && !payment.hold && (payment.id || payment.ref?.length === ONLINE_ID_LENGTH);
  const action = verdict === "too-little" ? html`<button class="do" onClick=${askForRest}>${say("sale-ask", { sum })}</button>`
    : verdict === "too-much" && canRefund && html`<button class="do" onClick=${giveChange}>${say("refund-do", { sum })}</button>`;
  const asked = sale?.request.amount_minor;
  return html`<section class="screen check"><${Bar} title=${time >= dayOf(bankNow()) ? clock(time) : `${day(time)}, ${clock(time)}`} />
    <${Slip} name=${say("from", { name: called(payment) })} seal=${called(payment)}>
      <div class="lines" role="alert"><${Yet}>! ${warning(verdict, payment, sale)}</${Yet}>
        <${Sum} minor=${payment.amount_minor} currency=${payment.currency} /><${InAll} payment=${payment} />
        <p>${verdict === "seen" ? say("had-before", { time: clock(payment.time) }) : sureness(payment).text}</p>
        ${sale && html`<p class="lead">${asked ? say("match-open-sum", { sum: money(asked, payment.currency) }) : say("match-open")}</p>`}</div>
      <${Problem} text=${problem} /></${Slip}>
    ${verdict.startsWith("too-") && html`<div class="links"><button class="text" onClick=${() => received(payment, sale)}>${say("match-accept")}</button></div>`}
    <${Dock}><button class=${action ? "or" : "do"} onClick=${() => (sale ? go("Ask", sale) : go("Home"))}>${say("back")}</button>${action}</${Dock}></section>`;
}

// External payments on the wallet's other screens: the entry points, the cards of what waits, and the lines of the activity list.

import { html } from "/page/vendor/preact.js";
import { isOpen, localTitle, payments, refundsOf, refusals, saleOf, setRefusal, setUnread, unanswered } from "/page/features/external/api.js";
import { link, unansweredTransfers } from "/page/features/external/savings-api.js";
import { memberRail, offer } from "/page/rails.js";
import { Card } from "/page/waiting.js";
import { date, has, money, say } from "/page/words.js";

/** @import { Payment, ScreenProps, StepLine } from "./api.js" */

const HELD_CARDS_MAX = 2;
/** Further outcomes appear as these are dismissed. */
const OUTCOME_CARDS_MAX = 3;
/** "saving:", which begins the ID of a transfer from or to savings. */
const SAVINGS_PREFIX = "736176696e673a";

/** Each service's screen and icon. */
const SERVICES = {
  deposit: ["AddMoney", "M12 5v14M5 12h14"],
  withdrawal: ["Withdraw", "M3 9l9-5 9 5zM6 12v5M12 12v5M18 12v5M3 20h18"],
  airtime: ["Airtime", "M8 3h8a1 1 0 0 1 1 1v16a1 1 0 0 1-1 1H8a1 1 0 0 1-1-1V4a1 1 0 0 1 1-1zM11 17.500h2"],
};
const SAVINGS = {
  deposit: ["FromSavings", "M12 4v11M7 10l5 5 5-5M5 20h14"],
  withdrawal: ["ToSavings", "M12 20V9M7 14l5-5 5 5M5 4h14"],
};

/** @param {string} service Returns its providers' tariffs in the wallet's currency with their rails' name and status, in order of preference. */
export const tariffs = (service) => (offer?.rails ?? []).filter((it) => !memberRail(it.name)).flatMap(({ name, status, tariffs }) =>
  tariffs.filter((it) => it.service === service && it.currency === offer?.currency).map((it) => ({ ...it, rail: name, status })));

/** @type {(go: ScreenProps["go"], prefix: string, entries: [string, string[]][]) => unknown} */
const entryRow = (go, prefix, entries) => entries.length > 0 && html`<div class="ext-entries">${entries.map(([type, [screen, icon]]) =>
  html`<button class="or" onClick=${() => go(screen)}><svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${icon} /></svg>${say(`${prefix}-${type}`)}</button>`)}</div>`;

/** @param {ScreenProps["go"]} go */
export const savingsEntryPoints = (go) => entryRow(go, "ext-savings", link ? Object.entries(SAVINGS) : []);

/** @param {ScreenProps["go"]} go */
export const entryPoints = (go) =>
  html`${savingsEntryPoints(go)}${entryRow(go, "ext-do", Object.entries(SERVICES).filter(([service]) => tariffs(service).length > 0))}`;

/** @type {(key: string, mark: string, texts: Record<string, string>, dismiss: () => void) => unknown} */
const outcomeCard = (key, mark, texts, dismiss) =>
  html`<${Card} key=${key} mark=${mark} text=${say("ext-card-outcome", texts)}><button class="or" onClick=${dismiss}>${say("ok")}</button></${Card}>`;

/** @param {boolean} areSuccesses Returns the cards of the payments that ended in that way, unseen. */
const outcomeCards = (areSuccesses) => payments.filter((it) => it.isUnread && standing(it).sure === areSuccesses).slice(0, OUTCOME_CARDS_MAX).map((it) => {
  const what = it.savings || it.type === "deposit" ? typeText(it) : `${typeText(it)}, ${localTitle(it.to_name)}`;
  const why = areSuccesses ? outcomeText(it) : say("ext-failed-because", { status: standing(it).label, why: outcomeText(it) });
  return outcomeCard(it.id, areSuccesses ? "✓" : "✕", { what, sum: money(it.amount_minor, it.currency), why }, () => setUnread(it.id, false));
});

/** @param {ScreenProps["go"]} go */
export function cards(go) {
  /** @type {(key: string, text: string, button: string, open: () => void) => unknown} */
  const card = (key, text, button, open) => html`<${Card} key=${key} mark="◔" text=${text}><button class="or" onClick=${open}>${say(button)}</button></${Card}>`;
  const silent = unanswered().map((submission) => {
    const { type, total_minor: minor, currency, to_name: name } = submission.quote;
    const text = say(type === "deposit" ? "ext-card-deposit" : "no-answer-to", { sum: money(minor, currency), name });
    return card(submission.key, text, "ask-again", () => go("ExternalSend", { submission }));
  });
  const silentTransfers = unansweredTransfers().map((transfer) =>
    card(transfer.key, say(`ext-savings-card-unanswered-${transfer.type}`, { sum: money(transfer.minor, transfer.currency) }), "ask-again", () => go("SavingsSend", { transfer })));
  const transfers = payments.filter((it) => it.savings && isOpen(it)).slice(0, HELD_CARDS_MAX).map(({ id, type, amount_minor: minor, currency }) =>
    card(id, say(`ext-savings-card-${type}`, { sum: money(minor, currency) }), "ext-details", () => go("ExternalReceipt", { id })));
  const others = payments.filter((it) => !it.savings);
  const unpaid = others.filter((it) => it.type === "deposit" && isOpen(it)).slice(0, 1).map(({ id, amount_minor: minor, currency }) =>
    card(id, say("ext-card-deposit", { sum: money(minor, currency) }), "ext-continue", () => go("ExternalReceipt", { id })));
  const held = others.filter((it) => isOpen(it) && !isInbound(it)).slice(0, HELD_CARDS_MAX).map(({ id, total_minor: minor, currency, to_name: name }) =>
    card(id, say("ext-card-held", { sum: money(minor, currency), name }), "ext-details", () => go("ExternalReceipt", { id })));
  const refused = refusals.map(({ key, ...texts }) => outcomeCard(key, "✕", texts, () => setRefusal(key)));
  return [...silent, ...silentTransfers, ...refused, ...outcomeCards(false), ...unpaid, ...held, ...transfers, ...outcomeCards(true)];
}

/** @param {{ type: string }} terms */
export const isInbound = ({ type }) => type === "deposit" || type === "collection";

/** @param {{ type: string }} step */
export const settlesDebt = ({ type }) => type === "recovery" || type === "write_off";

/** @type {(id: string, type: string) => string} */
const typeName = (id, type) => say(id.startsWith(SAVINGS_PREFIX) ? `ext-savings-${type}` : `ext-${type}`);

/** @param {Payment} payment */
export const typeText = ({ id, type, refund_of: original, actual_rail: rail }) => (original ? say("ext-refund") : memberRail(rail) ? say("ext-member-payment") : typeName(id, type));

/** @type {(isCredit: boolean, isReturn: unknown) => string} */
const savingsLineName = (isCredit, isReturn) => say(!isCredit ? "ext-savings-withdrawal" : isReturn ? "ext-savings-returned" : "ext-savings-deposit");

/** @param {{ payment_id?: string, change_minor: number, is_refund?: boolean }} line Names a line of the account, if it is about savings. */
export const savingsText = (line) => (line.payment_id?.startsWith(SAVINGS_PREFIX) ? savingsLineName(line.change_minor > 0, line.is_refund) : undefined);

/** @param {Payment} payment Returns what the shop has refunded of a collection, or is refunding. */
export const refundedMinor = (payment) => refundsOf(payment).filter((it) => isOpen(it) || it.status === "succeeded").reduce((sum, it) => sum + it.amount_minor, 0);

/** @param {Pick<Payment, "steps">} payment Returns the steps that undo or restore it, without those that settle a debt. */
const changes = ({ steps = [] }) => steps.filter((it) => !settlesDebt(it));

/** @param {Payment} payment Returns what its steps have given back to its payer. */
const returnedMinor = (payment) => Math.max(0, changes(payment).reduce((sum, it) => sum + it.amount_minor, 0) * (isInbound(payment) ? -1 : 1));

/** @param {StepLine} step */
export const stepText = ({ type, external_payment: id, payment_type: payment, payment_created_at: at }) =>
  say("ext-step-of", { step: say(`ext-step-${type}`), payment: typeName(id, payment), day: date(at) });

/** @param {Payment} payment Returns its status in the form of `sureness`, with a short `label`. */
export function standing(payment) {
  const { status } = payment;
  const [sure, ended] = [status === "succeeded", status === "failed" || status === "expired"];
  const last = changes(payment).at(-1)?.type;
  if (last && ended) {
    const cause = last === "reversal" ? last : "chargeback";
    const why = payment.savings ? `ext-savings-reversed-${payment.type}` : `ext-${cause}-${isInbound(payment) ? "in" : "out"}-why`;
    return { sure, ended, marks: "✕", label: say(`ext-step-${cause}`), text: say(why) };
  }
  if (last && last !== "reinstatement") {
    const label = say("ext-step-partly", { step: say(`ext-step-${last}`), sum: money(returnedMinor(payment), payment.currency) });
    return { sure, ended, marks: "●●●", label, text: label };
  }
  const marks = sure ? "●●●" : ended ? "✕" : status === "pending" ? "◔" : "!";
  if (payment.savings) return { sure, ended, marks, label: say(`ext-savings-${status}`), text: say(`ext-savings-${status}-${payment.type}`) };
  const word = payment.refund_of && (sure || ended) ? `ext-refund-${sure ? "succeeded" : "failed"}` : [`ext-${status}`, isInbound(payment) && "-in"].filter(Boolean).join("");
  const why = word === "ext-pending" && memberRail(payment.actual_rail) ? "ext-member-pending" : `${word}-why`;
  return { sure, ended, marks, label: say(word), text: say(why) };
}

/** @param {Payment} payment Explains its status, beginning with the reason if it failed. */
export function outcomeText(payment) {
  const { type, status, reason, savings, steps = [] } = payment;
  const declined = savings ? `ext-savings-declined-${type}` : memberRail(payment.actual_rail) && !isInbound(payment) && "ext-member-declined";
  const cause = (reason === "declined" && declined) || `ext-reason-${reason}`;
  const { text } = standing(payment);
  return status === "failed" && has(cause) && steps.length === 0 ? `${say(cause)} ${text}` : text;
}

/** @param {{ to_name: string, to_detail: string }} savings Names a savings account. */
export const accountText = ({ to_name: title, to_detail: ending }) => [localTitle(title), ending && `…${ending}`].filter(Boolean).join(" ");

/** @type {(payment: Payment, line?: any) => object} */
function asLine(payment, line) {
  const { id, type, currency, created, to_name: name } = payment;
  const [first, stands] = [changes(payment)[0], standing(payment)];
  // If it had failed and was then reinstated, the money moved in that step's line.
  const isLate = first?.type === "reinstatement";
  const external = { ...stands, hasStepLines: Boolean(first) && !isLate, what: first && `${say(`ext-${type}`)} · ${isLate ? say("ext-failed-at-first") : stands.label}` };
  if (payment.refund_of) external.what = stands.sure && !first ? typeText(payment) : `${typeText(payment)} · ${stands.label}`;
  if (payment.savings) external.what = isLate ? say("ext-failed-at-first") : first || !stands.sure ? stands.label : accountText(payment);
  // With fallback, more than the total can be held.
  const minor = isInbound(payment) || (external.ended && !first) ? payment.amount_minor : (isOpen(payment) && line?.amount_minor) || payment.total_minor;
  return {
    ref: id, external, currency, time: created, name: payment.savings ? typeText(payment) : localTitle(name) || say(`ext-${type}`),
    memo: external.sure ? (memberRail(payment.actual_rail) && payment.memo) || typeText(payment) : external.label,
    // A failed payment leaves its sale unpaid.
    request: external.ended ? undefined : line?.request ?? saleOf(payment)?.request,
    elsewhere: line?.elsewhere,
    direction: isInbound(payment) ? "in" : "out",
    // A shop's own deposits are not takings, and its savings are not spending.
    kind: payment.savings ? "savings" : type === "deposit" ? "deposit" : payment.refund_of ? "refund" : "payment",
    state: external.sure ? "settled" : "held",
    amount_minor: minor,
    returned_minor: isLate ? minor : payment.actual_rail === "books" && !first ? line?.returned_minor ?? 0 : returnedMinor(payment) + refundedMinor(payment),
  };
}

/** @param {any} line A line of the bank that is a step. It is neither takings nor spending: its payment's line counts it. */
function asStepLine(line) {
  const what = stepText(line.step);
  const name = line.name && localTitle(line.name);
  const who = line.direction === "in" && has(`ext-back-${line.step.type}`) && say(`ext-back-${line.step.type}`, { name: name || say(`ext-${line.step.payment_type}`) });
  return { ...line, name, who, kind: line.kind === "refund" ? "refund" : "step", memo: what, external: { sure: true, marks: "●●●", what, text: what } };
}

/** @param {any} line A transfer that is not among the downloaded payments. */
const asSavingsLine = (line) => ({ ...line, name: savingsLineName(line.direction === "in", line.refund_of), memo: "" });

/**
 * Replaces the bank's postings of each external payment, a hold and whatever returned from it, with one line.
 * Its later steps keep their own lines.
 * @param {any[]} credits
 */
export function merge(credits) {
  const known = new Map(payments.filter((it) => it.type !== "exchange").map((it) => [it.id, it]));
  // Only a merchant of this bank can make a real refund.
  const held = payments.filter((it) => it.actual_rail !== "books" && !isInbound(it));
  const isPosting = (/** @type {any} */ line) => known.has(line.ref) || (["refund", "savings"].includes(line.kind) && held.some((it) => it.id === line.refund_of));
  const others = credits.filter((it) => it.step || !isPosting(it)).map((it) => (it.step ? asStepLine(it) : it.kind === "savings" ? asSavingsLine(it) : it));
  const lines = new Map(credits.map((it) => [it.ref, it]));
  return [...others, ...[...known.values()].map((it) => asLine(it, lines.get(it.id)))];
}

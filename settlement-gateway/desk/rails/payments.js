// External payments: their lists, one payment's page, and what a change request shows of one.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Choose, Filter } from "/desk/filter.js";
import { Customer } from "/desk/owner.js";
import { Do, Exact, Facts, Moment, Sum, Title, given, short } from "/desk/parts.js";
import { Action } from "/desk/rails/action.js";
import { RunsOfPayment } from "/desk/rails/plugins.js";
import { PAGE_MAX, REFRESH_MS, useRails, useUnderReview } from "/desk/rails/state.js";
import { refine } from "/desk/route.js";
import { Parts, Table } from "/desk/table.js";
import { change, money, say } from "/desk/words.js";

/**
 * @import { Column, Place } from "/desk/rails/state.js"
 * @typedef {{ type: string, created_at: number, amount_minor: number }} Step
 * @typedef {{ rail: string, reference: string, failure: string | null }} Attempt
 * @typedef {{ id: string, type: string, status: string, reason: string | null, created_at: number, updated: number, account: string,
 *   currency: string, amount_minor: number, fee_minor: number, total_minor: number, receive_currency: string, receive_minor: number,
 *   rate: string | null, to_name: string, to_detail: string, memo: string | null, planned_rail: string, actual_rail: string,
 *   attempts: Attempt[], expires_at: number | null, provider_message?: string, steps?: Step[], owed_minor?: number,
 *   charge_minor?: number, commission_minor?: number, savings?: boolean }} Payment
 */

const PAGE = 50;
/** Each status with its mark and style. @type {Record<string, string[]>} */
const STATUSES = { pending: ["◔", "wait"], needs_review: ["!", "wait"], succeeded: ["●●●", "sure"], failed: ["✕", ""], expired: ["✕", ""] };

/** @param {Payment} payment */
const direction = ({ type }) => (type === "deposit" || type === "collection" ? "in" : "out");

/** @param {Payment} payment */
const typeName = ({ type, savings }) => say(savings ? `external-type-savings-${type}` : `external-type-${type}`);

/** @param {Payment} payment */
const party = (payment) => [payment.to_name, payment.to_detail].filter(Boolean).join(" · ");

/** @param {string | undefined} id */
const usePayment = (id) => useData(id ? at(["external-payments", id]) : null, REFRESH_MS);

/** Tells a payment that failed from one that was undone. @param {Payment} payment */
const shownStatus = ({ status, steps = [] }) => (status === "failed" && steps.length > 0 ? "undone" : status);

/** Whether a payment was made after its last attempt had been reported as failed. @param {Payment} payment */
const isReinstated = ({ attempts, steps = [] }) => Boolean(attempts.at(-1)?.failure) && steps.some((it) => it.type === "reinstatement");

/** Returns what the provider said, for `Facts`. @param {Payment} payment */
const providerMessage = (payment) => [say(isReinstated(payment) ? "external-message-earlier" : "external-message"), payment.provider_message];

/** @param {{ status: string }} props */
export function ExternalStatus({ status }) {
  const [mark, style] = STATUSES[status === "undone" ? "failed" : status] ?? ["?", ""];
  return html`<span class="standing ${style}"><span class="marks" aria-hidden="true">${mark}</span> ${say(`external-status-${status}`)}</span>`;
}

/**
 * Returns the statuses of an account's latest external payments, by ID.
 * @param {string} account
 */
export function useExternalStatuses(account) {
  const path = useRails().hasExternal ? at(["external-payments"], { account, limit: PAGE_MAX }) : null;
  /** @type {Payment[]} */
  const payments = useData(path, REFRESH_MS).data?.payments ?? [];
  return new Map(payments.map((it) => [it.id, shownStatus(it)]));
}

/** @param {{ label: string, payments: Payment[], empty: string, isPart?: boolean, isOfCustomer?: boolean }} props */
function PaymentTable({ label, payments, empty, isPart, isOfCustomer }) {
  /** @type {Column<Payment>[]} */
  const customer = isOfCustomer ? [] : [{ name: say("customer"), show: (it) => html`<${Customer} account=${it.account} />` }];
  /** @type {Column<Payment>[]} */
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("what"), kind: "main", show: (it) => html`<b>${typeName(it)}</b> ${it.savings ? it.to_detail && `…${it.to_detail}` : it.to_name}` },
    ...customer,
    { name: say("field-amount_minor"), kind: "sum", show: (it) => money(it.amount_minor, it.currency) },
    { name: say("field-rail"), kind: "named", show: (it) => it.actual_rail },
    { name: say("state"), show: (it) => html`<${ExternalStatus} status=${shownStatus(it)} />` },
  ];
  return html`<${Table} label=${label} rows=${payments} columns=${columns} empty=${empty} isPart=${isPart}
    href=${(/** @type {Payment} */ it) => to(["external", it.id])} />`;
}

/** Lists one customer's external payments, or everybody's. @param {{ place: Place, about?: string }} props */
export function ExternalPayments({ place, about: account }) {
  const { status, after } = place.query;
  const list = useData(at(["external-payments"], { account, status, after, limit: PAGE }), REFRESH_MS);
  const options = [["", say("all")], ...Object.keys(STATUSES).map((it) => [it, say(`external-status-${it}`)])];
  /** @param {{ payments: Payment[], next: string | null }} page */
  const draw = ({ payments, next }) => html`<${PaymentTable} label=${say("part-external")} payments=${payments} isOfCustomer=${Boolean(account)}
    isPart=${Boolean(next || after)} empty=${say(next ? "external-none-on-page" : "external-none")} /><${Parts} place=${place} next=${next} cursor="after" />`;
  return html`<${Filter}><${Choose} label=${say("state")} value=${status} options=${options}
    change=${(/** @type {string} */ it) => refine(place.path, { status: it })} /></${Filter}>${given(list, draw)}`;
}

/** Lists the payments under review, then all. @param {{ place: Place }} props */
export function PaymentsTab({ place }) {
  /** @param {{ payments: Payment[], next: string | null }} page */
  const draw = ({ payments, next }) => html`<${PaymentTable} label=${say("external-under-review")} payments=${payments} isPart=${Boolean(next)}
    empty=${say("external-none-under-review")} />`;
  return html`<section class="card"><h2>${say("external-under-review")}</h2>${given(useUnderReview(true), draw)}</section>
    <h2>${say("external-all")}</h2><${ExternalPayments} place=${place} />`;
}

/** Lists who pays whom how much, for `Facts`. @param {Payment} payment */
const terms = (payment) => [
  [say("customer"), html`<${Customer} account=${payment.account} numbered />`],
  [say(direction(payment) === "in" ? "from" : "external-payee"), party(payment)],
  [say("field-amount_minor"), html`<${Sum} minor=${payment.amount_minor} currency=${payment.currency} />`],
  [say("external-fee"), payment.fee_minor > 0 && say("external-fee-total", { fee: money(payment.fee_minor, payment.currency), total: money(payment.total_minor, payment.currency) })],
  [say("external-converted"), payment.rate && say("external-at-rate", { sum: money(payment.receive_minor, payment.receive_currency), rate: `1 ${payment.currency} = ${payment.rate} ${payment.receive_currency}` })],
  [say("external-owed"), Boolean(payment.owed_minor) && html`<span class="wrong sum">${money(payment.owed_minor, payment.currency)}</span>`],
];

/** Lists what has happened since the payment ended, and offers to book more. @param {{ payment: Payment }} props */
function Steps({ payment: { id, currency, steps = [], owed_minor: owed } }) {
  /** @type {Column<Step>[]} */
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("what"), kind: "main", show: (it) => say(`type-${it.type}`) },
    { name: say("external-step-amount"), kind: "sum", show: (it) => change(it.amount_minor, currency) },
  ];
  return html`<section class="card"><h2>${say("external-steps")}</h2>
    <${Table} label=${say("external-steps")} rows=${steps} columns=${columns} empty=${say("external-no-steps")} plain />
    <p class="buttons"><${Do} href=${to(["do", "external-step"], { external: id })}>${say("deed-external-step")}</${Do}>
      ${Boolean(owed) && html`<${Do} href=${to(["do", "external-step"], { external: id, type: "write_off" })}>${say("type-write_off")}</${Do}>`}</p></section>`;
}

/** @param {{ payment: Payment }} props */
function Body({ payment }) {
  const { id, status, reason, attempts } = payment;
  /** @param {Attempt} attempt */
  const result = (attempt) => {
    const isLast = attempt === attempts.at(-1);
    if (!attempt.failure) return isLast && say(`external-status-${shownStatus(payment)}`);
    const text = say(`external-reason-${attempt.failure}`);
    return isLast && isReinstated(payment) ? say("external-superseded", { text }) : text;
  };
  /** @type {Column<Attempt>[]} */
  const columns = [
    { name: say("field-rail"), show: (it) => it.rail },
    { name: say("external-reference"), kind: "wide", show: (it) => html`<${Exact} text=${it.reference} copies />` },
    { name: say("external-result"), show: result },
  ];
  const isOpen = status === "pending" || status === "needs_review";
  // Payments within the bank and between members are final, so they have no later steps.
  const isFinal = ["books", ...useRails().memberRails].includes(payment.actual_rail);
  const hasEnded = (status === "succeeded" || status === "failed") && !isFinal;
  const meaning = say(`external-${payment.savings && status === "pending" ? "savings-" : ""}${direction(payment)}-${status}`);
  const lead = payment.steps?.length ? say("external-has-steps") : `${reason ? `${say(`external-reason-${reason}`)}. ` : ""}${meaning}`;
  /** @param {number | undefined} minor */
  const cost = (minor) => Boolean(minor) && money(minor, payment.receive_currency);
  const held = useData(isOpen && direction(payment) === "out" ? at(["operations", id]) : null).data?.amount_minor;
  return html`<p class="where"><${ExternalStatus} status=${shownStatus(payment)} /></p>
    <p class="lead">${lead}</p>
    <p class="buttons">${status === "needs_review" && html`<${Do} main href=${to(["do", "external-resolve"], { external: id })}>${say("deed-external-resolve")}</${Do}>`}
      ${(isOpen || hasEnded || status === "expired") && html`<${Action} label="external-refresh" done="external-refreshed" path=${at(["external-payments", id, "refresh"])} />`}</p>
    <${Facts} of=${[
      ...terms(payment),
      [say("held-sum"), held > payment.total_minor && say("external-held", { sum: money(held, payment.currency) })],
      [say("type-charge"), cost(payment.charge_minor)],
      [say("type-commission"), cost(payment.commission_minor)],
      [say("field-memo"), payment.memo],
      [say("external-planned-rail"), payment.planned_rail],
      [say("external-actual-rail"), payment.actual_rail],
      providerMessage(payment),
      [say("external-created"), html`<${Moment} at=${payment.created_at} />`],
      [say("external-updated"), html`<${Moment} at=${payment.updated} />`],
      [say("held-until"), status === "pending" && payment.expires_at && html`<${Moment} at=${payment.expires_at} />`],
      [say("payment-id"), html`<${Exact} text=${id} copies />`],
    ]} />
    ${hasEnded && html`<${Steps} payment=${payment} />`}
    <section class="card"><h2>${say("external-attempts")}</h2>
      <${Table} label=${say("external-attempts")} rows=${attempts} columns=${columns} empty=${say("external-no-attempts")} plain /></section>
    ${direction(payment) === "out" && html`<${RunsOfPayment} id=${id} />`}`;
}

/** @param {{ place: Place }} props */
export function ExternalPayment({ place }) {
  const found = usePayment(place.path[1]);
  /** @type {Payment | undefined} */
  const payment = found.data;
  const title = payment ? `${typeName(payment)}: ${money(payment.amount_minor, payment.currency)}` : say("field-external");
  return html`<${Title} text=${title} />${given(found, () => html`<${Body} payment=${payment} />`)}`;
}

/** Describes the payment of a change request, for its author and its approver. @param {{ id: string }} props */
export function ExternalSummary({ id }) {
  /** @param {Payment} payment */
  const draw = (payment) => html`<${Facts} of=${[
    [say("field-external"), html`<a href=${to(["external", id])}>${typeName(payment)} ${short(id)}</a>`],
    ...terms(payment),
    [say("field-rail"), html`${payment.actual_rail} <${Exact} text=${payment.attempts.at(-1)?.reference} />`],
    providerMessage(payment),
    [say("external-steps"), payment.steps?.map((it) => `${say(`type-${it.type}`)} ${change(it.amount_minor, payment.currency)}`).join(", ")],
    [say("external-status-now"), html`<${ExternalStatus} status=${shownStatus(payment)} />`],
  ]} />`;
  return given(usePayment(id), draw);
}

/** Describes the same in one line of the audit log. @param {{ id: string, outcome?: string, type?: string }} props */
export function ResolutionLine({ id, outcome, type }) {
  /** @type {Payment | undefined} */
  const payment = useData(at(["external-payments", id])).data;
  return html`${payment ? html`<span class="sum">${money(payment.amount_minor, payment.currency)}</span> ${payment.to_name}` : short(id)}: ${say(type ? `type-${type}` : `outcome-${outcome}`)}`;
}

/** Says what a wrong outcome would cost. @param {{ id: string, outcome?: string }} props */
export function ResolutionWarning({ id, outcome }) {
  /** @type {Payment | undefined} */
  const payment = usePayment(id).data;
  if (!payment) return null;
  const risk = payment.reason === "account_closed" ? "closed" : `${direction(payment)}-${outcome || "failed"}`;
  const warning = payment.status === "needs_review" ? `external-warning-${risk}` : "external-not-under-review";
  return html`<p class="note doubt" role="status">${say(warning)}</p>`;
}

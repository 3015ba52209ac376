// External payments in the history: what their lines say, and one payment's page.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget, useData } from "/counter/data.js";
import { Deal, given, Screen } from "/counter/parts.js";
import { change, clock, date, day, has, money, say, told } from "/counter/words.js";

/**
 * @typedef {{ type: string, currency: string, amount_minor: number, fee_minor: number, total_minor: number, receive_currency: string,
 *   receive_minor: number, rate: string | null, to_name: string, to_detail: string }} Terms
 * @typedef {Terms & { id: string, status: string, created_at: number, updated: number, account: string, memo: string | null, planned_rail: string,
 *   actual_rail: string, steps?: Step[], owed_minor?: number, refund_of?: string, savings?: boolean, reason?: string | null }} Payment
 * @typedef {{ id: string, type: string, created_at: number, amount_minor: number }} Step
 * @typedef {{ type: string, external_payment: string, payment_type: string, payment_created_at: number }} StepLine
 * @typedef {{ id: string, kind: string, other: string, change_minor: number, refund_of?: string }} Line
 * @typedef {{ accounts: { lines: Line[] }[] }} Statement
 * @typedef {{ id: string, name: string, what: string, status?: string }} Label
 */

/** "bank: ", which begins the IDs of the bank's fee and exchange accounts. */
const HOUSE_PREFIX = "62616e6b3a20";
/** "saving:", which begins the ID of a transfer from or to savings. */
const SAVINGS_PREFIX = "736176696e673a";
/** A month's lines are labelled from at most 2,000 payments. A payment's own page does not depend on this. */
const PAGES_MAX = 20;
/** A payment can be booked long after its creation, such as a deposit that is paid late. */
const LOOK_BACK_SECONDS = 31 * 86_400;
/** How long the first page shows a transfer that has ended, and how many of each outcome. */
const [FAILURE_SHOWN_SECONDS, SUCCESS_SHOWN_SECONDS, ENDED_SHOWN] = [7 * 86_400, 2 * 86_400, 3];
/** @type {Record<string, string>} */
export const MARKS = { pending: "◔", needs_review: "!", succeeded: "●●●", failed: "✕", expired: "✕" };

/** Whether a payment's other side is the bank itself. @param {{ from: string, to: string }} payment */
export const isWithBank = ({ from, to }) => [from, to].some((it) => it?.startsWith(HOUSE_PREFIX));

/** @param {Terms} terms */
const isInbound = ({ type }) => type === "deposit" || type === "collection";

/** @param {string} title Translates the default and sample titles. A bank's own titles stay as they are. */
export const localTitle = (title) => (title === "Card or bank transfer" ? say("external-card-or-transfer") : title === "Savings" ? say("savings") : title);

/** @param {{ type: string }} step */
const settlesDebt = ({ type }) => type === "recovery" || type === "write_off";

/** Whether the other side is a member bank or a shard. @param {Payment} payment */
const isWithMember = ({ actual_rail: rail }) => /^bank-\d+$/.test(rail);

/** @type {(id: string, type: string) => string} */
const typeName = (id, type) => say(`${id.startsWith(SAVINGS_PREFIX) ? "savings" : "external"}-${type}`);

/** @param {Payment} payment */
const typeText = (payment) => (payment.refund_of ? say("external-refund") : isWithMember(payment) ? say("member-payment") : typeName(payment.id, payment.type));

/** Returns how a payment that had succeeded was undone, if it was. @param {Payment} payment */
function undoneBy({ status, steps = [] }) {
  const last = steps.findLast((it) => !settlesDebt(it));
  return status === "failed" && last && (last.type === "reversal" ? "reversal" : "chargeback");
}

/** @param {Payment} payment */
const statusText = (payment) => `${MARKS[payment.status]}\u00a0${say(undoneBy(payment) ? `external-step-${undoneBy(payment)}` : `${payment.savings ? "savings" : "external"}-${payment.status}`)}`;

/** @param {{ status: string }} payment */
export const isOpen = ({ status }) => status === "pending" || status === "needs_review";

/** Explains a payment's state, beginning with the reason if it failed. Empty for a plain success. @param {Payment} payment */
export function stateText(payment) {
  const { status, type, reason, savings } = payment;
  const side = isInbound(payment) ? "in" : "out";
  if (undoneBy(payment)) return say(savings ? "savings-undone" : `external-${side}-${undoneBy(payment)}`);
  const declined = savings ? `savings-declined-${type}` : isWithMember(payment) && side === "out" && "member-declined";
  const cause = status === "failed" && ((reason === "declined" && declined) || `external-reason-${reason}`);
  const state = savings ? `savings-${status}-why` : status !== "succeeded" && `external-${side}-${isOpen(payment) ? status : "unpaid"}`;
  return [cause, state].filter((it) => it && has(it)).map((it) => say(it)).join(" ");
}

/**
 * Returns the customer's latest external payments, newest first: undefined until the bank has answered or failed to.
 * @param {boolean} isWanted
 * @returns {Payment[] | undefined}
 */
export function useLatest(isWanted) {
  const { data, problem } = useData(isWanted && "/v1/external-payments?limit=100");
  return data?.payments ?? (problem ? [] : undefined);
}

/** Lists payments with their states. @param {{ payments: Payment[] }} props */
export const Transfers = ({ payments }) => payments.length > 0 && html`<section><h2>${say("external-latest")}</h2><ul class="list">
  ${payments.map((it) => html`<li key=${it.id}><div><span><b>${typeText(it)}</b>
      <small>${[statusText(it), day(it.created_at), !it.savings && localTitle(it.to_name)].filter(Boolean).join(" · ")}</small>
      ${it.status !== "succeeded" && html`<small>${stateText(it)}</small>`}</span>
    <span class="sum">${money(it.amount_minor, it.currency)}</span></div></li>`)}</ul></section>`;

/** The customer's open transfers, and those that have just ended. @param {{ rails?: { provider: string }[] }} props */
export function RecentTransfers({ rails = [] }) {
  const all = useLatest(rails.some((it) => it.provider !== "books" && it.provider !== "clearing")) ?? [];
  const own = all.filter((it) => it.type !== "collection" && it.type !== "exchange");
  const age = (/** @type {Payment} */ it) => Date.now() / 1000 - it.updated;
  const failed = own.filter((it) => !isOpen(it) && it.status !== "succeeded" && age(it) < FAILURE_SHOWN_SECONDS);
  const succeeded = own.filter((it) => it.status === "succeeded" && age(it) < SUCCESS_SHOWN_SECONDS);
  return html`<${Transfers} payments=${[...own.filter(isOpen), ...failed.slice(0, ENDED_SHOWN), ...succeeded.slice(0, ENDED_SHOWN)]} />`;
}

/** Whether its held money was returned because it failed, even if it was reinstated later. @param {Payment} payment */
const hadFailed = ({ status, steps = [] }) => (steps.length > 0 ? steps[0].type === "reinstatement" : status === "failed");

/** @param {StepLine} step */
export const stepText = ({ type, external_payment: id, payment_type: payment, payment_created_at: at }) =>
  say("external-step-of", { step: say(`external-step-${type}`), payment: typeName(id, payment), day: date(at) });

/** Writes a rate per unit of the dearer currency, as a bureau de change does. @param {Terms} terms */
export function rateText({ rate, currency, receive_currency: other }) {
  const value = Number(rate);
  const [unit, price, of] = value < 1 ? [other, 1 / value, currency] : [currency, value, other];
  return `1 ${unit} = ${price.toLocaleString("en", { maximumSignificantDigits: 6 })} ${of}`.replaceAll(" ", "\u00a0");
}

/** Lists the values that are present, each beside its word. @param {{ facts: Record<string, unknown> }} props */
export const Facts = ({ facts }) => html`<dl class="terms">${Object.entries(facts).map(([word, value]) =>
  Boolean(value) && html`<div><dt>${say(word)}</dt><dd>${value}</dd></div>`)}</dl>`;

/** @param {string} month */
async function loadSince(month) {
  const since = Date.parse(month) / 1000 - LOOK_BACK_SECONDS;
  /** @type {Payment[]} */
  const all = [];
  for (let count = 0, after = ""; count < PAGES_MAX; count++) {
    const { payments, next } = await ask(`/v1/external-payments?limit=100${after}`);
    all.push(...payments);
    if (!next || payments.at(-1)?.created_at < since) break;
    after = `&after=${next}`;
  }
  return all;
}

/** @type {(statement: Statement, payments: Payment[]) => Map<string, Label>} */
function labelLines(statement, payments) {
  const byId = new Map(payments.map((it) => [it.id, it]));
  const stepIds = new Set(payments.flatMap((it) => it.steps ?? []).map((it) => it.id));
  const labels = new Map();
  for (const line of statement.accounts.flatMap((it) => it.lines)) {
    const [paid, returned] = [byId.get(line.id), byId.get(line.refund_of ?? "")];
    if (stepIds.has(line.id)) {
      // Its memo says what it is.
      labels.set(line.id, { id: line.id, name: localTitle(line.other), what: "" });
    } else if (paid) {
      const status = paid.status === "succeeded" ? undefined : statusText(paid);
      labels.set(line.id, { id: paid.id, name: paid.savings ? "" : localTitle(paid.to_name), what: typeText(paid), status });
    } else if (returned && hadFailed(returned)) {
      labels.set(line.id, { id: returned.id, name: returned.to_name, what: say("external-returned") });
    } else if (returned && returned.actual_rail !== "books") {
      // A fallback rail's higher fee was held too.
      labels.set(line.id, { id: returned.id, name: returned.to_name, what: say("external-surplus") });
    }
  }
  return labels;
}

/**
 * Labels a statement's external payments, by the IDs of their lines. `labels` is undefined until the first response.
 * @param {Statement | undefined} statement
 * @param {string} month
 * @returns {{ labels?: Map<string, Label>, problem?: string }}
 */
export function useExternalLabels(statement, month) {
  const [state, setState] = useState({});
  const rails = useData("/v1/rails");
  const isKnown = Boolean(rails.data ?? rails.problem);
  const hasNone = rails.data?.exchange_currencies.length === 0
    && rails.data.rails.every((/** @type {{ provider: string }} */ it) => it.provider === "books" || it.provider === "clearing");
  useEffect(() => {
    if (!statement || !isKnown || hasNone) return undefined;
    let isWanted = true;
    loadSince(month)
      .then((payments) => ({ labels: labelLines(statement, payments) }), (error) => ({ labels: state.labels ?? new Map(), problem: told(error) }))
      .then((result) => isWanted && setState({ ...result, month }));
    return () => { isWanted = false; };
  }, [statement, isKnown, hasNone]);
  if (hasNone) return { labels: new Map() };
  return state.month === month ? state : {};
}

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
  const parts = Object.entries({ "external-part-taken": taken, "external-part-repaid": repaid, "external-part-waived": waived, "external-owed": owed });
  return [...parts.filter(([, minor]) => minor > 0).map(([word, minor]) => [word, money(minor, currency)]), ...(owed ? [] : [["external-debt", say("external-debt-none")]])];
}

/** @param {{ payment: Payment, held: number, refund: unknown }} props */
function Details({ payment, held, refund }) {
  const { status, currency, created_at: created } = payment;
  /** @type {{ name: string, title: string }[]} */
  const rails = useData("/v1/rails").data?.rails ?? [];
  const title = (/** @type {string} */ name) => localTitle(rails.find((it) => it.name === name)?.title ?? name);
  const isUnpaid = status === "failed" || status === "expired";
  const hasFee = payment.fee_minor > 0 && !isUnpaid;
  const explanation = stateText(payment);
  const stepWord = (/** @type {Step} */ it) => (it.type === "refund" && payment.type === "deposit" ? "external-refund-to-source" : `external-step-${it.type}`);
  const part = (/** @type {string[]} */ [word, value]) => html`<div class="part"><dt>${say(word)}</dt><dd>${value}</dd></div>`;
  const step = (/** @type {Step} */ it) =>
    html`<div><dt>${say(stepWord(it))}, ${date(it.created_at)}</dt><dd>${change(it.amount_minor, currency)}</dd></div>`;
  return html`<${Deal} how=${say(isInbound(payment) ? "from" : payment.refund_of ? "back-to" : "pay-done-to")} name=${localTitle(payment.to_name)} minor=${payment.amount_minor} currency=${currency} memo=${payment.memo} />
    <p class="middle lead ${status === "succeeded" ? "sure" : ""}" role="status">${payment.refund_of && status === "succeeded" ? `${MARKS.succeeded}\u00a0${say("back-done")}` : statusText(payment)}</p>
    ${explanation && html`<p class="note">${explanation}</p>`}
    ${Boolean(payment.steps?.length) && html`<dl class="terms">${payment.steps?.filter((it) => !settlesDebt(it)).map(step)}${debtParts(payment).map(part)}</dl>`}
    ${refund}
    <${Facts} facts=${{
      "external-party": payment.type !== "exchange" && payment.to_detail,
      "external-fee": hasFee && money(payment.fee_minor, currency),
      "external-total": hasFee && money(payment.total_minor, currency),
      "external-held": !isUnpaid && status !== "succeeded" && held > payment.total_minor && money(held, currency),
      "external-converted": payment.rate && !isUnpaid && money(payment.receive_minor, payment.receive_currency),
      "exchange-rate": payment.rate && rateText(payment),
      "external-planned-rail": !isWithMember(payment) && !payment.savings && title(payment.planned_rail),
      [isWithMember(payment) ? "member-bank" : status === "succeeded" || undoneBy(payment) ? "external-actual-rail" : "external-last-rail"]: !payment.savings && title(payment.actual_rail),
    }} /><p class="soft end-note">${day(created)}, ${clock(created)}<br />${say("external-id")}<code class="secret">${payment.id}</code></p>`;
}

/**
 * Shows an external payment, or `children` if the ID is not of one. `held` can exceed the total, by a fallback rail's higher fee.
 * @param {{ id: string, held: number, refund?: unknown, children: unknown }} props
 */
export function ExternalPayment({ id, held, refund, children }) {
  const found = useData(`/v1/external-payments/${id}`);
  if (found.code === "no-payment") return children;
  return html`<${Screen} title=${found.data ? typeText(found.data) : say("payment")} back="#/moved">
    ${given(found, (/** @type {Payment} */ it) => html`<${Details} payment=${it} held=${held} refund=${refund} />`)}</${Screen}>`;
}

const POLL_MS = 2000;

/**
 * Refreshes a submitted external payment until it ends. Returns whether it is still open.
 * @param {ReturnType<typeof import("/counter/deed.js").useDeed>} submission
 */
export function usePolling(submission) {
  const id = submission.done && isOpen(submission.done) ? submission.done.id : undefined;
  useEffect(() => {
    if (!id) return undefined;
    let isShown = true;
    const hear = (/** @type {Payment} */ done) => {
      if (!isShown) return;
      submission.change({ done });
      // Balances and lists that were read meanwhile are out of date.
      if (!isOpen(done)) forget();
    };
    const timer = setInterval(() => ask(`/v1/external-payments/${id}`).then(hear, () => {}), POLL_MS);
    return () => {
      isShown = false;
      clearInterval(timer);
    };
  }, [id]);
  return Boolean(id);
}

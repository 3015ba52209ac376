// Calls to the bank, the offline copy of the account's external payments, and the requests that still await a reply.

import { ask } from "/page/device.js";
import { payFromPurse } from "/page/purse.js";
import { offer, redraw } from "/page/rails.js";
import { change, wallet } from "/page/wallet.js";
import { bankNow, clock, day, has, money, say } from "/page/words.js";

/**
 * @typedef {{ service: string, currency: string, min_minor: number, max_minor: number | null, fee_minor: number, fee_basis_points: number,
 *   fee_max_minor: number | null, is_available?: boolean }} Tariff
 * @typedef {{ name: string, title: string, provider: string, status: string, tariffs: Tariff[] }} Rail
 * @typedef {{ type: string, currency: string, amount_minor: number, fee_minor: number, total_minor: number, receive_currency: string,
 *   receive_minor: number, rate: string | null, to_name: string, to_detail: string }} Terms
 * @typedef {Terms & { id: string, rail: string, markup_basis_points?: number, fallback: { rail: string, fee_minor: number, total_minor: number }[] }} Quote
 * @typedef {{ id: string, type: string, created_at: number, amount_minor: number }} Step
 * @typedef {{ id: string, type: string, external_payment: string, payment_type: string, payment_created_at: number }} StepLine
 * @typedef {Terms & { id: string, quote: string | null, status: "pending" | "needs_review" | "succeeded" | "failed" | "expired", reason: string | null,
 *   created: number, updated: number, planned_rail: string, actual_rail: string, checkout_url: string | null, expires: number | null,
 *   steps?: Step[], owed_minor?: number, refund_of?: string, memo?: string | null, savings?: boolean, isUnread?: boolean }} Payment
 *   `isUnread` is this wallet's own mark: the payment has ended, and its owner has not seen how.
 * @typedef {{ uri: string, asked: { request: string, payee: string, name?: string, amount_minor?: number }, typed?: object }} Sale
 *   A code of a member bank's customer, as the props of `Confirm`.
 * @typedef {{ key: string, query: object, quote: Quote, order: { quote: string, allow_fallback: boolean, memo?: string, place?: unknown }, sale?: Sale }} Submission
 *   `query` produced the quote, and `order` executes it under the idempotency `key`.
 * @typedef {{ status?: number, code?: string, message: string, params?: any }} Refusal
 * @typedef {{ key: string, what: string, sum: string, why: string }} Refused The texts of a refused request.
 * @typedef {{ own: any, balance: any, account: any, go: import("../../platform.js").Go }} ScreenProps
 */

const PATH = "/v1/external-payments";
const PAYMENTS = "external-payments";
/** About 300 KB of the browser's storage. Older payments appear as the bank's plain lines. */
const PAYMENTS_MAX = 500;
const FOLLOW_MS = 10_000;
const [SALES, SALES_MAX] = ["external-sales", 100];
const REFUSALS = "external-refusals";
/** A failed savings transfer that this wallet never saw pending, such as a nightly sweep, is reported for so long. */
const NEWS_S = 7 * 86_400;

/** @type {{ quote: string, request: string, payee: string }[]} The codes that quotes were sent for, so that none is also paid offline. */
let sales = JSON.parse(localStorage.getItem(SALES) ?? "[]");

/** @param {{ quote: string | null }} payment */
export const saleOf = ({ quote }) => sales.find((it) => it.quote === quote);

/** @param {Submission} submission Throws if storage is full. */
function rememberSale({ order, sale }) {
  if (!sale || saleOf(order)) return;
  const all = [{ quote: order.quote, request: sale.asked.request, payee: sale.asked.payee }, ...sales].slice(0, SALES_MAX);
  localStorage.setItem(SALES, JSON.stringify(all));
  sales = all;
}

/** @type {Payment[]} Newest first. */
export let payments = JSON.parse(localStorage.getItem(PAYMENTS) ?? "[]");

// Another window may have paid a code that this one then scans.
addEventListener("storage", ({ key, newValue }) => {
  if (key === SALES) sales = JSON.parse(newValue ?? "[]");
  if (key === PAYMENTS) payments = JSON.parse(newValue ?? "[]");
  if (key === SALES || key === PAYMENTS) redraw();
});

/** @param {Payment} payment */
export const isOpen = ({ status }) => status === "pending" || status === "needs_review";

/** @param {string} title Translates the default and sample titles. A bank's own titles stay as they are. */
export const localTitle = (title) => (title === "Card or bank transfer" ? say("ext-card-or-transfer") : title === "Savings" ? say("ext-savings") : title);

/** @param {Payment} payment Returns the shop's own refunds of a collection, including those that failed. */
export const refundsOf = ({ id }) => payments.filter((it) => it.refund_of === id);

/** @param {string} name */
export const railTitle = (name) => localTitle(offer?.rails.find((it) => it.name === name)?.title ?? name);

/** @type {(quote: Quote, allowsFallback: boolean) => number} The most that a payment can cost, which the bank holds meanwhile. */
export const heldMinor = (quote, allowsFallback) => Math.max(quote.total_minor, ...(allowsFallback ? quote.fallback : []).map((it) => it.total_minor));

/** @type {string | undefined} Reused, so that polling does not open a session per request. */
let token;
const logIn = async () => { ({ token } = await ask("/v1/logins/device", {})); };

/** @type {(path: string, order?: object) => Promise<any>} Calls the customer API. An `order` makes the request a POST. */
export async function request(path, order) {
  const call = () => ask("/v1/counter", { path, token, order });
  const afresh = () => logIn().then(call);
  return token ? call().catch((error) => (error.status === 401 ? afresh() : Promise.reject(error))) : afresh();
}

/** @param {number} at */
const moment = (at) => ({ day: day(at), time: clock(at) });

/** @param {Refusal} error */
export function explain({ status, code = "", message, params }) {
  if (status === 0) return say("ext-offline");
  if (code.startsWith("policy-")) return `${say("ext-error-policy")} ${has(`family-reason-${code}`) && code !== "policy-bearer" ? say(`family-reason-${code}`) : ""}`;
  if (code === "paid-before" && params) {
    const paid = payments.find((it) => it.id === params.payment);
    const parties = paid?.to_name && say("ext-code-paid-to", { sum: money(paid.receive_minor, paid.receive_currency), name: paid.to_name });
    return [say(params.status === "succeeded" ? "ext-code-paid" : "ext-code-paying", moment(params.created_at)), parties].filter(Boolean).join(" ");
  }
  if (code === "rail-unavailable" && has(`ext-member-${params?.reason}`)) return say(`ext-member-${params.reason}`);
  if (code === "not-yet" && params) return say("ext-code-early", moment(params.valid_from));
  if (code === "savings-day" && params?.left_minor > 0) return say("ext-savings-above-day", { sum: money(params.left_minor, params.currency) });
  const word = [`ext-error-${code}`, `counter-${code}`].find(has);
  return word ? say(word, { sum: params?.limit_minor && money(params.limit_minor, params.currency) }) : message;
}

/** @param {Payment[]} all */
function store(all) {
  const text = JSON.stringify(all);
  if (text === JSON.stringify(payments)) return;
  payments = all;
  redraw();
  try {
    localStorage.setItem(PAYMENTS, text);
  } catch {
    // Storage is full. The bank has the whole list.
  }
}

/**
 * Whether a payment has an outcome that its owner is waiting for. The till announces collections, and a reversal has a line of its own.
 * @param {Payment} payment
 * @param {Payment | undefined} old The stored copy.
 */
function isNews(payment, old) {
  const { type, status, quote, savings, updated } = payment;
  if (isOpen(payment) || type === "collection" || type === "exchange") return false;
  if (old) return Boolean(old.isUnread) || (old.status !== status && old.status !== "succeeded");
  return savings ? status === "failed" && updated > bankNow() - NEWS_S : submitted().some((it) => it.order.quote === quote);
}

/** @param {Payment[]} fresh Replies can overtake each other, so the later state of each payment wins. */
export function remember(fresh) {
  const byId = new Map(payments.map((it) => [it.id, it]));
  for (const payment of fresh) {
    const old = byId.get(payment.id);
    const steps = (payment.steps?.length ?? 0) - (old?.steps?.length ?? 0);
    const isLater = !old || payment.updated > old.updated || (payment.updated === old.updated && (isOpen(old) || steps > 0));
    if (isLater) byId.set(payment.id, { ...payment, isUnread: isNews(payment, old) || undefined });
  }
  store([...byId.values()].sort((one, other) => other.created - one.created)
    .filter((it, at) => at < PAYMENTS_MAX || (fresh.length === 1 && it.id === fresh[0].id)));
}

/** @type {(id: string, isUnread: boolean) => void} */
export const setUnread = (id, isUnread) => store(payments.map((it) => (it.id === id ? { ...it, isUnread: (isUnread && !isOpen(it)) || undefined } : it)));

/** @type {Refused[]} Requests that the bank refused after their screen was left. They are not among its payments. */
export let refusals = JSON.parse(localStorage.getItem(REFUSALS) ?? "[]");

/** @type {(key: string, refused?: Omit<Refused, "key">) => void} Stores a refusal, or without one forgets it. */
export function setRefusal(key, refused) {
  refusals = [...refusals.filter((it) => it.key !== key), ...(refused ? [{ key, ...refused }] : [])];
  redraw();
  try {
    localStorage.setItem(REFUSALS, JSON.stringify(refusals));
  } catch {
    // Storage is full. The refusal is shown while the page is open.
  }
}

/** @type {(id: string, asksRail: boolean) => Promise<void>} Asking the rail is rate-limited; reading the bank's record is not. */
export const update = async (id, asksRail) => remember([await (asksRail ? request(`${PATH}/${id}/refresh`, {}) : request(`${PATH}/${id}`))]);

/** The creation time of the newest payment that has been downloaded. */
let syncedTo = payments[0]?.created ?? 0;

/** @param {string} account Downloads the payments that are new or still open. */
async function sync(account) {
  const from = Math.min(syncedTo, ...payments.filter(isOpen).map((it) => it.created));
  /** @type {Payment[]} */
  const fresh = [];
  for (let after = ""; ; ) {
    const page = await request(`${PATH}?account=${encodeURIComponent(account)}${after}`);
    fresh.push(...page.payments);
    if (!page.next || fresh.length >= PAYMENTS_MAX || page.payments.at(-1)?.created < from) break;
    after = `&after=${page.next}`;
  }
  syncedTo = fresh[0]?.created ?? 0;
  remember(fresh);
}

/**
 * Downloads the older payments whose copies lack a step that the account's lines or debts show.
 * @param {{ step?: StepLine }[]} credits
 * @param {{ id: string, owed_minor: number }[]} debts
 */
async function syncSteps(credits, debts) {
  const steps = credits.flatMap((it) => it.step ?? []);
  const isStale = (/** @type {Payment} */ { id, steps: known = [], owed_minor: owed = 0 }) => owed !== (debts.find((it) => it.id === id)?.owed_minor ?? 0)
    || steps.some((step) => step.external_payment === id && !known.some((it) => it.id === step.id));
  for (const { id } of payments.filter(isStale)) await update(id, false);
}

/**
 * Downloads the list now, and again while a payment is open or the download fails. Returns its cleanup.
 * @param {{ account: string, pace?: number, debts?: { id: string, owed_minor: number }[] }} account
 * @param {{ step?: StepLine }[]} credits
 */
export function follow({ account, pace, debts = [] }, credits) {
  let isSynced = false;
  const look = () => sync(account).then(discardAnswered).then(() => syncSteps(credits, debts)).then(() => { isSynced = true; }, ({ status }) => { isSynced = status === 404; });
  look();
  const timer = setInterval(() => !document.hidden && (!isSynced || payments.some(isOpen)) && look(), FOLLOW_MS * (pace || 1));
  return () => clearInterval(timer);
}

/** @returns {Submission[]} */
const submitted = () => wallet.submissions.filter((it) => it.path === PATH).map(({ key, order, context }) => ({ ...context, key, order }));

/** @param {Submission} submission A downloaded payment answers the request for its quote. */
const isAnswered = ({ order }) => payments.some((it) => it.quote === order.quote);

export const unanswered = () => submitted().filter((it) => it.quote && !isAnswered(it));

const discardAnswered = () => Promise.all(submitted().filter(isAnswered).map(({ key }) => change("submissions/discard", { key })));

/**
 * Executes a quote, or repeats that request. The device keeps it until the bank's reply settles what became of it.
 * @param {Submission} submission
 * @returns {Promise<{ payment?: Payment, refusal?: Refusal }>} Neither, if the outcome is unknown.
 */
export async function submit(submission) {
  const { key, order, ...context } = submission;
  try {
    rememberSale(submission);
  } catch {
    return { refusal: { message: say("device-full") } };
  }
  const { request: sale, payee } = context.sale?.asked ?? {};
  const amount = heldMinor(context.quote, order.allow_fallback);
  const { status, response, problem } = await payFromPurse({ key, path: PATH, order, amount_minor: amount, request: sale, counterparty: payee, context });
  if (response) remember([response]);
  return status === "unknown" ? {} : { payment: response, refusal: problem };
}

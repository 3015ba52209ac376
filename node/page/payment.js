// What a payment says of itself: who, how sure, and why.

import { ownName } from "/page/people.js";
import { bankNow, date, has, money, say, sentence } from "/page/words.js";

export { bankNow, noteClock } from "/page/words.js";

/** Money that the bank has not heard of is urgent so long before it is too late, seconds. */
const URGENT_S = 3 * 86_400;

/** Names that the bank has given to several of those whom this device has paid, or been paid by. */
const shared = new Set();

/** Looks at who is in these payments. */
export function tellApart(payments) {
  const bearers = new Map();
  for (const { name, counterparty } of payments) {
    if (name && (bearers.get(name) ?? bearers.set(name, counterparty).get(name)) !== counterparty) shared.add(name);
  }
}

/** A name: the reader's own, else the one that the bank has verified, else the beginning of a key; with that where two have one name. */
export function called({ name, counterparty, payee, kind, hold, review, voucher }) {
  if (voucher) return say("voucher-number", { number: voucher });
  // Its payee has never had a share that returns.
  if ((hold || isBack(review)) && kind === "refund") return say("the-bank");
  const author = counterparty ?? payee ?? "";
  if (!author && !name) return say("line-counter");
  return ownName(author) ?? (author && shared.has(name) ? `${name} (${author.slice(2, 6)})` : name) ?? `${author.slice(0, 10)}…`;
}

/** Names owner and delegate, if a delegate made the payment. */
export const paidVia = ({ via, kind }) => via && kind === "payment" && say("paid-via", via);

/** The memos that a village agent's device writes. They tell a member's wallet that a payment is for cash. */
export const [CASH_OUT, CASH_IN] = ["Cash out", "Cash in"];

/** The memo to display: a group's settle-up is shown without its ID. */
export function memoOf({ memo, cash }) {
  if (memo === CASH_OUT || memo === CASH_IN || (cash && !memo)) return say(`cash-${cash ?? (memo === CASH_IN ? "in" : "out")}`);
  return /^Settle-up \w{6}-\w{6}-\w{8}$/.test(memo) ? say("settle-up") : memo;
}

/** Whether this device's bank pays a sale that its payer does not. The guarantee lasts through the day of its deadline. */
const isGuaranteed = ({ guaranteed, state, present_by: until }) => guaranteed && state !== "settled" && state !== "refused" && until >= dayOf(bankNow());

/** Whether an accepted offline sale has neither been paid nor guaranteed. */
export const isUnguaranteed = (payment) => payment.state === "received" && payment.kind === "payment" && !isGuaranteed(payment);

/** For an offline sale that the bank has yet to pay, whether it is guaranteed, in a word. */
export const guaranteeOf = (payment) =>
  (isGuaranteed(payment) ? say("say-guaranteed") : isUnguaranteed(payment) && say("say-unguaranteed"));

/** What is said aloud when money has come. */
export const spoken = (sum, payment) =>
  [payment.cash && say(`cash-${payment.cash}`), say(payment.name ? "say-received" : "say-received-alone", { sum, name: payment.name }), guaranteeOf(payment)].filter(Boolean).join(". ");

/** What is missing from a payment whose other parts failed. */
export const shortfallOf = ({ shortfall_minor: short, amount_minor: minor, paid_minor: paid, pending_minor: pending, state, currency }) =>
  (short > 0 ? say("shortfall", { sum: money(short, currency), whole: money(minor + short, currency) })
    : state === "contested" && paid > 0 && pending > 0 && say("sale-paid-in-part", { sum: money(paid, currency), total: money(paid + pending, currency) }));

/** When a payment was made. The time of an incoming one is that of its arrival, which can be months later. */
export const madeAt = (payment) => payment.signed_at ?? payment.time;

/** When the day of a moment begins, seconds. */
export const dayOf = (seconds) => new Date(seconds * 1000).setHours(0, 0, 0, 0) / 1000;

/** What is known of a payment by now. One in parts goes by its first, which may come last. */
export const latest = (list, payment) =>
  list.find((it) => (payment.id ? it.id === payment.id || it.parts?.includes(payment.id) : payment.ref && it.ref === payment.ref)) ?? payment;

/** Who pays and is paid; what renews a limit is nobody's payment. */
export const isPayment = ({ kind }) => kind === "payment" || kind === "refund";

const [ONLINE_ID_LENGTH, ENTRY_ID_LENGTH] = [32, 64];

/** Whether a line of the bank's list is an offline sale to one of its customers that no phone in use has taken. */
const isOfLostPhone = (it) => it.ref?.length === ENTRY_ID_LENGTH && it.counterparty && it.elsewhere !== "other";

/** Whether this phone can give back some of a payment. */
export const isRefundable = (it) => it.direction === "in" && it.kind === "payment" && sureness(it).sure && it.returned_minor < it.amount_minor
  && !it.hold && !it.voucher && !it.external && Boolean(it.id || it.ref?.length === ONLINE_ID_LENGTH || isOfLostPhone(it));

/** Whether a line of the bank's list is an offline payment from another bank. Its clearing names no payer. */
export const isCleared = ({ ref, direction, counterparty, voucher }) => direction === "in" && ref?.length === ENTRY_ID_LENGTH && !counterparty && !voucher;

/** Whether the bank has a late payment, and the payer's account has yet to pay it in full. */
const isOwed = (payment) => payment.state === "contested" && [payment, ...payment.legs ?? []].some((it) => it.status_reason === "debt");

/** Whether another bank has settled this device's sale, and its own bank has yet to credit it. */
export const isUncredited = ({ id, status_reason: reason }) => Boolean(id) && reason === "interbank";

/** Whether a payment is undecided past its deadline, so that the bank no longer reserves its money. */
export const isLate = ({ state, claim_until: until }) => ["signed", "delivered", "received"].includes(state) && until > 0 && until < bankNow();

/** How sure a payment is: marks, whether that is good, and the words for it. */
export function sureness(payment) {
  const { state, direction, carried_by: by, unsure } = payment;
  const side = direction === "in" ? "in" : "out";
  if (payment.external) return payment.external;
  // What its payee has refused is nobody's income, whatever the bank did before it heard of that.
  if (payment.id && payment.payment_status === "failed" && payment.status_reason === "refused") return { marks: "✕", text: say("nothing"), ended: true };
  if (payment.hold && payment.returned_minor > 0) return { marks: "✕", text: say("share-back"), ended: true };
  if (isBack(payment.review) && side === "out") return { marks: "✕", text: say("review-back"), ended: true };
  if (isUncredited(payment)) return { marks: "●●○", sure: true, label: say("uncredited-short"), text: say("uncredited") };
  if (side === "out" && payment.status_reason === "redemption") return { marks: "◔", sure: true, text: say("voucher-reserved") };
  if (state === "settled") return { marks: "●●●", sure: true, text: say(payment.claim_status === "paid" ? "guaranteed-paid" : `settled-${side}`) };
  if (isGuaranteed(payment)) return { marks: "●●○", sure: true, guaranteed: true, text: say(payment.claim_status === "due" ? "guaranteed-due" : "guaranteed", { day: date(payment.present_by) }) };
  if (state === "held" && payment.held_until) return { marks: "◔", text: say(payment.review ? "review-held" : payment.hold ? "held" : "authorized", { day: date(payment.held_until) }) };
  if (isOwed(payment)) return { marks: "◔", owed: true, text: say(`owed-${side}`, { name: called(payment) }) };
  // A line that an earlier release stored does not say whether a payment is owed or was spent twice.
  if (state === "contested" && !payment.id) return { marks: "!", disputed: true, text: say("contested-listed") };
  if (state === "contested" || unsure) return { marks: "!", disputed: true, text: say("contested") };
  // Nothing backs it: the account may lack the money, and a lost phone can sign one after it has left the list of stopped phones.
  if (payment.needs_funds && state !== "rejected") return { marks: "◔", pending: true, text: say(side === "in" ? "refund-pending" : "refund-waits") };
  if (state === "received") {
    const marks = by ? "●●○" : "●○○";
    if (isLate(payment)) return { marks, sure: true, text: say(`late-${side}`, { name: called(payment) }) };
    const text = say(`received-${side}`, { name: called(payment) });
    return { marks, sure: true, text: !by ? text : side === "in" ? `${text} ${say("carried")}` : say("carried") };
  }
  if (["signed", "delivered", "held"].includes(state)) return { marks: "◔", text: say(`waits-${side}`) };
  return { marks: "✕", text: say("nothing"), ended: true };
}

/** Whether the payee's own phone has answered. The bank may have paid one that knows nothing yet. */
export const isAccepted = ({ state, verdict }) => state === "received" || verdict === "Accepted";

/** What the bank has to hear of soon, while the payer has the money. */
export const isUrgent = (payment) =>
  payment.direction === "in" && payment.state === "received" && !isGuaranteed(payment) && payment.claim_until - bankNow() < URGENT_S;

/** Whether a guaranteed sale waits for nothing but a connection, or its guarantee is about to end. */
export const needsClaim = (payment) => isGuaranteed(payment) && (payment.claim_status === "due" || payment.present_by - bankNow() < URGENT_S);

/** Whether this device has paid, and the payee has not said anything yet. */
export const waitsForPayee = (payment) =>
  payment.direction === "out" && isPayment(payment) && (payment.state === "signed" || payment.state === "delivered");

/** Why a payment stands where it stands: in the reader's language where that has the words. */
export function why({ verdict, outcome, reason, direction, needs_funds: isUnfunded }) {
  if (isUnfunded && outcome === "RejectedRefund") return say("why-unfunded");
  if (verdict === "RefusedDeclined" && direction === "in") return say("declined-in");
  const known = [verdict !== "Accepted" && verdict, outcome !== "Settled" && outcome].filter(Boolean).map((it) => `why-${it}`).find(has);
  return known ? say(known) : sentence(reason);
}

/** This phone's own payments, or false unless another phone of the shop took some. */
export const ownTill = (payments) => payments.some((it) => it.elsewhere === "other") && payments.filter((it) => !it.elsewhere);

/** The sales that were made and the refunds that were given on the day that begins at `start`. */
export const ofDay = (payments, start) => payments.filter((it) => madeAt(it) >= start && dayOf(madeAt(it)) === start);

/**
 * What these sales have earned: paid by the bank already, on its way there, owed, and disputed. What these refunds have returned, and the
 * `total` that is left. Payments with the same `sale` are one sale.
 */
export function takings(payments) {
  const of = (direction, kind) => payments.filter((it) => it.direction === direction && it.kind === kind && !it.cash && !sureness(it).ended);
  const [taken, given] = [of("in", "payment"), of("out", "refund")];
  const returned = given.reduce((sum, it) => sum + it.amount_minor, 0);
  const sums = { settled: 0, waits: 0, owed: 0, disputed: 0, returned, returns: given.length, count: new Set(taken.map((it) => it.sale ?? it)).size };
  for (const it of taken) sums[it.state === "settled" ? "settled" : sureness(it).owed ? "owed" : sureness(it).disputed ? "disputed" : "waits"] += it.amount_minor;
  return { ...sums, total: sums.settled + sums.waits + sums.owed - returned };
}

/** The cash that these payments have taken `out` at an agent's and paid `in`, and the `difference` in her drawer. */
export function cashOf(payments) {
  const sums = { out: 0, in: 0 };
  for (const it of payments) if (it.cash && !sureness(it).ended) sums[it.cash] += it.amount_minor - it.returned_minor;
  return { ...sums, difference: sums.in - sums.out };
}

export const signed = (minor, currency) => `${minor < 0 ? "−" : minor > 0 ? "+" : ""}${money(Math.abs(minor), currency)}`;

/** Whether a payment that the bank held for a review has returned. */
const isBack = (review) => ["declined", "withdrawn", "expired"].includes(review);

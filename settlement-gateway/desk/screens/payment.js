// One payment: where the money is, what to tell the caller, what comes next and by when.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { DecideDebt, debtState, isRefused, unpaid } from "/desk/debts.js";
import { Customer, useOwner } from "/desk/owner.js";
import { Do, Exact, Facts, Moment, Title, given } from "/desk/parts.js";
import { OnPhones } from "/desk/phones.js";
import { ExternalPayment } from "/desk/rails/payments.js";
import { isHouse } from "/desk/rails/state.js";
import { ShortId } from "/desk/short-id.js";
import { Standing, isOpen, isReviewed, reviewed, standingOf, told } from "/desk/standing.js";
import { dateOf, weekday } from "/desk/when.js";
import { money, say } from "/desk/words.js";

const EVERY_MS = 10_000;
/** After claims the bank waits for receipts so long, seconds. */
const RECEIPTS_S = 7 * 86_400;

/** Digits of a payment online; those by phones have more. */
const ONLINE = 32;

/** Digits that the desk prints of either. */
const SHORT = 8;

export const Payment = ({ place }) => html`<${{ [SHORT]: ShortId, [ONLINE]: Online }[place.path[1]?.length] ?? Signed} place=${place} />`;

/** Whoever calls about a payment may dispute it: that counts against the other side. */
const Dispute = ({ id, sides }) => html`<p class="buttons">${sides.filter(Boolean).map(({ account, name }) => html`<${Do} href=${to(["do", "accounts-dispute"], { account, payment: id })}>${say("dispute-against", { name })}</${Do}>`)}</p>`;

/** One from an account. */
function Online({ place }) {
  const asked = useData(at(["operations", place.path[1]]), EVERY_MS);
  const paid = asked.data;
  const payer = useOwner({ account: paid?.from }).data;
  // What the staff has moved has the number of its deed.
  const moved = useData(at(["change-requests", place.path[1]]));
  const unpaid = reviewed(paid?.review?.state);
  const isKnown = payer && (moved.data || moved.problem);
  const sum = paid && money(paid.amount_minor, paid.currency);
  const isWithBank = isHouse(paid?.from) || isHouse(paid?.to);
  const mayBeExternal = isWithBank || asked.problem?.status === 404;
  const external = useData(mayBeExternal ? at(["external-payments", place.path[1]]) : null);
  if (external.data) return html`<${ExternalPayment} place=${place} />`;
  return html`<${Title} text=${sum ? say("payment-of", { sum }) : say("payment")} />
    ${given(mayBeExternal && external.problem?.status !== 404 ? external : asked, () => isKnown && html`<p class="where"><${Standing} of=${unpaid ?? "settled"} /></p>
      <p class="lead">${moved.data
        ? html`<a href=${to(["deeds", paid.id])}>${moved.data.by ? say("staff-moved", { name: moved.data.by_name }) : say("machine-moved")}</a>`
        : say(`online-${unpaid ?? "paid"}`, { payer: payer.name, payee: paid.to_name })}</p>
      <${Facts} of=${[
        [say("from"), html`<${Customer} account=${paid.from} />`],
        [say("to"), html`<${Customer} account=${paid.to} />`],
        [say("when"), html`<${Moment} at=${paid.created_at} />`],
        [say("field-memo"), paid.memo],
        [say("refunded"), paid.returned_minor > 0 && money(paid.returned_minor, paid.currency)],
        [say("why-held"), paid.review?.reasons.join("; ")],
        [say("payment-id"), html`<${Exact} text=${paid.id} copies />`],
      ]} />${!unpaid && !isWithBank && html`<${Dispute} id=${paid.id} sides=${[payer, { account: paid.to, name: paid.to_name }]} />`}`)}`;
}

/** The part that tells how a whole payment stands: the first that is not paid. */
const decisivePart = (paid, id) => paid?.legs?.find((it) => it.id && it.status !== "succeeded")?.id ?? paid?.legs?.find((it) => it.id)?.id ?? id;

function Signed({ place }) {
  const [, id = ""] = place.path;
  const whole = useData(at(["payments", id]), EVERY_MS);
  const asked = useData(whole.data || whole.problem ? at(["entries", decisivePart(whole.data, id)]) : null, EVERY_MS);
  const entry = asked.data;
  const sender = useData(entry ? at(["grants", entry.author]) : null);
  const device = sender.data;
  const payer = useOwner({ account: device?.account }).data;
  const payee = useOwner({ author: entry?.payee });
  const debt = useData(at(["debts", id]), EVERY_MS);
  // Whoever is answered at once is answered right.
  const isKnown = payer && (!entry.payee || payee.data || payee.isStranger) && (debt.data || debt.problem);
  const owed = debt.problem ? undefined : debt.data;
  const sum = entry && device && money(whole.data?.total_minor ?? entry.sum_minor, device.currency);
  if (asked.problem?.status === 404 && whole.problem?.status !== 404) return given(whole, (paid) => html`<${Cleared} paid=${paid} debt=${owed} />`);
  return html`<${Title} text=${sum ? say("payment-of", { sum }) : say("payment")} />
    ${given(asked, () => given(sender, () => isKnown && html`<${Answer} entry=${entry} whole=${whole.data} owed=${owed} device=${device} payer=${payer} payee=${payee.data} caller=${place.query.caller} />`))}`;
}

/** What is owed for a sale that has settled, and the decisions on it. */
const StillOwed = ({ of }) => of && html`<p>${say(isRefused(of) ? "next-owed-back" : of.hold_reason ? "next-paid-out-held" : "next-paid-out", { unpaid: unpaid(of), why: debtState(of) })}</p><${DecideDebt} of=${of} />`;

/** The facts of the whole payment, if `paid` is one of several parts or is only partly paid. */
const wholeFacts = (paid) => (paid?.legs ? [
  ...["paid", "pending", "unpaid"].map((it) => [say(`whole-${it}`), paid[`${it}_minor`] > 0 && money(paid[`${it}_minor`], paid.currency)]),
] : []);

/** An offline payment that another bank has cleared. Only that bank holds its entry. */
function Cleared({ paid, debt }) {
  const sum = (minor) => money(minor, paid.currency);
  return html`<${Title} text=${say(paid.refund_id ? "refund-of" : "payment-of", { sum: sum(paid.total_minor) })} />
    <p class="where"><${Standing} of=${paid.standing} /></p>
    <p class="lead">${say(`cleared-${paid.standing}`, { bank: paid.from })}</p>
    <${StillOwed} of=${debt} />
    <${Facts} of=${[
      [say("from"), paid.from],
      [say("to"), paid.to.length === ONLINE ? html`<${Customer} account=${paid.to} />` : say("the-payee")],
      [say("when"), html`<${Moment} at=${paid.created_at} />`],
      ...wholeFacts(paid),
      [say("refunded"), paid.returned_minor > 0 && sum(paid.returned_minor)],
      [say("original"), paid.refund_of && html`<a href=${to(["payments", paid.refund_of])}>${say("the-original")}</a>`],
      [say("payment-id"), html`<${Exact} text=${paid.id} copies />`],
    ]} />`;
}

function Answer({ entry, whole, owed, device, payer, payee, caller }) {
  const debt = owed?.cause === "unpaid_sale" && owed;
  const isMissing = entry.standing === "settled" && whole?.pending_minor > 0 && whole.legs?.some((it) => !it.id);
  const back = owed && isRefused(owed) && (owed.hold_reason ? "refused_held" : "refused");
  const standing = back ? (owed.hold_reason ? "owed_held" : "owed_back") : debt ? (debt.hold_reason ? "owed_held" : "owed") : isMissing ? "header_only" : standingOf({ ...whole, standing: entry.standing });
  const until = device.grants.find(({ serial }) => serial === entry.serial)?.claim_until;
  const names = { payer: payer?.name ?? say("the-payer"), payee: payee?.name ?? say("the-payee") };
  const parts = { ...names, unpaid: debt && unpaid(debt), why: debt && debtState(debt), day: until ? weekday(dateOf(until)) : say("end-of-claims"), last: until ? weekday(dateOf(until + RECEIPTS_S)) : say("end-of-claims") };
  const isAway = standing === "settled" && !payee;
  const isReturned = entry.refused && standing === "returned";
  const case_ = back || (isAway ? "away" : isReturned ? "returned_refused" : standing);
  const card = (side, account) => html`<section class="card tell"><h2>${say("tell", { name: names[side] })}</h2><p>${told(`tell-${side}`, case_, parts)}</p>
    ${account && html`<p><a href=${to(["customers", account])}>${say("open-account", { name: names[side] })}</a></p>`}</section>`;
  const cards = [card("payer", payer?.account), card("payee", payee?.account)];
  const refunded = whole?.total_returned_minor ?? entry.refunded_minor;
  const id = whole?.refund_id ?? whole?.payment_id ?? entry.id;
  const isPayee = caller && payee?.account === caller;
  return html`<p class="where"><${Standing} of=${standing} /></p>
    <p class="lead">${told("where", case_, parts)}</p>
    <div class="pair">${isPayee ? cards.reverse() : cards}</div>
    ${!debt && html`<${OnPhones} entry=${entry} />`}
    <section class="card"><h2>${say("comes-next")}</h2>${owed?.cause !== "payout" && html`<p>${told("next", case_, parts)}</p>`}
      ${debt ? html`<${DecideDebt} of=${debt} />` : html`<${StillOwed} of=${owed} />`}
      ${isReviewed(standing) && html`<p><${Do} href=${to(["reviews", entry.author])}>${say("the-review")}</${Do}></p>`}</section>
    <${Facts} of=${[
      [say("from"), payer ? html`<${Customer} account=${payer.account} />` : names.payer],
      [say("to"), payee ? html`<${Customer} account=${payee.account} />` : names.payee],
      [say("signed"), html`<${Moment} at=${entry.created_at} />`],
      ...wholeFacts(!back && whole),
      [say("claims-until"), isOpen(standing) && until && html`<${Moment} at=${until} />`],
      [say("refunded"), refunded > 0 && money(refunded, device.currency)],
      [say("original"), entry.original && html`<a href=${to(["payments", entry.original])}>${say("the-original")}</a>`],
      [say("from-device"), html`<a href=${to(["devices", entry.author])}><${Exact} text=${entry.author} /></a>`],
      [say("payment-id"), html`<${Exact} text=${id} copies />`],
    ]} /><${Dispute} id=${id} sides=${[payer, payee]} />`;
}

// Paying online, from the account at the bank: for sums that are more than this phone can promise.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { lazyPart } from "/page/lazy.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { lazyScreen } from "/page/lazy.js";
import { sendOnce } from "/page/once.js";
import { Back, Bar, Dock, Sum, Yet } from "/page/parts.js";
import { bankNow, called, memoOf } from "/page/payment.js";
import { payFromPurse } from "/page/purse.js";
import { ReceiptLink, ShowReceipt, readsReceipts } from "/page/receipts.js";
import { Paid, Sealed, Slip } from "/page/slip.js";
import { clock, day, has, say } from "/page/words.js";

const KEPT = "online";
const FamilyOutcome = lazyScreen("family", "Outcome");

const LogIn = lazyPart("/page/account.js", "LogIn");

/** Payments that were sent and have no answer. Each is kept with its key, by which it is paid once however often it is sent. */
export const unanswered = () => JSON.parse(localStorage.getItem(KEPT) ?? "[]");
const others = ({ key }) => unanswered().filter((it) => it.key !== key);
const save = (payments) => localStorage.setItem(KEPT, JSON.stringify(payments));

/** Finds a payment in the list. The bank knows a sale by its request, and nobody's code on a wall. */
const among = (all, { key }) => all.find((it) => it.direction === "out" && [it.key ?? it.request, it.ref].includes(key));

/** The bank has told what was paid: that waits for no answer. */
export const answer = (told) => save(unanswered().filter((it) => !among(told, it)));

/** The account, while more is to be paid than this phone can promise: undefined until the bank has answered, null if it does not. */
export function useAccount(isWanted) {
  const [account, setAccount] = useState(undefined);
  useEffect(() => {
    setAccount(undefined);
    if (isWanted) ask("/v1/account", {}).then(setAccount, () => setAccount(null));
  }, [isWanted]);
  return account;
}

/** Whether the bank's counter reaches somebody: it pays its own customers alone. */
export const isOfBank = ({ devices }, author) => devices.some((it) => it.is_this && it.author.split("-")[0] === author.split("-")[0]);

/** What is to be paid, as the list of payments has it. A sale has one key for good; a code on the wall one for each purchase. */
export function draft({ request, payee, name, memo, note, currency }, uri, minor, { account }, isPoster, place) {
  const time = Math.floor(bankNow());
  return {
    key: isPoster ? `${request}-${Date.now()}` : request,
    order: { from: account, to: uri, amount_minor: minor, memo: note, place },
    request, counterparty: payee, name, memo: note ?? memo, currency, time, isOlder: uri !== payee && !readsReceipts(uri),
    amount_minor: minor, returned_minor: 0, direction: "out", kind: "payment", state: "signed",
  };
}

/** The same for what somebody has asked for at the counter: the payment will have the request's number. */
export const draftAsked = ({ id, name, memo, currency, amount_minor, hold, expires }) => ({
  ...(hold && { hold: hold.reference, held_until: expires }),
  key: id, path: `/v1/requests/${id}/accept`, order: {}, name, memo, currency, time: Math.floor(bankNow()),
  amount_minor, returned_minor: 0, direction: "out", kind: "payment", state: "signed",
});

/** Has the bank's counter do something, logged in by this phone's own key. */
export async function atCounter(path, order, key) {
  const { token } = await ask("/v1/logins/device", {});
  return ask("/v1/counter", { path, token, key, order });
}

/** Why the bank refuses. Its counter and this device mean different things by some words. */
export const why = ({ code, detail }) => (has(`counter-${code}`) ? say(`counter-${code}`) : detail);

/** Sends it and tells what came of it: `{ paid }`, what is `wrong` with it, or nothing where nobody knows yet. */
async function send(payment) {
  const kept = unanswered().find((it) => it.key === payment.key);
  let login;
  try {
    login = await ask("/v1/logins/device", {});
  } catch (refused) {
    if (kept) return { problem: refused.status ? why(refused) : "" };
    return { wrong: refused.status ? why(refused) : say("not-reached"), isBarred: refused.code === "no-login" };
  }
  const keep = (sent) => save([...others(payment), ...(sent ? [sent] : [])]);
  // A gateway of an earlier release knows no shares, also none that another one has taken.
  const unknown = (refused) => Promise.reject(kept?.held_until > bankNow() && refused.status === 404 ? { status: 0 } : refused);
  const order = ({ key, order, path = "/v1/payments", amount_minor: minor }) => payFromPurse(order, (order) => ask("/v1/counter", { path, token: login.token, key, order }), minor).catch(unknown);
  // What cannot be kept could not be asked for again.
  const { done, refused, isClear, isFull } = await sendOnce({ kept, fresh: payment, keep, send: order }).catch(() => ({ isFull: true }));
  if (isFull) return { wrong: say("device-full") };
  if (refused?.isUnsaved) {
    // This attempt was not sent, but an earlier one may have been paid.
    if (kept) return { problem: refused.message };
    keep(undefined);
    return { wrong: refused.message };
  }
  if (refused) return isClear ? { wrong: why(refused), code: refused.code, canWait: refused.code === "needs-review" } : {};
  // A payment that waits for approval stays unanswered, so that it survives closing the wallet.
  keep(done.approval && { ...(kept ?? payment), approval: done.approval });
  if (done.approval) return done;
  if (payment.target) return { order: done };
  const waits = done.review?.state === "held" && { review: "held", held_until: done.review.until };
  return { paid: { ...payment, ...waits, order: undefined, approval: undefined, via: done.via, ref: done.id, name: done.to_name, time: done.at, state: payment.hold || waits ? "held" : "settled" } };
}

/** Sends one such payment, for the first time or once more. */
export function Online({ payment, credits, own, balance, showsProof, go, settle, answered }) {
  const [{ isBusy, wrong, problem, isBarred, canWait, ...state }, setState] = useState({ isBusy: true });
  const paid = state.paid ?? among(credits, payment);
  const { target } = payment;
  const isForFamily = ({ code, approval }) => approval || /^policy-|approval/.test(code) || (code && payment.order.delegation && !canWait);
  const pay = async (more) => {
    setState({ isBusy: true });
    const came = await send({ ...payment, order: { ...payment.order, ...more } });
    // An order has its own screens for the outcome.
    if (came.order) return go("OrderPaid", { ...came, payment, target });
    if (target && came.wrong && !isForFamily(came)) return go("Order", { target, refusal: { ...came, message: came.wrong } });
    if (came.paid) settle(came.paid);
    if (came.paid) answered({ id: payment.key });
    setState(came);
  };
  useEffect(() => { pay(); }, []);
  // A share is not paid before all are, and what the bank reviews not before it says so.
  const isHeld = paid?.hold || (paid?.review && paid.review !== "released");
  useEffect(() => { if (isHeld) go("Detail", { payment: paid, isFresh: true }); }, [Boolean(paid)]);
  if (paid && !isHeld && showsProof) return html`<${ShowReceipt} payment=${paid} own=${own} showsProof go=${go} />`;
  if (paid && !isHeld) return html`<${Paid} payment=${paid} own=${own} balance=${balance} more=${say(payment.isOlder ? "paid-older" : "paid-online")} go=${go}><${ReceiptLink} payment=${paid} own=${own} go=${go} /></${Paid}>`;
  if (isBusy || paid) return html`<${Sealed} payment=${payment} mine=${balance.name} />`;
  if (isForFamily(state)) {
    return html`<${FamilyOutcome} ...${state} payment=${payment} wrong=${wrong} retry=${pay} route=${{ screen: "Home" }} go=${go} />`;
  }
  return html`<section class="screen"><${Bar} title="${day(payment.time)}, ${clock(payment.time)}" />
    <${Slip} name=${called(payment)}><div class="lines" role="status"><${Yet}>${wrong ? `✕ ${say("nothing")}` : `◔ ${say("no-answer")}`}</${Yet}>
      <${Sum} minor=${payment.amount_minor} currency=${payment.currency} kind=${wrong ? "gone" : ""} /><p>${memoOf(payment)}</p>${!wrong && html`<p class="soft">${say("no-answer-why")}</p>`}</div>
      <${Problem} text=${wrong || problem} />${isBarred && html`<${LogIn} own=${own} />`}</${Slip}>
    <${Dock}>${canWait ? html`<${Back} go=${go} text=${say("not-now")} /><button class="do" onClick=${() => pay({ may_wait: true })}>${say("let-wait")}</button>`
      : wrong ? html`<${Back} kind="do" go=${go} text=${say("done")} />` : html`<${Back} go=${go} text=${say("later")} /><button class="do" onClick=${() => pay()}>${say("ask-again")}</button>`}</${Dock}></section>`;
}

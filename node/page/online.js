// Paying online, from the account at the bank: for sums that are more than this phone can promise.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { lazyPart } from "/page/lazy.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { lazyScreen } from "/page/lazy.js";
import { Back, Bar, Dock, Sum, Yet } from "/page/parts.js";
import { bankNow, called, memoOf } from "/page/payment.js";
import { payFromPurse } from "/page/purse.js";
import { ReceiptLink, ShowReceipt, readsReceipts } from "/page/receipts.js";
import { Paid, Sealed, Slip } from "/page/slip.js";
import { refresh, wallet } from "/page/wallet.js";
import { clock, day, has, say } from "/page/words.js";

const PAYMENTS = "/v1/payments";
const FamilyOutcome = lazyScreen("family", "Outcome");

const LogIn = lazyPart("/page/account.js", "LogIn");

/** A payment as the device keeps it until the bank has answered. What only screens need is its `context`. */
export const toSubmission = ({ key, path = PAYMENTS, order, amount_minor, request, counterparty, name, memo, held_until, to, isOlder, hold, target, link }) =>
  ({ key, path, order, amount_minor, request, counterparty, name, memo, held_until, context: { to, isOlder, hold, target, link } });

/** Payments that were sent and have no answer, also those of the `hundi` command. Each is paid once however often it is sent. */
export const unanswered = () => wallet.submissions.filter(({ path }) => !/\/(external-payments|refunds|savings\/transfers)$/.test(path)).map(({ context, path, ...sent }) =>
  ({ ...sent, ...context, path: path === PAYMENTS ? undefined : path, currency: wallet.balance.currency, returned_minor: 0, direction: "out", kind: "payment", state: "signed" }));

/** Finds a payment in the list. The bank knows a sale by its request, and nobody's code on a wall. */
const among = (all, { key }) => all.find((it) => it.direction === "out" && [it.key ?? it.request, it.ref].includes(key));

/** The account, while more is to be paid than this phone can promise: undefined until the bank has answered, null if it does not. */
export function useAccount(isWanted) {
  const [account, setAccount] = useState(undefined);
  useEffect(() => {
    setAccount(undefined);
    if (isWanted) refresh("account").then(setAccount, () => setAccount(null));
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
  const { status, response, payment: paid, problem } = await payFromPurse(toSubmission(payment));
  if (status === "unknown") return { problem: [401, 403, 429].includes(problem.status) ? why(problem) : "" };
  if (problem?.status === 0 || problem?.code === "no-login") return { wrong: problem.status ? why(problem) : say("not-reached"), isBarred: Boolean(problem.status) };
  if (problem) return { wrong: why(problem), code: problem.code, canWait: problem.code === "needs-review" };
  if (response.approval) return response;
  return { paid, order: payment.target && response };
}

/** Sends one such payment, for the first time or once more. */
export function Online({ payment, credits, own, balance, showsProof, go, answered }) {
  const [{ isBusy, wrong, problem, isBarred, canWait, ...state }, setState] = useState({ isBusy: true });
  const paid = state.paid ?? among(credits, payment);
  const { target } = payment;
  const isForFamily = ({ code, approval }) => approval || /^policy-|approval/.test(code) || (code && payment.order.delegation && !canWait);
  const pay = async (more) => {
    setState({ isBusy: true });
    const came = await send({ ...payment, order: { ...payment.order, ...more } });
    // An order has its own screens for the outcome.
    if (came.order) return go("OrderPaid", { row: came.paid, target });
    if (target && came.wrong && !isForFamily(came)) return go("Order", { target, refusal: { ...came, message: came.wrong } });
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

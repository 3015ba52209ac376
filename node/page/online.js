// Paying online, from the account at the bank: for sums that are more than this phone can promise.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { LogIn } from "/page/account.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { sendOnce } from "/page/once.js";
import { called, sureness } from "/page/payment.js";
import { payFromPurse } from "/page/purse.js";
import { clock, day, has, money, say } from "/page/words.js";

const KEPT = "online";

/** Payments that were sent and have no answer. Each is kept with its key, by which it is paid once however often it is sent. */
export const unanswered = () => JSON.parse(localStorage.getItem(KEPT) ?? "[]");
const others = ({ key }) => unanswered().filter((it) => it.key !== key);
const save = (payments) => localStorage.setItem(KEPT, JSON.stringify(payments));

/** Finds a payment in the list. The bank knows a sale by its request, and nobody's code on a wall. */
const among = (all, { key }) => all.find((it) => it.direction === "out" && (it.key ?? it.request) === key);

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
export function draft({ request, payee, name, memo, currency }, uri, minor, { account }, isPoster) {
  const time = Math.floor(Date.now() / 1000);
  return {
    key: isPoster ? `${request}-${Date.now()}` : request,
    order: { from: account, to: uri, amount_minor: minor },
    request, counterparty: payee, name, memo, currency, time,
    amount_minor: minor, returned_minor: 0, direction: "out", kind: "payment", state: "signed",
  };
}

/** Why the bank refuses. Its counter and this device mean different things by some words. */
const why = ({ code, detail }) => (has(`counter-${code}`) ? say(`counter-${code}`) : detail);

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
  const order = ({ key, order }) => payFromPurse(order, (order) => ask("/v1/counter/payments", { token: login.token, key, order }));
  // What cannot be kept could not be asked for again.
  const { done, refused, isClear, isFull } = await sendOnce({ kept, fresh: payment, keep, send: order }).catch(() => ({ isFull: true }));
  if (isFull) return { wrong: say("device-full") };
  if (refused) return isClear ? { wrong: why(refused) } : {};
  keep(undefined);
  return { paid: { ...payment, order: undefined, ref: done.id, name: done.to_name, time: done.at, state: "settled" } };
}

/** One such payment: it `begins` now, or has no answer yet. Or any of the bank's list. */
export function Online({ payment, begins, credits, go, settle }) {
  const [{ isBusy, wrong, problem, isBarred, ...state }, setState] = useState({ isBusy: begins, paid: !payment.order && payment });
  const paid = credits.find((it) => it.ref && it.ref === state.paid?.ref) ?? (state.paid || among(credits, payment));
  const pay = async () => {
    setState({ isBusy: true });
    const came = await send(payment);
    if (came.paid) settle(came.paid);
    setState(came);
  };
  useEffect(() => { if (begins) pay(); }, []);
  const { amount_minor: minor, currency, memo, time } = paid || payment;
  const sum = money(minor, currency);
  const who = say(payment.direction === "in" ? "from" : "to", { name: called(paid || payment) });
  const mark = (marks, text, isSure) => html`<span class="marks big ${isSure ? "sure" : ""}" aria-hidden="true">${marks}</span><p class="name">${text}</p>`;
  const parties = html`<div class="sum ${sum.length > 9 ? "long" : "less"}">${sum}</div><p class="name">${who}</p><p>${memo}</p>`;
  const done = html`<button class="do" onClick=${() => go("Home")}>${say("done")}</button>`;
  const bar = html`<header class="bar"><h1>${day(time)}, ${clock(time)}</h1></header>`;
  if (isBusy && !paid) return html`<section class="screen">${bar}<div class="middle" role="status">${parties}<p class="soft">${say("joining")}</p></div></section>`;
  if (paid) {
    const { marks, text, sure } = sureness(paid);
    const returned = paid.returned_minor > 0 && `${say("refund")}: ${money(paid.returned_minor, currency)}`;
    const more = returned || (paid.kind === "refund" ? say("refund") : sure && paid.direction === "out" && say("paid-online"));
    return html`<section class="screen">${bar}<div class="middle" role="status">${parties}${mark(marks, text, sure)}<p class=${returned ? "name" : "soft"}>${more}</p></div>${done}</section>`;
  }
  if (wrong) {
    // A sum that nobody got does not look like one that somebody did.
    return html`<section class="screen">${bar}<div class="middle" role="status">${mark("✕", say("nothing"))}<p>${sum} ${who}</p><${Problem} text=${wrong} /></div>
      ${isBarred && html`<${LogIn} />`}${done}</section>`;
  }
  return html`<section class="screen">${bar}<div class="middle" role="status">${parties}${mark("◔", say("no-answer"))}<p class="soft">${say("no-answer-why")}</p><${Problem} text=${problem} /></div>
    <button class="do" onClick=${pay}>${say("ask-again")}</button>
    <button class="or" onClick=${() => go("Home")}>${say("later")}</button></section>`;
}

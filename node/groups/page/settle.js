// Balances, the payments that settle them, and the payments made so far.

import { html } from "/page/vendor/preact.js";
import { balanceOf, useHolds } from "/page/groups/hold.js";
import { News, Screen, nameOf, useTrying } from "/page/groups/parts.js";
import { accountOf, hasFailed, isGuest } from "/page/groups/summary.js";
import { Seal, Sum } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { money, say, shortDay } from "/page/words.js";

/**
 * @typedef {import("./summary.js").ScreenProps} ScreenProps
 * @typedef {import("./summary.js").Trying} Trying
 * @typedef {import("./summary.js").Payment} Payment
 */

/** @type {(minor: number, held?: number) => string} */
export const balanceLabel = (minor, held = 0) => say(minor > 0 ? "g-you-are-owed" : minor < 0 ? "g-you-owe" : held > 0 ? "g-has-paid-share" : "g-settled");

/** @param {{ minor: number, held?: number, currency: string, children?: unknown }} props */
export const Balance = ({ minor, held = 0, currency, children }) => html`<div class="steps owed" role="status">
  ${minor === 0 ? html`<p class="lead ${held > 0 ? "" : "sure"}">${held > 0 ? "◔" : "✓"} ${balanceLabel(0, held)}</p>`
    : html`<p><span class="small">${balanceLabel(minor)} </span><${Sum} kind="less" minor=${Math.abs(minor)} currency=${currency} /></p>`}
  ${held > 0 && html`<p class="small">${say("g-share-held", { sum: money(held, currency) })}</p>`}${children}</div>`;

/** @type {(props: ScreenProps, payment: { from: string, to: string, minor: number }) => Record<string, string>} */
export const paymentWords = ({ group, balance }, { from, to, minor }) =>
  ({ from: nameOf(group, from), to: to ? nameOf(group, to) : say("g-the-shop"), sum: money(minor, balance.currency) });

/**
 * Asks about cash that two members recorded at the same time.
 * @param {ScreenProps & { trying: Trying[1] }} props
 */
export function Duplicates(props) {
  const { summary, act, trying } = props;
  return summary.payments.filter((it) => it.is_suspect).map((it) => html`<div key=${it.id} class="steps problem" role="status">
    <p>${say(it.counts ? "g-maybe-twice" : "g-twice", paymentWords(props, it))}</p>
    <div class="choices"><button class="or" onClick=${trying(() => act({ cancel: it.id }))}>${say("g-one-payment")}</button>
      <button class="or" onClick=${trying(() => act({ confirm: it.id }))}>${say("g-two-payments")}</button></div></div>`);
}

/** @param {ScreenProps & { trying: Trying[1], transfer: import("./summary.js").Transfer }} props */
function Debt(props) {
  const { id, group, summary, transfer, act, open, trying } = props;
  const { from, to, reminded_at: remindedAt } = transfer;
  const words = paymentWords(props, transfer);
  const remind = async () => {
    if (accountOf(summary, from)?.has_balances && !remindedAt) return act({ remind: from });
    // The debtor's wallet is too old for reminders, or may not have been opened since the last one.
    const [sharer, text] = [platform.share ? platform : navigator, say("g-reminder-text", { ...words, name: group.name })];
    sharer.share?.({ text }).catch(() => {});
    if (accountOf(summary, from)?.has_balances) return act({ remind: from });
    if (!sharer.share) throw new Error(say("g-cannot-remind", words));
  };
  return html`<div class="steps"><p class="debt">
      <span>${say(from === group.me ? "g-you-pay" : to === group.me ? "g-pays-you" : "g-pays", words)}</span><b class="much">${words.sum}</b></p>
    ${remindedAt && html`<p class="soft small" role="status">${say("g-reminded", { time: shortDay(remindedAt) })}</p>`}
    <div class="choices"><button class="or" onClick=${() => open("Cash", { id, from, to })}>${say("g-in-cash")}</button>
      ${from === group.me && !isGuest(accountOf(summary, to)) && html`<button class="do" onClick=${() => open("Repay", { id, from, to })}>${say("g-pay-now")}</button>`}
      ${to === group.me && !isGuest(accountOf(summary, from)) && html`<button class="or" onClick=${trying(remind)}>${say("g-remind")}</button>`}</div></div>`;
}

/** @param {ScreenProps & { trying: Trying[1], payment: Payment }} props */
function PaymentRow(props) {
  const { group, payment: { id, at, by, state, counts, is_cash: isCash }, act, trying } = props;
  const words = paymentWords(props, props.payment);
  const how = isCash ? say(counts ? "g-cash-by" : "g-not-counted", { name: nameOf(group, by) }) : say(`g-wallet-${state}`);
  const undo = trying(() => confirm(say("g-cancel-sure", words)) && act({ cancel: id }));
  return html`<li class="event"><p>${words.from} → ${words.to}<br /><span class="soft small">${shortDay(at)} · ${how}</span></p>
    <div class="right"><b class="much ${counts ? "" : "gone"}">${words.sum}</b>
      ${isCash && counts && html`<br /><button class="text" onClick=${undo}>${say("g-undo")}</button>`}</div></li>`;
}

/** @param {ScreenProps} props */
export function Settle(props) {
  const { id, group, summary: { accounts, transfers, payments, bills }, isFormer, balance: { currency }, act, open } = props;
  const [problem, trying] = /** @type {Trying} */ (useTrying());
  useHolds(bills, props);
  const own = transfers.filter((it) => [it.from, it.to].includes(group.me));
  const debts = isFormer ? own : [...new Set([...own, ...transfers])];
  const collecting = bills.filter(({ is_asked: isAsked, hold }) => isAsked && !hasFailed(hold) && (!hold || hold.state === "open"));
  const isSettled = transfers.length === 0 && accounts.every((it) => it.balance === 0) && collecting.every((it) => it.hold)
    && payments.every((it) => it.state !== "pending");
  const clear = trying(() => confirm(say("g-clear-sure")) && act("clear"));
  const balances = accounts.filter((it) => !it.is_gone || it.balance !== 0).map(({ id: member, name }) => {
    const { minor, held } = balanceOf(props, member);
    return html`<li key=${member} class="part"><${Seal} name=${name} /><span class="who">${nameOf(group, member)}</span><span class="small">
      ${say(minor > 0 ? "g-is-owed" : minor < 0 ? "g-owes" : held > 0 ? "g-is-held" : "g-settled", { sum: money(Math.abs(minor), currency) })}</span></li>`;
  });
  const newestFirst = [...payments].sort((one, other) => other.at - one.at);
  return html`<${Screen} title=${say("g-settle")} problem=${problem} back=${() => open("Group", { id })}>
    <${Balance} ...${balanceOf(props)} currency=${currency} /><${Duplicates} ...${props} trying=${trying} />
    ${collecting.length > 0 && html`<p class="note">${say("g-left-out", { bills: collecting.map((it) => it.title).join(", ") })}</p>`}
    ${bills.some((it) => it.is_disputed) && html`<p class="note problem">${say("g-choose-first")}</p>`}
    ${debts.map((it) => html`<${Debt} key=${it.from + it.to} ...${props} trying=${trying} transfer=${it} />`)}
    ${debts.length > 0 && accounts.length > 2 && html`<p class="soft small">${say("g-simplified")}</p>`}<${News} ...${props} />
    ${!isFormer && html`<h2>${say("g-balances")}</h2><ul>${balances}</ul>`}
    ${payments.length > 0 && html`<h2>${say("g-payments")}</h2>
      <ul>${newestFirst.map((it) => html`<${PaymentRow} key=${it.id} ...${props} trying=${trying} payment=${it} />`)}</ul>`}
    <div class="links"><button class="text" onClick=${() => open("Cash", { id })}>${say("g-other-cash")}</button>
      ${isSettled && !isFormer && bills.length > 0 && html`<button class="text" onClick=${clear}>${say("g-clear")}</button>`}</div></${Screen}>`;
}

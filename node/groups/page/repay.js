// Settling one debt: from the wallet, online or offline, or by recording cash.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { family, offlineFeature } from "/page/family.js";
import { balanceOf } from "/page/groups/hold.js";
import { Screen, nameOf, typed, useTrying } from "/page/groups/parts.js";
import { memoPrefix, newMemo, recordPayments } from "/page/groups/reconcile.js";
import { paymentWords } from "/page/groups/settle.js";
import { view } from "/page/groups/store.js";
import { accountOf, debt } from "/page/groups/summary.js";
import { unlock } from "/page/lock.js";
import { atCounter, draft, unanswered, why } from "/page/online.js";
import { Gap, Seal } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { spendable } from "/page/purse.js";
import { money, readSum, say, sign } from "/page/words.js";

/**
 * @typedef {import("./summary.js").ScreenProps} ScreenProps
 * @typedef {import("./summary.js").Trying} Trying
 * @typedef {{ target: HTMLInputElement }} Input
 */

/** An equal payment within this time may be the one that is being recorded. */
const RECENT_S = 7 * 86_400;

/**
 * @param {number} initial
 * @param {string} currency
 */
function useAmount(initial, currency) {
  const [text, setText] = useState(typed(initial, currency));
  const field = html`<label><span class="small">${say("how-much", { currency: sign(currency) })}</span>
    <input name="sum" class="large" inputmode="decimal" value=${text} onInput=${(/** @type {Input} */ it) => setText(it.target.value)} /></label>`;
  try {
    const minor = readSum(text, currency);
    return { field, minor, invalid: minor === 0 ? say("type-sum") : "" };
  } catch (error) {
    return { field, minor: 0, invalid: /** @type {Error} */ (error).message };
  }
}

/** @param {ScreenProps & { from?: string, to?: string }} props */
export function Cash(props) {
  const { id, group, summary, isFormer, balance: { currency }, act, open } = props;
  const people = summary.accounts.filter((it) => !it.is_gone || it.balance !== 0 || it.id === group.me);
  const [from, setFrom] = useState(props.from ?? group.me);
  const [to, setTo] = useState(props.to ?? people.find((it) => it.id !== group.me)?.id ?? group.me);
  const { field, minor, invalid } = useAmount(debt(summary, from, to), currency);
  const [problem, trying] = /** @type {Trying} */ (useTrying());
  const back = () => open("Settle", { id });
  const submit = trying(async () => {
    if (invalid) throw new Error(invalid);
    if (from === to) throw new Error(say("g-two-people"));
    if (isFormer && ![from, to].includes(group.me)) throw new Error(say("g-outside"));
    const recent = summary.payments.filter((it) => it.counts && it.at > Date.now() / 1000 - RECENT_S);
    const isRepeat = recent.some((it) => it.from === from && it.to === to && it.minor === minor);
    const warning = isRepeat ? "g-again-sure" : minor > -balanceOf(props, from).minor && "g-more-sure";
    if (warning && !confirm(say(warning, paymentWords(props, { from, to, minor })))) return;
    await act({ cash: { from, to, minor } });
    back();
  });
  /** @type {(label: string, value: string, set: (id: string) => void) => unknown} */
  const choice = (label, value, set) => html`<label><span class="small">${say(label)}</span>
    <select value=${value} onChange=${(/** @type {Input} */ it) => set(it.target.value)}>
      ${people.map((it) => html`<option value=${it.id}>${nameOf(group, it.id)}</option>`)}</select></label>`;
  const button = html`<button class="do">${say("g-record")}</button>`;
  return html`<${Screen} title=${say("g-in-cash")} problem=${problem} back=${back} submit=${submit} button=${button}>
    ${choice("g-about-to", from, setFrom)}${choice("g-received-by", to, setTo)}${field}<p class="soft small">${say("g-cash-why")}</p></${Screen}>`;
}

/**
 * Checks that a member can be paid, and finds the name that the bank verified.
 * @param {import("./summary.js").Account} payee
 * @param {boolean} isOnline
 * @param {number} now
 * @returns {Promise<{ name?: string, obstacle?: string }>}
 */
async function lookUp({ device, code }, isOnline, now) {
  if (isOnline) {
    const path = `/v1/payees/${encodeURIComponent(device)}`;
    return atCounter(path).catch((error) => ({ obstacle: error.status ? why(error) : say("not-reached") }));
  }
  const request = code && await ask("/v1/requests/read", { uri: code }).catch(() => null);
  return request?.payee === device && request.expires > now ? request : { obstacle: say("g-no-code") };
}

/** @param {ScreenProps & { from: string, to: string, own: object, account: { account: string } | null, look: () => Promise<void> }} props */
export function Repay(props) {
  const { id, group, summary, from, to, own, account, balance, open, go, look } = props;
  const { currency } = balance;
  const payee = /** @type {import("./summary.js").Account} */ (accountOf(summary, to));
  const owed = debt(summary, from, to);
  const { field, minor, invalid } = useAmount(owed, currency);
  const [problem, trying] = /** @type {Trying} */ (useTrying());
  const [found, setFound] = useState(null);
  useEffect(() => {
    let isCurrent = true;
    setFound(null);
    lookUp(payee, Boolean(account), bankNow(own)).then((it) => isCurrent && setFound(it));
    return () => { isCurrent = false; };
  }, [Boolean(account), payee.device, payee.code]);
  const back = () => open("Settle", { id });
  const prefixes = summary.accounts.map((it) => memoPrefix(from, it.id));
  const inFlight = unanswered().find((/** @type {{ memo?: string }} */ it) => prefixes.some((prefix) => it.memo?.startsWith(prefix)));
  if (inFlight) {
    const retry = html`<button class="do" onClick=${() => go("Online", { payment: inFlight })}>${say("ask-again")}</button>`;
    return html`<${Screen} title=${say("g-settle")} back=${back} button=${retry}>
      <p class="lead">${say("missed", { name: inFlight.name, sum: money(inFlight.amount_minor, currency) })}</p>
      <p>${say("no-answer-why")}</p></${Screen}>`;
  }
  const pay = trying(async () => {
    await unlock(minor);
    await recordPayments(props);
    if (debt((await view(id)).summary, from, to) < minor) return;
    const memo = newMemo(from, to);
    if (account) {
      const request = { request: memo.replace(" ", "-"), payee: payee.device, name: found.name, memo, note: memo, currency };
      return go("Online", { payment: draft(request, payee.device, minor, account) });
    }
    const signed = await ask("/v1/payments", { uri: payee.code, amount_minor: minor, memo, again: true });
    const payment = await ask(`/v1/payments/${signed.id}`);
    await look();
    go("Detail", { payment, isFresh: true, isSigned: true, searchSeconds: signed.search_s });
  });
  const most = account ? spendable(balance) : balance.can_pay_in_parts_minor;
  // Offline, only this wallet can check a guardian's rules.
  const forbidden = !account && family().lock_required
    && (offlineFeature?.minorRefusal({ payee: payee.device, minor, now: bankNow(own) }) ?? say("minor-needs-network"));
  const hint = (owed === 0 && say("g-nothing-due")) || found?.obstacle || invalid || forbidden
    || (minor > owed && say("g-above-debt", { sum: money(owed, currency) }))
    || (minor > most && say(account ? "above-account" : "needs-network", { sum: money(most, currency) }));
  const button = hint || !found ? html`<${Gap} />`
    : html`<button class="do sign" onClick=${pay}>${say("pay-sum", { sum: money(minor, currency) })}</button>`;
  const name = found?.name ?? nameOf(group, to);
  return html`<${Screen} title=${say("g-settle")} problem=${hint || problem} back=${back} button=${button}>
    <div class="whom"><${Seal} name=${name} /><div><p class="name">${name}</p>
      <p class="soft small">${say(!found ? "joining" : found.name ? "name-checked" : "g-name-in-group")}</p></div></div>
    ${field}<p class="soft small">${say(account ? "g-repay-online" : "g-repay-offline")}</p></${Screen}>`;
}

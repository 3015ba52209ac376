// The screens that move money from and to the linked savings account, and set a shop's nightly sweep.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { useRequest } from "/page/features/aliases/api.js";
import { FormScreen } from "/page/features/aliases/fields.js";
import { accountText, tariffs } from "/page/features/external/activity.js";
import { explain, isOpen, payments, setRefusal, setUnread } from "/page/features/external/api.js";
import { Amount, typedMinor, useLoaded, useValues, whyUnreachable } from "/page/features/external/forms.js";
import { link, refreshLink, sendTransfer, setSweep, unansweredTransfers } from "/page/features/external/savings-api.js";
import { back, replace } from "/page/navigation.js";
import { newKey } from "/page/once.js";
import { Back, Bar, Dock, Gap, Icon, Sum, Yet } from "/page/parts.js";
import { Have, Sign } from "/page/pay.js";
import { spendable } from "/page/purse.js";
import { sells } from "/page/role.js";
import { Slip } from "/page/slip.js";
import { decimals, money, readSum, say, sign } from "/page/words.js";

/**
 * @import { ScreenProps } from "./api.js"
 * @import { FormProps } from "./forms.js"
 * @import { Link, Transfer, Type } from "./savings-api.js"
 */

const SCREENS = { deposit: "FromSavings", withdrawal: "ToSavings" };

const accountName = () => (link ? accountText({ to_name: link.title, to_detail: link.number_ending }) : say("ext-savings"));

/** @type {(minor: number, currency: string) => string} Writes an amount as it is typed. */
const asTyped = (minor, currency) => String(minor / 10 ** Number(decimals(currency)));

/** @param {ScreenProps} wallet Downloads the link again. Returns why it cannot be used now, if so, and whether it is up to date. */
function useLink(wallet) {
  const { data } = useLoaded(wallet.account, () => refreshLink(wallet.account.account).then(() => true));
  return { obstacle: whyUnreachable(wallet) || (link ? "" : say("ext-error-not-linked")), isCurrent: Boolean(data) };
}

/**
 * Returns why the bank would refuse an amount, if so.
 * @param {{ type: Type, minor: number, currency: string }} transfer
 * @param {number} most What the wallet has, or for a deposit what is left of today's cap.
 */
function whyImpossible({ type, minor, currency }, most) {
  const sum = (/** @type {number} */ it) => ({ sum: money(it, currency) });
  if (minor > most) return say(type !== "deposit" ? "above-account" : most > 0 ? "ext-savings-above-day" : "ext-error-savings-day", sum(most));
  const bands = tariffs("savings");
  if (minor === 0 || bands.length === 0) return "";
  const [min, max] = [Math.min(...bands.map((it) => it.min_minor)), Math.max(...bands.map((it) => it.max_minor ?? Infinity))];
  return minor < min ? say("ext-error-below-minimum", sum(min)) : minor > max ? say("ext-error-above-maximum", sum(max)) : "";
}

/** @param {Link} link */
const capText = ({ left_today_minor: left, day_max_minor: most, currency }) =>
  say(left === most ? "ext-savings-day" : left > 0 ? "ext-savings-left" : "ext-error-savings-day", { left: money(left, currency), most: money(most, currency) });

/** @param {{ link: Link, go: ScreenProps["go"] }} props */
const SweepRow = ({ link: { sweep_keep_minor: keep, currency }, go }) => (sells() || keep !== null) && html`<button type="button" class="leads" onClick=${() => go("SavingsSweep")}>
  <span>${say("ext-sweep")}</span><span class="soft">${keep === null ? say("off") : say("ext-sweep-keeps", { sum: money(keep, currency) })}</span><${Icon} name="next" /></button>`;

/** @param {FormProps & { type: Type }} wallet */
function TransferForm(wallet) {
  const { type, account, balance, go } = wallet;
  const { currency } = balance;
  const [values, field] = useValues(wallet);
  const [problem, setProblem] = useState("");
  const [key] = useState(newKey);
  const { obstacle, isCurrent } = useLink(wallet);
  const [isDeposit, minor, all] = [type === "deposit", typedMinor(values.amount, currency), spendable(balance)];
  // The stored cap may be yesterday's.
  const leftToday = isCurrent && link ? link.left_today_minor : Infinity;
  const hint = obstacle || whyImpossible({ type, minor, currency }, isDeposit ? leftToday : all);
  const earlier = [...unansweredTransfers().filter((it) => it.type === type).map((it) => it.minor),
    ...payments.filter((it) => it.savings && it.type === type && isOpen(it)).map((it) => it.amount_minor)];
  const setAmount = (/** @type {string} */ text) => {
    setProblem("");
    field("amount").set(text);
  };
  const send = () => {
    if (readSum(values.amount ?? "", currency) === 0) throw new Error(say("ext-error-amount"));
    go("SavingsSend", { transfer: { key, account: account.account, type, minor, currency } });
  };
  const text = minor > 0 ? say(`ext-savings-do-${type}`, { sum: money(minor, currency) }) : say("ext-continue");
  // The Enter key presses the form's button, which asks for the lock first.
  return html`<${FormScreen} submit=${() => {}}><${Bar} title=${say(`ext-savings-${type}`)}><${Have} account=${account} balance=${balance} /></${Bar}>
    <div class="body grows ext"><${Slip} name=${accountName()}><${Amount} currency=${currency} ...${field("amount")} set=${setAmount} />
        ${isDeposit && link && !obstacle && html`<p class="soft small">${capText(link)}</p>`}
        ${!isDeposit && !obstacle && all > 0 && html`<button type="button" class="text" onClick=${() => setAmount(asTyped(all, currency))}>
          ${say("ext-savings-all", { sum: money(all, currency) })}</button>`}</${Slip}>
      <${Problem} text=${hint || problem || (earlier.length > 0 && say("ext-savings-repeat", { sum: money(earlier[0], currency) }))} />
      ${!isDeposit && link && html`<${SweepRow} link=${link} go=${go} />`}</div>
    <${Dock}><button type="button" class="or" onClick=${back}>${say("back")}</button>
      ${hint ? html`<${Gap} />` : html`<${Sign} minor=${minor} text=${text} pay=${send} failed=${setProblem} />`}</${Dock}></${FormScreen}>`;
}

/** @param {FormProps} wallet */
export const FromSavings = (wallet) => html`<${TransferForm} ...${wallet} type="deposit" />`;

/** @param {FormProps} wallet */
export const ToSavings = (wallet) => html`<${TransferForm} ...${wallet} type="withdrawal" />`;

/** @param {ScreenProps & { transfer: Transfer }} props Sends a transfer, for the first time or again. */
export function SavingsSend({ transfer, go }) {
  const { type, minor, currency } = transfer;
  const [{ isBusy, wrong }, setState] = useState({ isBusy: true });
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let isShown = true;
    setState({ isBusy: true });
    sendTransfer(transfer).then(({ payment, refusal }) => {
      if (payment) return isShown ? go("ExternalReceipt", { id: payment.id, isFresh: true }) : setUnread(payment.id, true);
      if (isShown || !refusal) return setState({ wrong: refusal && explain(refusal) });
      const why = say("ext-failed-because", { status: say("ext-savings-failed"), why: explain(refusal) });
      setRefusal(transfer.key, { what: say(`ext-savings-${type}`), sum: money(minor, currency), why });
    }, () => setState({}));
    return () => { isShown = false; };
  }, [attempt]);
  const edit = () => replace(SCREENS[type], { values: { amount: asTyped(minor, currency) } });
  const buttons = wrong ? html`<button class="or" onClick=${edit}>${say("back")}</button><${Back} kind="do" go=${go} text=${say("done")} />`
    : html`<${Back} go=${go} text=${say("later")} /><button class="do" onClick=${() => setAttempt(attempt + 1)}>${say("ask-again")}</button>`;
  return html`<section class="screen ext" aria-busy=${Boolean(isBusy)}><${Bar} title=${say(`ext-savings-${type}`)} />
    <${Slip} name=${accountName()}><div class="lines" role="status">
      <${Yet}>${wrong ? `✕ ${say("ext-savings-failed")}` : `◔ ${say(isBusy ? "ext-savings-sending" : "no-answer")}`}</${Yet}>
      <${Sum} minor=${minor} currency=${currency} kind=${wrong ? "gone" : ""} /><p>${wrong || (!isBusy && say("ext-savings-unanswered"))}</p></div></${Slip}>
    ${!isBusy && html`<${Dock}>${buttons}</${Dock}>`}</section>`;
}

/** @param {ScreenProps} wallet */
export function SavingsSweep(wallet) {
  const { account, balance: { currency } } = wallet;
  const { obstacle } = useLink(wallet);
  const keep = link?.sweep_keep_minor ?? null;
  const [typed, setTyped] = useState(undefined);
  const text = typed ?? (keep === null ? "" : asTyped(keep, currency));
  const { isBusy, problem, run } = useRequest(explain);
  const save = async () => setSweep(account.account, readSum(text.trim() || "0", currency));
  return html`<${FormScreen} submit=${() => obstacle || run(save(), back)}><${Bar} title=${say("ext-sweep-title")} />
    <div class="body grows ext"><p class="lead">${keep === null ? say("ext-sweep-why") : say("ext-sweep-on", { sum: money(keep, currency) })}</p>
      <${Amount} currency=${currency} label=${say("ext-sweep-keep", { currency: sign(currency) })} name="keep" placeholder="0" value=${text} set=${setTyped} />
      <p class="soft small">${say("ext-sweep-offline")}</p><${Problem} text=${obstacle || problem} />
      ${keep !== null && !obstacle && html`<div class="links">
        <button type="button" class="text" disabled=${isBusy} onClick=${() => run(setSweep(account.account, null), back)}>${say("ext-sweep-stop")}</button></div>`}</div>
    <${Dock}><button type="button" class="or" onClick=${back}>${say("back")}</button>
      ${obstacle ? html`<${Gap} />` : html`<button class="do" disabled=${isBusy}>${say(keep === null ? "ext-sweep-start" : "save")}</button>`}</${Dock}></${FormScreen}>`;
}

// Paying an alias, a mobile number, an account number or a saved contact: the look-up, and the confirmation of the verified name.

import { html, useEffect, useLayoutEffect, useState } from "/page/vendor/preact.js";
import { Problem, orderIn } from "/page/codes.js";
import { familyFeature } from "/page/family.js";
import { findPayee, useRequest } from "/page/features/aliases/api.js";
import { Field, FormScreen } from "/page/features/aliases/fields.js";
import { back, replace, useKept } from "/page/navigation.js";
import { newKey } from "/page/once.js";
import { atCounter, unanswered } from "/page/online.js";
import { Back, Bar, Dock, Gap } from "/page/parts.js";
import { Have, Missed, Sign } from "/page/pay.js";
import { bankNow } from "/page/payment.js";
import { spendable } from "/page/purse.js";
import { externalFeature, foreignCodeIn, isUpiId, memberRails, offer } from "/page/rails.js";
import { Slip } from "/page/slip.js";
import { where } from "/page/where.js";
import { money, readSum, say, sign } from "/page/words.js";

/** @import { Payee, ScreenProps } from "./api.js" */
/** @typedef {{ account: string, name: string }} Contact */
/** @typedef {{ sum?: string, memo?: string }} Typed Was entered on the keypad before. */

const ALIAS_LINK = /pay=(@|%40)/i;
/** A phone's payment code. It has its own screen, which also works offline. */
const PAYMENT_CODE = /(pay=|hundi:)[\w:-]{40}/i;

const paysCodes = () => offer?.rails.some(({ tariffs }) => tariffs.some((it) => it.service === "upi"));

/** @param {string} text */
const fold = (text) => text.trim().toLowerCase().normalize();

/**
 * @param {ScreenProps & { who?: string, name?: string, typed?: Typed, isAway: boolean }} props `who` was scanned, pasted or partly
 *   typed on the previous screen. With a `name`, it is somebody who was paid before.
 */
export function PayTo({ who: initial = "", name, typed, account, isAway, go }) {
  const [who, setWho] = useKept("who", initial);
  const { isBusy, problem, run } = useRequest();
  const isAutomatic = Boolean(name) || ALIAS_LINK.test(initial);
  const payMember = (/** @type {object} */ values) => go("PayMember", { values: { amount: typed?.sum, memo: typed?.memo, ...values } });
  /** @type {(text: string) => Promise<() => void>} Returns what opens the next screen. */
  const lookUp = (text) => findPayee(text).then((payee) => () => (isAutomatic ? replace : go)("ConfirmPayee", { payee, who: name ?? text, typed }), async (error) => {
    if (isAutomatic || !externalFeature) throw error;
    const values = await externalFeature.findElsewhere(text, error, account);
    return () => payMember(values);
  });
  const find = (/** @type {string} */ text) => {
    if (isUpiId(text)) go("ForeignCode", { code: `upi://pay?pa=${text.trim()}`, values: typed?.sum && { amount: typed.sum } });
    else if (PAYMENT_CODE.test(text) || orderIn(text) || foreignCodeIn(text)) go("Scan", { scanned: text, typed });
    else run(lookUp(text), (open) => open());
  };
  useLayoutEffect(() => { if (!isAutomatic) document.querySelector("input")?.focus(); }, []);
  useEffect(() => { if (isAutomatic) find(initial); }, []);
  const backButton = html`<button type="button" class="or" onClick=${back}>${say("back")}</button>`;
  if (name) {
    return html`<section class="screen" aria-busy=${!problem}><${Bar} title=${say("pay-it")} />
      <div class="middle"><p class="name">${name}</p><${Problem} text=${problem} /></div>
      <${Dock}>${backButton}${problem ? html`<button class="do" onClick=${() => replace("Scan", { typed })}>${say("scan")}</button>` : html`<${Gap} />`}</${Dock}></section>`;
  }
  return html`<${FormScreen} submit=${() => find(who)}><${Bar} title=${say("pay")} />
    <div class="body grows"><${Field} name="who" label=${say(paysCodes() ? "alias-who-upi" : "alias-who")} value=${who} set=${setWho} />
      ${problem ? html`<${Problem} text=${problem} />` : html`<p class="soft small">${say(isAway ? "alias-offline" : "alias-find-why")}</p>`}</div>
    ${externalFeature && memberRails("member").length > 0 && html`<div class="links">
      <button type="button" class="text" onClick=${() => payMember({ number: who })}>${say("ext-member-other")}</button></div>`}
    <${Dock}>${backButton}<button class="do" disabled=${isBusy}>${say("alias-find")}</button></${Dock}></${FormScreen}>`;
}

/**
 * Returns the typed amount, and any reason why it cannot be paid.
 * @param {string} text
 * @param {Payee} payee
 * @param {ScreenProps} wallet
 * @returns {{ minor?: number, obstacle?: string }}
 */
function checkAmount(text, { account: to, currency }, { account, balance }) {
  if (!account) return { obstacle: text && say("alias-offline") };
  if (to === account.account) return { obstacle: say("alias-error-same-account") };
  if (currency !== balance.currency) return { obstacle: say("alias-currency", { currency }) };
  if (!text.trim()) return {};
  try {
    const [minor, available] = [readSum(text, currency), spendable(balance)];
    if (minor > available) return { minor, obstacle: say("above-account", { sum: money(available, currency) }) };
    return minor > 0 ? { minor } : { obstacle: say("type-sum") };
  } catch (error) {
    return { obstacle: /** @type {Error} */ (error).message };
  }
}

/**
 * Saves a contact under its verified name, which is numbered if another contact has it.
 * @param {Payee} payee
 */
async function saveContact({ account, name }) {
  const taken = (await atCounter("/v1/contacts")).contacts.map((/** @type {Contact} */ it) => fold(it.name));
  let free = name;
  for (let number = 2; taken.includes(fold(free)); number++) free = `${name} (${number})`;
  await atCounter("/v1/contacts", { who: account, name: free });
}

/** @param {ScreenProps & { payee: Payee, who: string, typed?: Typed }} props */
export function ConfirmPayee({ payee, who, typed, ...wallet }) {
  const { own, account, balance, go } = wallet;
  const { name, currency } = payee;
  const [amount, setAmount] = useState(typed?.sum ?? "");
  const [memo, setMemo] = useState(typed?.memo ?? "");
  const [problem, setProblem] = useState("");
  const [isSaved, setSaved] = useState(false);
  const saving = useRequest();
  const [key] = useState(newKey);
  // Compare names, because one payee can be reached by several aliases and numbers.
  const [pending, setPending] = useState(() => unanswered().find((/** @type {{ name: string }} */ it) => it.name === name));
  if (pending) {
    return html`<${Missed} text=${say("missed", { sum: money(pending.amount_minor, pending.currency), name })} why=${say("no-answer-why")}
      button=${say("ask-again")} go=${go} open=${() => go("Online", { payment: pending })} another=${() => setPending(undefined)} />`;
  }
  const { minor, obstacle } = checkAmount(amount, payee, wallet);
  const draft = async () => {
    const details = { amount_minor: minor, memo: memo.trim() };
    // Pay the result of the look-up: a typed number or name could belong to somebody else by now.
    const order = { ...details, from: account.account, to: payee.account, place: payee.asks_place ? await where() : undefined };
    const row = { name, to: payee.account, currency, time: Math.floor(bankNow(own)), returned_minor: 0, direction: "out", kind: "payment", state: "signed" };
    return { ...details, ...row, key, order };
  };
  const pay = async () => go("Online", { payment: await draft() });
  const payFrom = familyFeature && account &&
    html`<${familyFeature.PayFrom} minor=${minor ?? 0} currency=${currency} isOnly=${Boolean(obstacle)} draft=${draft} go=${go} />`;
  const isNumber = !payee.alias_scope && !/\p{L}/u.test(who);
  const canSave = !payee.is_contact && payee.alias_scope !== "once";
  return html`<section class="screen"><${Bar} title=${say("pay-it")}><${Have} account=${account} balance=${balance} /></${Bar}>
    <${Slip} name=${name} checked=${say(payee.is_shop ? "alias-shop" : "name-checked")}
      about=${isNumber ? who : payee.account.match(/@.*/)?.[0]}>
      <${Field} class="large" inputmode="decimal" label=${say("how-much", { currency: sign(currency) })} value=${amount} set=${setAmount} />
      <${Problem} text=${obstacle || problem || saving.problem} />
      <${Field} label=${say("what-for")} maxlength="140" value=${memo} set=${setMemo} />
      <p class="soft small">${isNumber && say("alias-suggest")} ${payee.asks_place && say("place-why")}</p>${payFrom}</${Slip}>
    <div class="links">${canSave && html`<button class="text" disabled=${saving.isBusy || isSaved}
      onClick=${() => saving.run(saveContact(payee), () => setSaved(true))}>${say(isSaved ? "alias-saved" : "keep")}</button>`}</div>
    <${Dock}><${Back} go=${go} text=${say("not-now")} />
      ${minor && !obstacle ? html`<${Sign} minor=${minor} text=${say("pay-sum", { sum: money(minor, currency) })} pay=${pay} failed=${setProblem} />`
        : html`<${Gap} />`}</${Dock}></section>`;
}

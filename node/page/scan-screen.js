// The wallet's one scanner. The code decides what happens next, whichever button opened it.

import { html } from "/page/vendor/preact.js";
import { AlertsAge } from "/page/alerts.js";
import { isVoucher } from "/page/claims.js";
import { Scanner, isPayment, orderIn } from "/page/codes.js";
import { useCollect } from "/page/collect.js";
import { ask } from "/page/device.js";
import { isInvitation } from "/page/groups.js";
import { go, replace } from "/page/navigation.js";
import { Back, Bar } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { foreignCodeIn, isUpiId } from "/page/rails.js";
import { isReceipt } from "/page/receipts.js";
import { isShort, takeScanned } from "/page/taken.js";
import { isBox } from "/page/village.js";
import { say, typing } from "/page/words.js";

/** @param {string} text */
const isLogin = (text) => /^\s*HUNDI-LOGIN:/.test(text);

/** @param {string} text Whether it holds an alias, or is a phone or account number. A long code beside a mention takes precedence. */
const isAliasOrNumber = (text) => /(^|\W)[@＠]|pay=%40|^(tel:)?([^\p{L}\p{Nd}]*\p{Nd}){8}\P{L}*$/u.test(text) && !/[\w-]{40}|hundi\*|join=/i.test(text);

/**
 * `scanned` has come as a link, by NFC or from the playground. With `collects` its owner expects money, and is never asked to pay: a
 * customer could show a request instead of a payment.
 * @param {any} props
 */
export function Scan(props) {
  const { own, balance, freshness, scanned, typed, collects, isPayer } = props;
  const { read: collect, progress } = useCollect(props, replace);
  // Back returns to the scanner from what it has found, but not to a link, which would be read again.
  const next = scanned ? replace : go;
  /** @type {(text: string, isSeen: boolean) => Promise<boolean>} */
  const read = async (text, isSeen) => {
    if (isVoucher(text)) return takeScanned(text, { own, balance, go });
    if (isPayment(text) || isReceipt(text)) return collect(text);
    if (own && isShort(text) && (collects || !isAliasOrNumber(text))) {
      replace("ShortCode", { typed: text.trim() });
      return true;
    }
    if (collects) throw new Error(say("not-payment"));
    // Whoever has sent a link, a text or a picture is not let in by it.
    if (isLogin(text) && !(isSeen && own)) throw new Error(say("laptop-link"));
    if (text.startsWith("WIFI:")) throw new Error(say("box-wifi-code"));
    const invitation = text.match(/#join=([a-z2-7-]{26,32})\b/i)?.[1];
    // A UPI ID that is still being typed looks complete.
    if (isUpiId(text) && own) next("PayTo", { who: text, typed });
    else if (foreignCodeIn(text)) next("ForeignCode", { code: foreignCodeIn(text), values: typed?.sum && { amount: typed.sum } });
    else if (own && orderIn(text)) replace("Order", { text });
    else if (own && isAliasOrNumber(text)) next("PayTo", { who: text, typed });
    else if (own?.frozen && invitation && !platform.isLoopback) replace("Again", { invitation });
    else if (isLogin(text)) replace("Laptop", { code: text.trim() });
    else if (own && isInvitation(text)) replace("Groups", { invitation: text, start: { page: "Enter" } });
    else if (own && isBox(text)) replace("Village", { scanned: text });
    else next("Confirm", { uri: text, typed, asked: await ask("/v1/requests/read", { uri: text }) });
    return true;
  };
  /** @type {(screen: string, word: string) => unknown} */
  const link = (screen, word) => own && !collects && !isPayer && html`<button class="text" onClick=${() => go(screen, { typed })}>${say(word)}</button>`;
  const bySound = own && collects && html`<button class="text" onClick=${() => go("HearVoucher")}>${say("by-sound")}</button>`;
  const purpose = collects ? "scan-payer" : isPayer && "scan-answer";
  return html`<section class="screen"><${Bar} title=${say(purpose || (props.cover?.agent ? "cash-in" : "pay"))}><span class="soft small" role="status">${progress}</span>
      ${typed?.sum && html`<b>${typing(typed.sum, balance.currency)}</b>`}</${Bar}>
    ${collects && html`<${AlertsAge} freshness=${freshness} />`}
    <${Scanner} read=${read} begin=${say(purpose || "scan")} scanned=${scanned} links=${[link("PayTo", "number"), link("People", "payees"), bySound]} start><${Back} go=${go} /></${Scanner}></section>`;
}

// The confirmation of a quote, and its execution.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { explain, heldMinor, isOpen, localTitle, payments, railTitle, request, setRefusal, setUnread, submit, unanswered } from "/page/features/external/api.js";
import { whyUnreachable } from "/page/features/external/forms.js";
import { PayOffline, Rows, memberRows, priceRows } from "/page/features/external/receipt.js";
import { newKey } from "/page/once.js";
import { Back, Bar, Dock, Gap, Sum, Yet } from "/page/parts.js";
import { Have, Sign } from "/page/pay.js";
import { spendable } from "/page/purse.js";
import { memberRail } from "/page/rails.js";
import { Sealed, Slip } from "/page/slip.js";
import { where } from "/page/where.js";
import { money, say } from "/page/words.js";

/** @import { Quote, Sale, ScreenProps, Submission } from "./api.js" */
/** @typedef {{ screen: string } | false} Form The screen to return to for changes, with its props. */

/** @param {Quote} quote */
const titleOf = ({ type, rail }) => say(memberRail(rail) ? "pay-it" : `ext-do-${type}`);

/** @param {ScreenProps & { query: { pay_again?: boolean }, quote: Quote, memo?: string, sale?: Sale, form?: Form, isRequoted?: boolean }} wallet */
export function ExternalConfirm(wallet) {
  const { query, quote, memo, sale, form, isRequoted, account, balance, go } = wallet;
  const { type, currency, fallback } = quote;
  const [allowsFallback, setAllowsFallback] = useState(false);
  const [problem, setProblem] = useState("");
  const [isDeposit, held, total] = [type === "deposit", heldMinor(quote, allowsFallback), money(quote.total_minor, currency)];
  const available = account && spendable(balance);
  const obstacle = whyUnreachable(wallet) || (!isDeposit && held > available && say("above-account", { sum: money(available, currency) }));
  const asksPlace = !isDeposit && account?.asks_place;
  const [key] = useState(newKey);
  const pay = async () => {
    const order = { quote: quote.id, allow_fallback: allowsFallback, memo, place: asksPlace ? await where() : undefined };
    go("ExternalSend", { submission: { key, query, quote, order, sale }, form });
  };
  const unfinished = [...payments.filter(isOpen), ...unanswered().map((it) => it.quote)];
  const isRepeat = !isDeposit && unfinished.some((it) => it.type === type && it.to_detail === quote.to_detail);
  /** @type {{ owed_minor: number }[]} */
  const debts = (isDeposit && account?.debts) || [];
  const owed = debts.reduce((sum, it) => sum + it.owed_minor, 0);
  const routes = fallback.map((it) => say("ext-fallback-route", { rail: railTitle(it.rail), fee: money(it.fee_minor, currency), total: money(it.total_minor, currency) }));
  const action = isDeposit ? html`<button class="do" onClick=${pay}>${say("ext-to-checkout")}</button>`
    : html`<${Sign} minor=${held} text=${say("pay-sum", { sum: total })} pay=${pay} failed=${setProblem} />`;
  return html`<section class="screen ext"><${Bar} title=${titleOf(quote)}><${Have} account=${account} balance=${balance} /></${Bar}>
    <${Slip} name=${localTitle(quote.to_name)} about=${quote.to_detail} checked=${type === "withdrawal" && say("name-checked")}>
      <${Problem} text=${problem || obstacle || (isRequoted && say("ext-requoted"))} /><${Problem} text=${query.pay_again ? say("ext-paying-again") : isRepeat && say("ext-repeat")} />
      ${owed > 0 && html`<p class="note">${say("ext-repays-debt", { sum: money(owed, account.currency) })}</p>`}
      <${Sum} minor=${quote.receive_minor} currency=${quote.receive_currency} /><${Rows} rows=${memberRail(quote.rail) ? memberRows(quote, memo) : priceRows(quote)} />
      ${fallback.length > 0 && html`<label class="tick small"><input type="checkbox" checked=${allowsFallback} onChange=${() => setAllowsFallback(!allowsFallback)} />
        ${say("ext-fallback", { rail: railTitle(quote.rail), routes: routes.join("; ") })}</label>`}
      <p class="soft small">${held > quote.total_minor && say("ext-fallback-held", { sum: money(held, currency) })} ${isDeposit && say("ext-checkout-why")}
        ${" "}${type === "qr" && quote.rail !== "books" && say("ext-name-from-code")} ${asksPlace && say("place-why")}</p></${Slip}>
    <${Dock}>${form ? html`<button class="or" onClick=${() => go(form.screen, form)}>${say("back")}</button>` : html`<${Back} go=${go} text=${say("not-now")} />`}
      ${obstacle ? html`<${Gap} />` : action}</${Dock}></section>`;
}

/**
 * Sends a submission, for the first time or again. The bank's clock alone decides whether its quote has expired.
 * @param {ScreenProps & { submission: Submission, form?: Form }} props
 */
export function ExternalSend({ submission, form, balance, go }) {
  const { query, quote, order: { memo }, sale } = submission;
  const { type, currency, total_minor: minor, to_name: name } = quote;
  const [{ isBusy, wrong, isUnreachable }, setState] = useState({ isBusy: true });
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let isShown = true;
    const send = async () => {
      setState({ isBusy: true });
      const { payment, refusal } = await submit(submission);
      if (payment) return isShown ? go("ExternalReceipt", { id: payment.id, isFresh: true, sale }) : setUnread(payment.id, true);
      if (refusal && !isShown) {
        const why = say("ext-failed-because", { status: say("ext-failed"), why: explain(refusal) });
        return setRefusal(submission.key, { what: `${titleOf(quote)}, ${localTitle(name)}`, sum: money(minor, currency), why });
      }
      if (refusal?.code !== "quote-expired") return setState({ wrong: refusal && explain(refusal), isUnreachable: refusal?.status === 0 || refusal?.code === "rail-unavailable" });
      await request("/v1/quotes", query).then(
        (quote) => isShown && go("ExternalConfirm", { query, quote, memo, sale, form, isRequoted: true }),
        (error) => setState({ wrong: explain(error) }));
    };
    send().catch(() => setState({}));
    return () => { isShown = false; };
  }, [attempt]);
  if (isBusy && type === "deposit") return html`<section class="screen" aria-busy="true"><div class="middle" role="status">${say("feature-loading")}</div></section>`;
  if (isBusy) return html`<${Sealed} payment=${{ name, amount_minor: minor, currency }} mine=${balance.name} />`;
  return html`<section class="screen ext"><${Bar} title=${titleOf(quote)} />
    <${Slip} name=${name} about=${quote.to_detail}><div class="lines" role="status"><${Yet}>${wrong ? `✕ ${say("nothing")}` : `◔ ${say("no-answer")}`}</${Yet}>
      <${Sum} minor=${minor} currency=${currency} kind=${wrong ? "gone" : ""} /><p>${wrong || say(type === "deposit" ? "not-reached" : "no-answer-why")}</p></div></${Slip}>
    ${sale && isUnreachable && html`<div class="links"><${PayOffline} sale=${sale} /></div>`}
    <${Dock}>${wrong ? html`${form && html`<button class="or" onClick=${() => go(form.screen, form)}>${say("back")}</button>`}<${Back} kind="do" go=${go} text=${say("done")} />`
      : html`<${Back} go=${go} text=${say("later")} /><button class="do" onClick=${() => setAttempt(attempt + 1)}>${say("ask-again")}</button>`}</${Dock}></section>`;
}

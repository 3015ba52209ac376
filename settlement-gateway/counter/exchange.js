// Currency exchange between the customer's own accounts: a quote first, then its execution.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { useDeed } from "/counter/deed.js";
import { Facts, rateText, usePolling } from "/counter/external.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Choice, Deal, Do, given, nameOf, Problem, Screen, SumField, sumOf } from "/counter/parts.js";
import { clock, money, say, told } from "/counter/words.js";

/**
 * @import { Terms } from "/counter/external.js"
 * @typedef {{ account: string, name: string, currency: string, balance_minor: number }} Account
 * @typedef {Terms & { id: string, expires_at: number, markup_basis_points: number }} Quote
 * @typedef {ReturnType<typeof useDeed>} Submission
 * @typedef {{ get: (request: object, isRenewal?: boolean) => void, clear: () => void, isBusy?: boolean, problem?: string }} Quoting
 */

/** A longer life is shown as a time of day instead of a countdown. */
const COUNTDOWN_MAX_SECONDS = 300;

/**
 * Returns the accounts between which the bank exchanges.
 * @param {Account[]} accounts
 * @param {{ exchange_currencies: string[] } | undefined} rails
 */
export function exchangeable(accounts, rails) {
  const offered = accounts.filter((it) => rails?.exchange_currencies.includes(it.currency));
  return new Set(offered.map((it) => it.currency)).size > 1 ? offered : [];
}

/** @type {(quote: Quote) => object} */
const deal = (quote) => ({ how: say("exchange-into"), name: quote.to_name, minor: quote.receive_minor, currency: quote.receive_currency });

/** Fetches quotes into the draft. @type {(submission: Submission) => Quoting} */
function useQuoting({ change }) {
  const [state, setState] = useState({});
  /** @type {Quoting["get"]} */
  const get = async (request, isRenewal = false) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      const quote = await ask("/v1/quotes", request);
      // If this device's clock is wrong, no countdown is shown and only the bank judges the expiry.
      const life = quote.expires_at - Date.now() / 1000;
      change({ request, quote, isRenewal, hasCountdown: life > 0 && life <= COUNTDOWN_MAX_SECONDS });
      setState({});
    } catch (caught) {
      const error = /** @type {{ code: string, message: string }} */ (caught);
      change({ quote: undefined });
      setState({ problem: error.code === "amount" ? say("exchange-too-little") : told(error) });
    }
  };
  return { ...state, get, clear: () => state.problem && setState({}) };
}

/** @param {{ submission: Submission, quoting: Quoting, accounts: Account[] }} props */
function Form({ submission: { form, change }, quoting, accounts }) {
  const [wrong, setWrong] = useState();
  const from = accounts.find((it) => it.account === form.from) ?? accounts[0];
  const others = accounts.filter((it) => it.currency !== from.currency);
  const to = others.find((it) => it.account === form.to) ?? others[0];
  const edit = (/** @type {string} */ name) => (/** @type {string} */ value) => {
    setWrong(undefined);
    quoting.clear();
    change({ [name]: value });
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const { minor, wrong: mistake } = sumOf(form.sum, from.currency);
    setWrong(mistake);
    if (mistake) document.getElementById("sum")?.focus();
    else quoting.get({ type: "exchange", account: from.account, to: to.account, amount_minor: minor });
  };
  const options = (/** @type {Account[]} */ some) => some.map((it) => [it.account, `${money(it.balance_minor, it.currency)} · ${nameOf(it.account, accounts)}`]);
  return html`<form onSubmit=${submit} novalidate>
    <${Choice} id="from" label=${say("move-from")} value=${from.account} change=${edit("from")} options=${options(accounts)} />
    <${Choice} id="to" label=${say("move-to")} value=${to.account} change=${edit("to")} options=${options(others)} />
    <${SumField} value=${form.sum} currency=${from.currency} wrong=${wrong} change=${edit("sum")} /><${Problem} text=${quoting.problem} />
    <div class="actions"><${Do} isBusy=${quoting.isBusy}>${say("exchange-quote")}</${Do}></div></form>`;
}

/** @param {{ submission: Submission, quoting: Quoting }} props */
function Confirmation({ submission, quoting }) {
  /** @type {{ quote: Quote, request: object, isRenewal: boolean, hasCountdown: boolean }} */
  const { quote, request, isRenewal, hasCountdown } = submission.form;
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    setNow(Date.now());
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [quote.id]);
  const renew = () => quoting.get(request, true);
  const isRefusedAsExpired = submission.code === "quote-expired";
  useEffect(() => { if (isRefusedAsExpired) renew(); }, [isRefusedAsExpired]);
  const seconds = Math.ceil(quote.expires_at - now / 1000);
  const isExpired = hasCountdown && seconds <= 0 && !submission.isBusy;
  const isBusy = submission.isBusy || quoting.isBusy || isRefusedAsExpired;
  const execute = () => isBusy || submission.send("/v1/external-payments", { quote: quote.id });
  const sum = money(quote.total_minor, quote.currency);
  const expiry = hasCountdown ? say("exchange-seconds", { count: Math.max(seconds, 0) }) : say("exchange-until", { time: clock(quote.expires_at) });
  return html`<${Screen} title=${say("exchange-check")}>${isRenewal && html`<p class="note" role="status">${say("exchange-renewed")}</p>`}
    <div class="compact"><${Deal} ...${deal(quote)} /></div>
    <${Facts} facts=${{
      "exchange-pay": sum,
      "exchange-rate": rateText(quote),
      "exchange-markup": say("exchange-markup-included", { percent: quote.markup_basis_points / 100 }),
      "exchange-valid": isExpired ? html`<span class="wrong" role="alert">${say("exchange-expired")}</span>` : expiry,
    }} /><${Problem} text=${!isRefusedAsExpired && submission.problem} />
    <div class="actions wide-first"><${Do} isBusy=${isBusy} onClick=${isExpired ? renew : execute}>${isExpired ? say("exchange-renew") : say("exchange-do", { sum })}</${Do}>
      <button disabled=${isBusy} onClick=${() => submission.change({ quote: undefined })}>${say("exchange-edit")}</button></div></${Screen}>`;
}

export function Exchange() {
  const submission = useDeed("exchange", { sum: "" });
  const quoting = useQuoting(submission);
  usePolling(submission);
  const [own, rails] = [useData("/v1/accounts"), useData("/v1/rails")];
  const { done, form: { quote } } = submission;
  if (done) {
    const [mark, outcome] = done.status === "succeeded" ? ["✓", "done"] : done.status === "failed" ? ["✕", "failed"] : ["◔", "pending"];
    return html`<${Done} deed=${submission} mark=${mark} title=${say(`exchange-${outcome}`)} ...${deal(done)}
      text=${say(`exchange-${outcome}-why`, { sum: money(done.total_minor, done.currency), rate: rateText(done) })} />`;
  }
  if (submission.isUnclear) return html`<${Unclear} deed=${submission} text=${say("exchange-unclear")} ...${deal(quote)} />`;
  if (quote) return html`<${Confirmation} submission=${submission} quoting=${quoting} />`;
  const accounts = exchangeable(own.data?.accounts ?? [], rails.data);
  return html`<${Screen} title=${say("exchange")}>${given({ data: own.data && rails.data, problem: own.problem ?? rails.problem }, () => (accounts.length > 0
    ? html`<${Form} submission=${submission} quoting=${quoting} accounts=${accounts} />` : html`<p>${say("exchange-none")}</p>`))}</${Screen}>`;
}

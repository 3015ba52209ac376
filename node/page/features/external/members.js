// Online payments to customers of member banks and of this bank's other shards. The bank executes them as withdrawals.

import { html } from "/page/vendor/preact.js";
import { Field } from "/page/features/aliases/fields.js";
import { explain, isOpen, payments, request, saleOf, unanswered } from "/page/features/external/api.js";
import { Amount, Choice, QuoteForm, required, useLoaded, useValues, whyUnreachable } from "/page/features/external/forms.js";
import { newKey } from "/page/once.js";
import { Missed } from "/page/pay.js";
import { memberRails } from "/page/rails.js";
import { Slip } from "/page/slip.js";
import { where } from "/page/where.js";
import { money, readSum, say } from "/page/words.js";

/** @import { Quote, Refusal, Sale, ScreenProps } from "./api.js" */
/** @import { FormProps, Values } from "./forms.js" */

/** A phone number or an account number. Names and aliases are not looked up at other banks. */
const NUMBER = /^\s*((tel:)?([^\p{L}\p{Nd}]*\p{Nd}){6}\P{L}*|[\da-f -]{8,})$/iu;
/** Errors about the sale itself, which must not be paid offline either. */
const SALE_ERRORS = ["paid-before", "request-over", "other-amount", "other-currency", "no-bank-account"];

/**
 * Looks for a number at the bank's other shards. Returns the values for `PayMember`, or rethrows if no other bank could have it.
 * @param {string} number
 * @param {Refusal} unknown The error of the look-up at this bank.
 * @param {{ account: string } | null} account
 * @returns {Promise<Values>}
 */
export async function findElsewhere(number, unknown, account) {
  if (unknown.code !== "no-payee" || !NUMBER.test(number)) throw unknown;
  if (memberRails("shard").length > 0) {
    // Only a quote returns the name. This one is never executed.
    const query = { type: "withdrawal", account: account?.account, account_number: number, amount_minor: 1 };
    const quote = await request("/v1/quotes", query).catch((error) => (error.code === "no-bank-account" ? undefined : Promise.reject(new Error(explain(error)))));
    if (quote) return { number, name: quote.to_name };
  }
  if (memberRails("member").length === 0) throw unknown;
  return { number, unknown: number };
}

/** @param {FormProps} wallet Its values have a `name` if the number was found at a shard. */
export function PayMember(wallet) {
  const { account, balance: { currency } } = wallet;
  const [values, field] = useValues(wallet);
  const { data, error, retry } = useLoaded(account, async () => (values.name ? {} : request(`/v1/payout-banks?account=${encodeURIComponent(account.account)}`)));
  /** @type {Values[]} */
  const banks = (data?.banks ?? []).filter((/** @type {Values} */ it) => memberRails("member").some(({ name }) => name === it.code));
  const bank = values.bank ?? (banks.length === 1 ? banks[0].code : "");
  const query = () => ({
    bank: values.name ? undefined : required(bank, "ext-error-no-bank"),
    account_number: required(values.number, "ext-member-need-number"),
    amount_minor: readSum(values.amount ?? "", currency),
  });
  const details = html`<${Amount} currency=${currency} ...${field("amount")} /><${Field} label=${say("what-for")} maxlength="140" ...${field("memo")} />`;
  const obstacle = whyUnreachable(wallet) || (error ? explain(error) : "");
  return html`<${QuoteForm} wallet=${wallet} type="withdrawal" title=${say("pay")} values=${values} query=${query} obstacle=${obstacle} retry=${error && retry} isReady=${Boolean(data)}>
    ${values.name ? html`<${Slip} name=${values.name} about=${values.number} checked=${say("name-checked")}>${details}</${Slip}>` : data && html`
      ${values.unknown === values.number && html`<p class="soft small">${say("ext-member-choose")}</p>`}
      <${Choice} label=${say("ext-bank")} options=${banks.map((it) => [it.code, it.name])} ...${field("bank")} value=${bank} />
      <${Field} label=${say("ext-member-number")} ...${field("number")} />${details}`}</${QuoteForm}>`;
}

/**
 * Quotes a member's code, and returns the screen that pays it, or else why it cannot be paid online.
 * @param {Sale} sale
 * @param {{ minor: number, memo?: string, account: any }} order
 * @returns {Promise<[string, object] | string>}
 */
export async function quoteCode(sale, { minor, memo, account }) {
  const query = { type: "withdrawal", account: account.account, code: sale.uri, amount_minor: sale.asked.amount_minor ? undefined : minor };
  /** @type {Quote | string} */
  const quote = await request("/v1/quotes", query).catch((error) => {
    // The member does not say who paid. It may have been this customer, in the portal.
    if (error.code === "code-paid") throw new Error(say("ext-member-code-paid"));
    if (SALE_ERRORS.includes(error.code)) throw new Error(explain(error));
    return ["suspended", "cap_reached"].find((it) => it === error.params?.reason) ?? "down";
  });
  if (typeof quote === "string") return quote;
  // The payer has confirmed the code's name and amount. Anything else needs another look.
  if (quote.to_name !== sale.asked.name || quote.total_minor !== minor) return ["ExternalConfirm", { query, quote, memo, sale }];
  const order = { quote: quote.id, allow_fallback: false, memo, place: account.asks_place ? await where() : undefined };
  return ["ExternalSend", { submission: { key: newKey(), query, quote, order, sale } }];
}

/**
 * Returns a warning screen if an online payment to a code's payee has no outcome yet. Only another purchase may be paid meanwhile.
 * @param {Sale["asked"]} asked
 * @param {{ isPoster: boolean, another: () => void, go: ScreenProps["go"] }} screen
 */
export function unfinishedSale(asked, { isPoster, another, go }) {
  const all = [
    ...unanswered().map((submission) => ({ terms: submission.quote, sale: saleOf(submission.order), open: () => go("ExternalSend", { submission }) })),
    ...payments.filter(isOpen).map((it) => ({ terms: it, sale: saleOf(it), open: () => go("ExternalReceipt", { id: it.id }) })),
  ].filter(({ sale, terms }) => (sale ? sale.payee === asked.payee : terms.type === "withdrawal" && terms.to_name === asked.name));
  const same = !isPoster && all.find((it) => it.sale?.request === asked.request);
  const found = same || all[0];
  return found && html`<${Missed} text=${say("missed", { sum: money(found.terms.total_minor, found.terms.currency), name: found.terms.to_name })}
    why=${say("no-answer-why")} button=${say("ask-again")} open=${found.open} another=${!same && another} go=${go} />`;
}

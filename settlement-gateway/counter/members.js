// Paying a customer of a member bank, or of another shard of this bank. The bank executes it as a withdrawal.

import { html, useEffect } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { Facts, isOpen, stateText, useLatest, usePolling } from "/counter/external.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Choice, Deal, Do, Problem, Screen } from "/counter/parts.js";
import { money, say } from "/counter/words.js";

/**
 * @typedef {{ name: string, title: string, provider: string, tariffs: { currency: string }[] }} Rail
 * @typedef {ReturnType<typeof import("/counter/deed.js").useDeed>} Submission
 */

/** A phone number or an account number. Names and aliases are not looked up at other banks. */
const NUMBER = /^((tel:)?([^\p{L}\p{Nd}]*\p{Nd}){6}\P{L}*|[\da-f -]{8,})$/iu;
/** The link of a wallet without a network. It could not see the payment, because there are no receipt codes between banks. */
const OFFLINE_CODE = /#\S+\.R\.O\b/i;

/** @type {(rails: Rail[], provider: string, currency: string) => Rail[]} */
const railsOf = (rails, provider, currency) => rails.filter((it) => it.provider === provider && it.tariffs.some((tariff) => tariff.currency === currency));

/** @type {(word: string) => Error} An error that is shown at the payee's field. */
const payeeError = (word) => Object.assign(new Error(say(word)), { status: 404 });

/** @param {{ who: string, currency: string, value?: string, change: (bank: string) => void }} props */
export function BankChoice({ who, currency, value = "", change }) {
  const members = railsOf(useData("/v1/rails").data?.rails ?? [], "member", currency);
  const banks = members.filter((it) => members.find(({ title }) => title === it.title) === it).map((it) => [it.name, it.title]);
  return banks.length > 0 && NUMBER.test(who.trim())
    && html`<${Choice} id="bank" label=${say("member-bank")} value=${value} change=${change} options=${[["", say("member-own-bank")], ...banks]} />`;
}

/**
 * Finds a payee at the chosen bank, or else at this one and its shards. A payee elsewhere comes with a `quote`,
 * and is empty if neither the form nor the code has an amount.
 * @param {{ who: string, bank?: string, minor?: number, own: { account: string, currency: string } }} form
 */
export async function findPayee({ who, bank, minor, own }) {
  const loadRails = async () => /** @type {Rail[]} */ ((await ask("/v1/rails")).rails);
  const quoted = async (/** @type {object} */ target) => {
    const query = { type: "withdrawal", account: own.account, amount_minor: minor, ...target };
    const [quote, rails] = await Promise.all([ask("/v1/quotes", query), loadRails()]);
    return { name: quote.to_name, amount_minor: quote.amount_minor, bank: rails.find((it) => it.name === quote.rail)?.title, query, quote };
  };
  if (bank && NUMBER.test(who)) return quoted({ bank, account_number: who });
  return ask("/v1/payees", { who }).catch(async (unknown) => {
    const isCode = unknown.code === "other-bank";
    if (!isCode && !(unknown.code === "no-payee" && NUMBER.test(who))) throw unknown;
    const rails = await loadRails().catch(() => []);
    const [hasShards, hasMembers] = ["shard", "member"].map((provider) => railsOf(rails, provider, own.currency).length > 0);
    if (!hasShards && !hasMembers) throw unknown;
    if (isCode && OFFLINE_CODE.test(who)) throw payeeError("member-offline");
    if (isCode) return quoted({ code: who }).catch((error) => (error.code === "amount" && !minor ? {} : Promise.reject(error)));
    const missing = hasMembers ? payeeError("member-choose") : unknown;
    if (!hasShards) throw missing;
    return quoted({ account_number: who }).catch((error) => Promise.reject(error.code === "no-bank-account" ? missing : error));
  });
}

/** @param {{ submission: Submission, deal: object }} props */
function Outcome({ submission, deal }) {
  const { status } = submission.done;
  const isWaiting = usePolling(submission);
  const [mark, text] = isWaiting ? ["◔", say("member-pending")] : status === "succeeded" ? ["✓", say("pay-done-why")] : ["✕", stateText(submission.done)];
  return html`<${Done} deed=${submission} mark=${mark} title=${say(`external-${status}`)} text=${text} ...${deal} how=${say("pay-done-to")} />`;
}

/** The confirmation of a quoted payee, and its outcome. @param {{ submission: Submission, deal: { memo: string }, goBack: () => void }} props */
export function MemberPayment({ submission, deal, goBack }) {
  const { form: { payee }, change } = submission;
  const { quote, query, name, isRenewed } = payee;
  const isExpired = submission.code === "quote-expired";
  const earlier = useLatest(!submission.done)?.find((it) => isOpen(it) && it.type === quote.type && it.to_detail === quote.to_detail);
  useEffect(() => {
    if (!isExpired) return;
    // The form explains a quote that fails, when it is submitted again.
    ask("/v1/quotes", query).then((fresh) => change({ payee: { ...payee, quote: fresh, name: fresh.to_name, isRenewed: true } }), () => change({ payee: undefined }));
  }, [isExpired]);
  if (submission.done) return html`<${Outcome} submission=${submission} deal=${deal} />`;
  if (submission.isUnclear) return html`<${Unclear} deed=${submission} text=${say("pay-unclear")} ...${deal} />`;
  const isBusy = submission.isBusy || isExpired;
  const pay = () => isBusy || submission.send("/v1/external-payments", { quote: quote.id, memo: deal.memo || undefined });
  return html`<${Screen} title=${say("pay-check")}>${isRenewed && html`<p class="note" role="status">${say("member-renewed")}</p>`}
    ${earlier && html`<p class="note doubt" role="status">${say("member-repeat", { sum: money(earlier.amount_minor, earlier.currency) })}</p>`}
    <div class="compact"><${Deal} ...${deal} /></div>
    <${Facts} facts=${{ "member-bank": payee.bank, "external-fee": quote.fee_minor > 0 && money(quote.fee_minor, quote.currency) }} />
    <p class="soft middle">${say("member-check-name")} ${query.code && say("member-needs-network")}</p><${Problem} text=${!isExpired && submission.problem} />
    <div class="actions"><${Do} isBusy=${isBusy} onClick=${pay}>${say("pay-do", { sum: money(quote.total_minor, quote.currency), name })}</${Do}>
      <button class="quiet" disabled=${isBusy} onClick=${goBack}>${say("change")}</button></div></${Screen}>`;
}

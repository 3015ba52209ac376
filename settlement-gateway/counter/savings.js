// Moving money from and to the linked savings account.

import { html, useState } from "/page/vendor/preact.js";
import { useData } from "/counter/data.js";
import { useDeed } from "/counter/deed.js";
import { isOpen, localTitle, MARKS, stateText, Transfers, useLatest, usePolling } from "/counter/external.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Choice, Do, given, nameOf, Problem, Screen, SumField, sumOf } from "/counter/parts.js";
import { money, say } from "/counter/words.js";

/**
 * @typedef {ReturnType<typeof useDeed>} Submission
 * @typedef {import("./external.js").Payment} Payment
 * @typedef {{ account: string, name: string, balance_minor: number, offline_minor: number }} Account
 * @typedef {{ account: string, currency: string, title: string, number_ending: string, day_max_minor: number, left_today_minor: number }} Link
 */

/** Each direction, by its external payment's type. @type {Record<string, string>} */
const DIRECTIONS = { deposit: "from_savings", withdrawal: "to_savings" };

const TRANSFERS_SHOWN = 5;

/**
 * Returns why the bank would refuse an amount, if so.
 * @param {string} type
 * @param {number} minor
 * @param {Link} link
 * @param {Account[]} accounts
 */
function whyImpossible(type, minor, { account, currency, left_today_minor: left }, accounts) {
  if (type === "deposit") return minor > left ? say("refused-savings-day") : undefined;
  const own = accounts.find((it) => it.account === account);
  if (!own || minor <= own.balance_minor) return undefined;
  return say(own.offline_minor > 0 ? "savings-above-online" : "savings-above-balance", { sum: money(own.balance_minor, currency) });
}

/** @param {{ submission: Submission, links: Link[], accounts: Account[], transfers: Payment[] }} props */
function Form({ submission: { form, change, send, isBusy, problem }, links, accounts, transfers }) {
  const [wrong, setWrong] = useState();
  const link = links.find((it) => it.account === form.account) ?? links[0];
  const { account, currency } = link;
  const name = [localTitle(link.title), link.number_ending && `…${link.number_ending}`].filter(Boolean).join(" ");
  const { minor, wrong: sum } = /** @type {{ minor?: number, wrong?: string }} */ (sumOf(form.sum, currency));
  const edit = (/** @type {string} */ field) => (/** @type {string} */ value) => {
    setWrong(undefined);
    change({ [field]: value });
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const refusal = sum || whyImpossible(form.type, minor ?? 0, link, accounts);
    setWrong(refusal);
    if (refusal) return document.getElementById("sum")?.focus();
    change({ name, minor, currency });
    return send("/v1/savings/transfers", { account, direction: DIRECTIONS[form.type], amount_minor: minor });
  };
  const options = links.map((it) => [it.account, nameOf(it.account, accounts)]);
  const earlier = transfers.find((it) => isOpen(it) && it.account === account && it.type === form.type);
  const action = minor ? say(`savings-${earlier ? "again" : "do"}-${form.type}`, { sum: money(minor, currency) }) : say(`savings-${form.type}`);
  return html`<form onSubmit=${submit} novalidate><p class="lead">${name}</p>
    ${links.length > 1 && html`<${Choice} id="account" label=${say("savings-account")} value=${account} change=${edit("account")} options=${options} />`}
    <${Choice} id="type" label=${say("savings-way")} value=${form.type} change=${edit("type")} options=${Object.keys(DIRECTIONS).map((it) => [it, say(`savings-${it}`)])} />
    ${earlier && html`<p class="note doubt" role="status">${say("savings-repeat", { sum: money(earlier.amount_minor, currency) })}</p>`}
    <${SumField} value=${form.sum} currency=${currency} wrong=${wrong} change=${edit("sum")} />
    ${form.type === "deposit" && html`<p class="soft">${say("savings-left", { left: money(link.left_today_minor, currency), most: money(link.day_max_minor, currency) })}</p>`}
    <${Problem} text=${problem} /><${Transfers} payments=${transfers.filter((it, at) => at < TRANSFERS_SHOWN || isOpen(it))} />
    <div class="actions"><${Do} isBusy=${isBusy}>${action}</${Do}></div></form>`;
}

/** @param {{ submission: Submission, deal: object }} props */
function Outcome({ submission, deal }) {
  const { status } = submission.done;
  usePolling(submission);
  return html`<${Done} deed=${submission} mark=${status === "succeeded" ? "✓" : MARKS[status]} title=${say(`savings-${status}`)} text=${stateText(submission.done)} ...${deal} />`;
}

export function Savings() {
  const submission = useDeed("savings", { type: "deposit", sum: "" });
  const [savings, own] = [useData("/v1/savings"), useData("/v1/accounts")];
  const transfers = useLatest(!submission.done)?.filter((it) => it.savings);
  const { type, name, minor, currency } = submission.form;
  const deal = { how: say(`savings-${type}`), name, minor, currency };
  if (submission.done) return html`<${Outcome} submission=${submission} deal=${deal} />`;
  if (submission.isUnclear) return html`<${Unclear} deed=${submission} text=${say("move-unclear")} ...${deal} />`;
  const draw = (/** @type {{ links: Link[] }} */ { links }) =>
    (links.length > 0 ? html`<${Form} submission=${submission} links=${links} accounts=${own.data.accounts} transfers=${transfers} />` : html`<p>${say("refused-not-linked")}</p>`);
  return html`<${Screen} title=${say("savings")}>${given({ data: own.data && transfers && savings.data, problem: savings.problem ?? own.problem }, draw)}</${Screen}>`;
}

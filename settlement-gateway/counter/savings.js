// Moving money from and to the linked savings account.

import { html, useState } from "/page/vendor/preact.js";
import { useData } from "/counter/data.js";
import { useDeed } from "/counter/deed.js";
import { localTitle, MARKS, savingsText, usePolling } from "/counter/external.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Choice, Do, given, nameOf, Problem, Screen, SumField, sumOf } from "/counter/parts.js";
import { money, say } from "/counter/words.js";

/**
 * @typedef {ReturnType<typeof useDeed>} Submission
 * @typedef {{ account: string, currency: string, title: string, number_ending: string, day_max_minor: number, left_today_minor: number }} Link
 */

/** Each direction, by its external payment's type. @type {Record<string, string>} */
const DIRECTIONS = { deposit: "from_savings", withdrawal: "to_savings" };

/** @param {{ submission: Submission, links: Link[], accounts: { account: string, name: string }[] }} props */
function Form({ submission: { form, change, send, isBusy, problem }, links, accounts }) {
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
    setWrong(sum);
    if (sum) return document.getElementById("sum")?.focus();
    change({ name, minor, currency });
    return send("/v1/savings/transfers", { account, direction: DIRECTIONS[form.type], amount_minor: minor });
  };
  const options = links.map((it) => [it.account, nameOf(it.account, accounts)]);
  return html`<form onSubmit=${submit} novalidate><p class="lead">${name}</p>
    ${links.length > 1 && html`<${Choice} id="account" label=${say("savings-account")} value=${account} change=${edit("account")} options=${options} />`}
    <${Choice} id="type" label=${say("savings-way")} value=${form.type} change=${edit("type")} options=${Object.keys(DIRECTIONS).map((it) => [it, say(`savings-${it}`)])} />
    <${SumField} value=${form.sum} currency=${currency} wrong=${wrong} change=${edit("sum")} />
    ${form.type === "deposit" && html`<p class="soft">${say("savings-left", { left: money(link.left_today_minor, currency), most: money(link.day_max_minor, currency) })}</p>`}
    <${Problem} text=${problem} />
    <div class="actions"><${Do} isBusy=${isBusy}>${minor ? say(`savings-do-${form.type}`, { sum: money(minor, currency) }) : say(`savings-${form.type}`)}</${Do}></div></form>`;
}

/** @param {{ submission: Submission, deal: object }} props */
function Outcome({ submission, deal }) {
  const { status } = submission.done;
  usePolling(submission);
  return html`<${Done} deed=${submission} mark=${status === "succeeded" ? "✓" : MARKS[status]} title=${say(`savings-${status}`)} text=${savingsText(submission.done)} ...${deal} />`;
}

export function Savings() {
  const submission = useDeed("savings", { type: "deposit", sum: "" });
  const [savings, own] = [useData("/v1/savings"), useData("/v1/accounts")];
  const { type, name, minor, currency } = submission.form;
  const deal = { how: say(`savings-${type}`), name, minor, currency };
  if (submission.done) return html`<${Outcome} submission=${submission} deal=${deal} />`;
  if (submission.isUnclear) return html`<${Unclear} deed=${submission} text=${say("move-unclear")} ...${deal} />`;
  const draw = (/** @type {{ links: Link[] }} */ { links }) =>
    (links.length > 0 ? html`<${Form} submission=${submission} links=${links} accounts=${own.data.accounts} />` : html`<p>${say("refused-not-linked")}</p>`);
  return html`<${Screen} title=${say("savings")}>${given({ data: own.data && savings.data, problem: savings.problem ?? own.problem }, draw)}</${Screen}>`;
}

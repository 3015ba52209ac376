// The shop's questions. They are asked together with the payment, so that the answers stay with the person who pays.

import { plain } from "/checkout/parts.js";
import { say } from "/checkout/words.js";
import { html } from "/page/vendor/preact.js";

/** @typedef {import("./api.js").Order} Order */

/** @type {Record<string, { tag: string, maxlength: number, autocomplete: string }>} */
const FIELDS = { name: { tag: "input", maxlength: 255, autocomplete: "name" }, note: { tag: "textarea", maxlength: 1000, autocomplete: "off" } };

/** @param {{ order: Order }} props */
export const Questions = ({ order: { questions } }) => questions && html`
  ${Object.entries(FIELDS).map(([name, { tag, ...field }]) => {
    const question = questions[name];
    return question && html`<label><span>${plain(question.label ?? say(`question-${name}`))}${!question.required && ` ${say("optional")}`}</span>
      <${tag} id="answer-${name}" name=${name} dir="auto" required=${question.required} ...${field} /></label>`;
  })}<p class="soft">${say("questions-private")}</p>`;

/** Reads the answers from the form that shows the questions. */
export function readAnswers(/** @type {Order} */ { questions }, /** @type {HTMLFormElement} */ form) {
  const typed = new FormData(form);
  return questions ? { name: typed.get("name"), note: typed.get("note") } : undefined;
}

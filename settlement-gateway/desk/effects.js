// What a change does to money: who pays whom, and how much.

import { html } from "/page/vendor/preact.js";
import { short } from "/desk/parts.js";
import { to } from "/desk/address.js";
import { has, money, say } from "/desk/words.js";

/**
 * @typedef {object} Effect
 * @property {string} type
 * @property {string} from
 * @property {string} [from_name]
 * @property {string} to
 * @property {string} [to_name]
 * @property {string} currency
 * @property {number} amount_minor
 * @property {string} [payment_id]
 */

/** @param {string} id @param {string} [name] */
const party = (id, name) => name ?? (has(`party-${id}`) ? say(`party-${id}`) : short(id));

/** @param {Effect} it */
function sentence(it) {
  const text = say(`effect-${it.type}`, { from: party(it.from, it.from_name), to: party(it.to, it.to_name), sum: money(it.amount_minor, it.currency) });
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Lists effects, as a form foresees them or as an approver saw them. @param {{ of?: Effect[], status?: string }} props */
export function Effects({ of = [], status }) {
  const title = status === "done" ? "effects-done" : status && status !== "waits" ? "effects-asked" : "effects";
  return of.length > 0 && html`<section class="note effects" aria-live="polite"><p><b>${say(title)}</b></p>
    <ul>${of.map((it) => html`<li>${sentence(it)} ${it.payment_id && html`<a href=${to(["payments", it.payment_id])}>${short(it.payment_id)}</a>`}</li>`)}</ul></section>`;
}

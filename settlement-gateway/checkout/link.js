// A payment link's page. Opening it changes nothing: only its button creates an order.

import { ask, useAction, useResource } from "/checkout/api.js";
import { Outcome, Page, Problem, Title } from "/checkout/parts.js";
import { progress, saveProgress } from "/checkout/storage.js";
import { say } from "/checkout/words.js";
import { newKey } from "/page/once.js";
import { html, useState } from "/page/vendor/preact.js";
import { decimals, money, readSum, sign } from "/page/words.js";

/** @typedef {import("./api.js").Link} Link */

const POLL_MS = 10_000;
/** @type {Record<string, string>} */
const ICONS = { completed: "tick", processing: "wait" };

function describeRange(/** @type {Link} */ { amount_min_minor: min, amount_max_minor: max, currency }) {
  const name = min && max ? "amount-between" : min ? "amount-min" : max ? "amount-max" : "amount-any";
  return say(name, { min: money(min ?? 0, currency), max: money(max ?? 0, currency) });
}

function parseAmount(/** @type {Link} */ link, /** @type {string} */ text) {
  let minor;
  try {
    minor = readSum(text, link.currency);
  } catch {
    throw new Error(say("amount-any"));
  }
  if (minor < (link.amount_min_minor ?? 1) || minor > (link.amount_max_minor ?? Infinity)) throw new Error(describeRange(link));
  return minor;
}

/** @param {{ link: Link, refresh: () => Promise<void> }} props */
function Start({ link, refresh }) {
  const saved = progress(link.id);
  const [text, setText] = useState(saved.amount ? String(saved.amount / 10 ** Number(decimals(link.currency))) : "");
  const { run, isBusy, error } = useAction();
  /** @type {{ data?: import("./api.js").Order }} */
  const { data: last } = useResource(saved.order && `/v1/checkout/${saved.order}`, () => POLL_MS);
  const lastOrder = last?.payment_prefix && html`<a class="text" href="/checkout/${last.id}">${say("see-order")}</a>`;
  if (link.status !== "active") {
    return html`<${Outcome} icon=${ICONS[link.status] ?? "cross"} title=${say(`link-${link.status}`)}
      text=${say(`link-${link.status}-text`)}>${lastOrder}</${Outcome}>`;
  }
  const start = async () => {
    const amount = link.amount_minor ?? parseAmount(link, text);
    const before = progress(link.id);
    // The same key resumes the same order.
    const isFinished = last && last.id === before.order && last.status !== "open";
    if (amount !== before.amount || isFinished) saveProgress(link.id, { key: newKey(), amount, order: undefined });
    const order = await ask(`/v1/checkout/links/${link.id}/orders`, { amount_minor: amount }, progress(link.id).key).catch((refusal) => {
      refresh();
      throw refusal;
    });
    saveProgress(link.id, { order: order.id });
    location.assign(`/checkout/${order.id}`);
  };
  return html`<${Title} text=${say(link.amount_minor ? "link-fixed" : "link-choose")} /><form onSubmit=${run(start)}>
    ${lastOrder && html`<div class="note" role="status">${say("link-again", { sum: money(last.amount_minor, last.currency) })}${lastOrder}</div>`}
    ${!link.amount_minor && html`<label>${say("amount", { sign: sign(link.currency) })}
      <input id="amount" class="large" inputmode="decimal" autocomplete="off" aria-describedby="hint" value=${text}
        onInput=${(/** @type {{ target: HTMLInputElement }} */ { target }) => setText(target.value)} /></label>`}
    <div id="hint">${error ? html`<${Problem} error=${error} />`
      : html`<p class="soft">${link.amount_minor ? say("link-fixed-text") : describeRange(link)}</p>`}</div>
    <button class="do" aria-disabled=${isBusy}>${say(lastOrder ? "pay-again" : "continue")}</button></form>`;
}

/** @param {{ id: string }} props */
export function LinkPage({ id }) {
  const { data, error, refresh } = useResource(`/v1/checkout/links/${id}`, () => POLL_MS);
  return html`<${Page} purchase=${data} error=${error}><${Start} link=${data} refresh=${refresh} /></${Page}>`;
}

// One order: its details and refunds, with capture, cancel and refund.

import { html } from "/page/vendor/preact.js";
import { useData } from "/counter/data.js";
import { Big, Field, given, SumField, sumOf } from "/counter/parts.js";
import { orderTitle } from "/counter/shop/orders.js";
import { ActionForm, Facts, moment, Row, Status, tillName, useAction } from "/counter/shop/parts.js";
import { Share } from "/counter/shop/share.js";
import { change, decimals, money, say } from "/counter/words.js";

/**
 * @typedef {{ id: string, status: string, currency: string, amount_minor: number, captured_minor: number, refunded_minor: number,
 *   reference?: string, description?: string, till?: string, payment_method?: string, checkout_url: string, created_at: number,
 *   expires_at: number, paid_at?: number, capture_before?: number, metadata?: Record<string, string>, surplus_minor: number,
 *   discount?: { name?: string, amount_minor: number }, payer?: { name?: string, delegate_name?: string },
 *   questions?: Record<string, { label?: string } | null>, answers?: Record<string, string | null>,
 *   items?: { name: string, quantity: number, amount_minor: number }[] }} OrderData
 */

/** @type {Record<string, string[]>} The operations that each status allows. */
const OPERATIONS = { open: ["cancel"], authorized: ["capture", "cancel"], paid: ["refund"], partially_refunded: ["refund"] };

/** @param {{ order: OrderData }} props */
function Operations({ order }) {
  const { id, currency, status } = order;
  const action = useAction(`shop/orders/${id}`);
  const { operation, sum = "", reason, wrong, sent } = action.form;
  const isInReview = status === "processing" && order.payment_method !== "offline";
  const allowed = isInReview ? ["cancel"] : OPERATIONS[status] ?? [];
  const most = (order.captured_minor || order.amount_minor) - order.refunded_minor;
  if (!sent && !action.problem && !allowed.includes(operation)) {
    const digits = Number(decimals(currency));
    const whole = (most / 10 ** digits).toFixed(digits).replace(/\.0+$/, "");
    return allowed.length > 0 && html`<div class="buttons">${allowed.map((it) => html`<button class=${it === "capture" ? "do" : ""}
      onClick=${() => action.change({ operation: it, sum: whole })}>${say(`shop-${it}`)}</button>`)}</div>`;
  }
  if (operation === "cancel") {
    return html`<${ActionForm} action=${action} label=${say("shop-cancel-do")} submit=${() => action.send(`/v1/orders/${id}/cancel`)}>
      <p class="note">${say(status === "open" ? "shop-cancel-open" : "shop-cancel-held")}</p><//>`;
  }
  const { minor = 0, wrong: unreadable } = sumOf(sum, currency);
  const submit = () => {
    if (unreadable || minor > most) action.change({ wrong: unreadable ?? say("shop-at-most", { sum: money(most, currency) }) });
    else if (operation === "capture") action.send(`/v1/orders/${id}/capture`, { amount_minor: minor });
    else action.send(`/v1/orders/${id}/refunds`, { amount_minor: minor, reason: reason?.trim() || undefined });
  };
  return html`<${ActionForm} action=${action} label=${say(`shop-${operation}-do`, { sum: money(minor, currency) })} submit=${submit}>
    <${SumField} ...${action.bind("sum")} currency=${currency} wrong=${wrong} />
    ${operation === "capture" ? html`<p class="soft">${say("shop-capture-rest")}</p>`
      : html`<${Field} ...${action.bind("reason")} label=${say("shop-reason")} maxlength="140" autocomplete="off" />`}<//>`;
}

/** @param {{ order: OrderData }} props Offline money that arrived for the order, but does not pay it. */
function Surplus({ order: { id, currency, surplus_minor: minor } }) {
  const [action, sum] = [useAction(`shop/orders/${id}/surplus`), money(minor, currency)];
  // A request whose response was lost stays on screen until it is resolved.
  if (!minor && !action.form.sent) return null;
  return html`<${ActionForm} action=${action} label=${say("shop-surplus-do", { sum })} canClose=${false}
    submit=${() => action.send(`/v1/orders/${id}/return-surplus`)}>
    ${minor > 0 && html`<p class="note">${say("shop-surplus-why", { sum })}</p>`}<//>`;
}

/** @param {{ order: OrderData }} props */
function Refunds({ order }) {
  const found = useData(`/v1/orders/${order.id}/refunds`);
  const row = (/** @type {{ reason?: string, created_at: number, amount_minor: number }} */ it) =>
    html`<${Row} title=${it.reason ?? say("back-done")} notes=${[moment(it.created_at)]} sum=${change(-it.amount_minor, order.currency)} />`;
  return html`<section><h2>${say("shop-refunds")}</h2>
    ${given(found, () => html`<ul class="list">${found.data.refunds.map(row)}</ul>`)}</section>`;
}

/** @param {{ entries: string[][] }} props */
const Entries = ({ entries }) => entries.length > 0
  && html`<dl class="facts">${entries.map(([key, value]) => html`<div><dt>${key}</dt><dd>${value}</dd></div>`)}</dl>`;

/** @param {{ shop: import("/counter/shop/parts.js").Shop, id: string }} props */
export function Order({ shop, id }) {
  return given(useData(`/v1/orders/${id}`), (/** @type {OrderData} */ order) => {
    const { status, currency, captured_minor: captured, items = [], metadata = {}, discount, payer } = order;
    const answers = Object.entries(order.answers ?? {}).filter(([, answer]) => answer)
      .map(([field, answer]) => [order.questions?.[field]?.label ?? say(`shop-answer-${field}`), answer]);
    const facts = {
      payer: payer?.name,
      delegate: payer?.delegate_name,
      ordered: captured > 0 && captured !== order.amount_minor && money(order.amount_minor, currency),
      "capture-before": status === "authorized" && order.capture_before && moment(order.capture_before),
      reference: order.reference,
      till: order.till && tillName(shop, order.till),
      method: order.payment_method && say(`shop-method-${order.payment_method}`),
      created: moment(order.created_at),
      expires: status === "open" && moment(order.expires_at),
      "status-paid": order.paid_at && moment(order.paid_at),
      order: html`<code>${id}</code>`,
    };
    return html`<div class="columns"><div><div class="deal"><p role="status"><${Status} status=${status} /></p>
          <h2 class="name">${orderTitle(order)}</h2><${Big} minor=${captured || order.amount_minor} currency=${currency} /></div>
        <${Surplus} order=${order} />
        ${status === "open" && html`<${Share} url=${order.checkout_url} title=${shop.name} />`}<${Operations} order=${order} /></div>
      <div><${Entries} entries=${answers} />${order.refunded_minor > 0 && html`<${Refunds} order=${order} />`}
        ${items.length > 0 && html`<section><h2>${say("shop-items")}</h2><ul class="list">${items.map((it) => html`<${Row} title=${it.name}
          notes=${[`${it.quantity} × ${money(it.amount_minor, currency)}`]} sum=${money(it.quantity * it.amount_minor, currency)} />`)}
          ${discount && html`<${Row} title=${discount.name || say("shop-discount")} notes=${[]} sum=${change(-discount.amount_minor, currency)} />`}</ul>
          </section>`}
        <${Facts} facts=${facts} />
        <${Entries} entries=${Object.entries(metadata)} /></div></div>`;
  });
}

// The list of orders and its filters, which are kept while an order is open.

import { html } from "/page/vendor/preact.js";
import { useDraft } from "/counter/draft.js";
import { Choice, Field } from "/counter/parts.js";
import { moment, Pages, query, Row, tillName } from "/counter/shop/parts.js";
import { money, say } from "/counter/words.js";

/**
 * @typedef {import("/counter/shop/parts.js").Shop} Shop
 * @typedef {import("/counter/shop/order.js").OrderData} OrderData
 */

const STATUSES = ["open", "processing", "authorized", "paid", "partially_refunded", "refunded", "cancelled", "expired"];

/** @param {OrderData} order */
export const orderTitle = (order) => order.description || order.reference || `${say("shop-order")} ${order.id.slice(-6)}`;

/** @param {{ shop: Shop, filter: Record<string, string>, empty: string }} props */
export function OrderList({ shop, filter, empty }) {
  const path = `/v1/orders?${query({ account: shop.account, ...filter })}`;
  const row = (/** @type {OrderData} */ it) => html`<${Row} title=${orderTitle(it)} href="#/shop/orders/${it.id}" status=${it.status}
    sum=${money(it.captured_minor || it.amount_minor, it.currency)}
    notes=${[it.surplus_minor > 0 && say("shop-surplus", { sum: money(it.surplus_minor, it.currency) }),
      it.payer?.name, it.description && it.reference, it.till && tillName(shop, it.till), moment(it.created_at)]} />`;
  return html`<${Pages} key=${path} path=${path} field="orders" row=${row} empty=${empty} />`;
}

/** @param {{ shop: Shop }} props */
export function Orders({ shop }) {
  const [filter, update] = useDraft(`shop/filter/${shop.account}`, { status: "", till: "", reference: "" });
  const bind = (/** @type {string} */ id) =>
    ({ id, label: say(`shop-${id}`), value: filter[id], change: (/** @type {string} */ value) => update({ [id]: value }) });
  const all = ["", say("shop-all")];
  return html`<div class="filters" role="search">
      <${Choice} ...${bind("status")} options=${[all, ...STATUSES.map((it) => [it, say(`shop-status-${it}`)])]} />
      <${Choice} ...${bind("till")} options=${[all, ...shop.tills.map((it) => [it.id, tillName(shop, it.id)])]} />
      <${Field} ...${bind("reference")} type="search" autocomplete="off" autocapitalize="none" /></div>
    <${OrderList} shop=${shop} filter=${{ ...filter, reference: filter.reference.trim() }}
      empty=${say(Object.values(filter).some(Boolean) ? "shop-no-match" : "shop-no-orders")} />`;
}

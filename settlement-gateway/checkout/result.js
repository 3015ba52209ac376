// The screens of an order that is no longer open, and the way back to the shop.

import { ask, useAction } from "/checkout/api.js";
import { Outcome, Problem } from "/checkout/parts.js";
import { progress, saveProgress } from "/checkout/storage.js";
import { say } from "/checkout/words.js";
import { html, useEffect, useState } from "/page/vendor/preact.js";
import { money } from "/page/words.js";

/** @typedef {import("./api.js").Order} Order */

const RETURN_MS = 5000;
/** @type {Record<string, string>} */
const ICONS = { paid: "tick", authorized: "lock", processing: "wait", refunded: "refund", partially_refunded: "refund" };

/** Adds the order's ID to one of its return URLs. The shop's own query stays byte for byte, because it may be signed. */
function returnUrl(/** @type {Order} */ order, /** @type {string} */ address) {
  const url = new URL(address);
  const others = url.search.slice(1).split("&").filter((it) => it && !it.startsWith("order_id="));
  url.search = [...others, `order_id=${order.id}`].join("&");
  return url;
}

/** @param {{ order: Order, url: string | null, kind: string }} props */
export const ReturnLink = ({ order, url, kind }) =>
  url && html`<a class=${kind} href=${returnUrl(order, url).href}>${say("return", { host: new URL(url).host })}</a>`;

/** Returns to the shop, but only once: the back button and later visits show the result. */
function AutoReturn(/** @type {{ order: Order, url: string }} */ { order, url }) {
  const [isDue, setDue] = useState(!progress(order.id).hasReturned);
  useEffect(() => {
    if (!isDue) return;
    saveProgress(order.id, { hasReturned: true });
    const timer = setTimeout(() => location.assign(returnUrl(order, url)), RETURN_MS);
    addEventListener("pagehide", () => setDue(false), { once: true });
    return () => clearTimeout(timer);
  }, [isDue]);
  return isDue && html`<div class="row"><p class="soft" role="status">${say("returning")}</p>
    <button class="text" onClick=${() => setDue(false)}>${say("stay")}</button></div>`;
}

/** @param {import("./api.js").OrderProps} props */
function TestReview({ order, refresh }) {
  const { run, error } = useAction();
  return html`<${Problem} error=${error} /><div class="row">${["release", "decline"].map((verb) => html`
    <button class="or" onClick=${run(() => ask(`/v1/sandbox/orders/${order.id}/${verb}`, {}).then(refresh))}>${say(`test-${verb}`)}</button>`)}</div>`;
}

/** @param {import("./api.js").OrderProps & { payer: string, steps: string[] }} props */
export function Result({ order, refresh, payer, steps }) {
  const { status, amount_minor: total, captured_minor: captured, success_url } = order;
  const isUnpaid = status === "cancelled" || status === "expired";
  const isOwn = payer === "self" && (status === "paid" || status === "authorized");
  const isOther = payer === "other";
  const mayHavePaid = !isUnpaid && (payer === "self" || payer === "possible");
  const isSettling = status === "processing" && order.payment_method === "offline";
  const name = isOther ? "other" : isOwn ? `own-${status}` : isSettling ? "settling" : status;
  const [sum, refunded, rest] = [captured || total, order.refunded_minor, total - captured].map((it) => money(it, order.currency));
  return html`<${Outcome} icon=${isOther ? "cross" : ICONS[status] ?? "cross"} title=${say(name, { sum })}
    text=${say(`${name}-text`, { sum, refunded })}>
    ${captured > 0 && captured < total && html`<p class="note">${say("partly-captured", { sum, rest })}</p>`}
    ${order.is_sandbox && name === "processing" && html`<${TestReview} order=${order} refresh=${refresh} />`}
    ${steps.includes("offline") && html`<a class="or" href="#offline">${say("offline-late")}</a>`}
    ${isUnpaid && order.payment_link && html`<a class="or" href="/pay/${order.payment_link}">${say("start-again")}</a>`}
    <${ReturnLink} order=${order} url=${mayHavePaid ? success_url : order.cancel_url} kind=${status === "processing" ? "or" : "do"} />
    ${isOwn && success_url && html`<${AutoReturn} order=${order} url=${success_url} />`}
    <p class="soft centred"><small>${say("order-id", order)}</small></p></${Outcome}>`;
}

// The outcome of an online payment of an order: paid, authorized or under review.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { leave } from "/page/features/orders/api.js";
import { Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { latest, sureness } from "/page/payment.js";
import { Paid, Slip } from "/page/slip.js";
import { say } from "/page/words.js";

/** How long the outcome is shown before the wallet returns to the checkout page, which shows it too. */
const RETURN_MS = 1800;
/** The longest review. The bank's list brings the exact deadline. */
const REVIEW_S = 3 * 86_400;

/** @type {(draft: any, order: any) => any} The payment's row in the history. Its key is the order's ID. */
const historyRow = (draft, { id, payment, status, paid_at: paidAt, capture_before: until }) => ({
  ...draft, order: undefined, approval: undefined, target: undefined, key: id, ref: payment, time: paidAt ?? draft.time,
  state: paidAt ? "settled" : "held", review: status === "processing" ? "held" : undefined, held_until: until ?? draft.time + REVIEW_S,
});

/** @param {import("./api.js").Props & { payment: any, order: any }} props */
export function OrderPaid(props) {
  const { target, own, balance, list, settle } = props;
  const [row] = useState(() => historyRow(props.payment, props.order));
  const [payment, done] = [latest(list, row), () => leave(props)];
  useEffect(() => {
    settle(row);
    // The checkout page says "You paid" only if it recognises the payment.
    sessionStorage.setItem("checkout.payment", props.order.payment);
    const timer = setTimeout(() => target.isFromCheckout && done(), RETURN_MS);
    return () => clearTimeout(timer);
  }, []);
  const { sure, ended, text } = sureness(payment);
  const next = target.isFromCheckout ? say("order-returning") : undefined;
  if (sure) return html`<${Paid} payment=${payment} own=${own} balance=${balance} more=${next ?? say("order-shop-knows")} go=${done} />`;
  const status = ended ? `✕ ${say("nothing")}` : html`<${Icon} name="wait" />${say(payment.review ? "under-review" : "order-authorized")}`;
  return html`<section class="screen"><${Bar} title=${say("pay-it")} /><${Slip} name=${row.name}>
      <div class="lines" role="status"><${Yet}>${status}</${Yet}><${Sum} minor=${row.amount_minor} currency=${row.currency} kind=${ended ? "gone" : ""} />
        <p>${row.memo}</p><p class="lead">${text}</p><p class="soft">${next}</p></div></${Slip}>
    <${Dock}><button class="do" onClick=${done}>${say("done")}</button></${Dock}></section>`;
}

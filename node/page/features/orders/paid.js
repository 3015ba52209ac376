// The outcome of an online payment of an order: paid, authorized or under review.

import { html, useEffect } from "/page/vendor/preact.js";
import { leave } from "/page/features/orders/api.js";
import { Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { latest, sureness } from "/page/payment.js";
import { Paid, Slip } from "/page/slip.js";
import { say } from "/page/words.js";

/** How long the outcome is shown before the wallet returns to the checkout page, which shows it too. */
const RETURN_MS = 1800;

/** @param {import("./api.js").Props & { row: any }} props */
export function OrderPaid(props) {
  const { target, own, balance, list, row } = props;
  const [payment, done] = [latest(list, row), () => leave(props)];
  useEffect(() => {
    // The checkout page says "You paid" only if it recognises the payment.
    sessionStorage.setItem("checkout.payment", row.ref);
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

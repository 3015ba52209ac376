// The merchant's phone as a till: passes an order's offline payment to the bank, and shows the result.

import { html } from "/page/vendor/preact.js";
import { useOrder } from "/page/features/orders/api.js";
import { atCounter } from "/page/online.js";
import { Back, Bar, Dock, Sum, Yet } from "/page/parts.js";
import { Slip } from "/page/slip.js";
import { clock, day, say } from "/page/words.js";

/** @type {(codes: Set<string>) => Promise<object>} Rejects unless the codes pay one of this customer's orders. */
export const submitCodes = (codes) => atCounter("/v1/offline-payments", { codes: [...codes] });

/** @param {import("./api.js").Props & { order: string, status: string }} props Reference and time reveal a payment shown twice. */
export function OrderCollected({ order, status, go }) {
  const { view } = useOrder({ id: order, isLink: false, isFromCheckout: false });
  const name = say("order-reference", { reference: view?.reference ?? order.slice(0, 8) });
  const outcome = status === "paid" && view?.paid_at
    ? html`<${Sum} minor=${view.amount_minor} currency=${view.currency} /><p class="lead checked">●●● ${say("settled-in")}</p>
      <p>${day(view.paid_at)}, ${clock(view.paid_at)}</p>`
    : html`<${Yet}>${say(status === "processing" ? "under-review" : status === "surplus" ? "order-surplus" : "nothing")}</${Yet}>
      ${status === "surplus" && html`<p>${say("order-surplus-why")}</p>`}`;
  return html`<section class="screen"><${Bar} title=${say("get-paid")} />
    ${view ? html`<${Slip} name=${name} about=${view.description}><div class="lines" role="status">${outcome}</div></${Slip}>`
      : html`<div class="middle"><p class="soft">${say("joining")}</p></div>`}
    <${Dock}><${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
}

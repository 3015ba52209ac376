// Paying an order without a network: an ordinary offline payment, which the checkout page scans instead of another phone.

import { html } from "/page/vendor/preact.js";
import { Detail } from "/page/detail.js";
import { leave } from "/page/features/orders/api.js";
import { Bar, Dock, Icon, Yet } from "/page/parts.js";
import { Confirm } from "/page/pay.js";
import { called, latest, waitsForPayee } from "/page/payment.js";
import { Handover } from "/page/qr-code.js";
import { putAway } from "/page/sale.js";
import { money, say } from "/page/words.js";

/** @import { Props } from "./api.js" */

/** @type {(props: Props) => Props["go"]} Keeps the wallet's ordinary screens within the order's flow. */
const withinOrder = ({ target, own, go }) => (screen, props) => {
  // The checkout page does not load without a network.
  if (screen === "Home" && own.online) leave({ target, go });
  else go(screen === "Detail" ? "OrderSigned" : screen, { ...props, target });
};

/** @param {Props} props The bank refuses online payments to an order's code, so the screen must not offer one. */
export const ConfirmOffline = (props) =>
  html`<${Confirm} ...${props} uri=${props.target.code} own=${{ ...props.own, online: false }} account=${null} go=${withinOrder(props)} />`;

/** @param {Props & { payment: any }} props */
export function OrderSigned(props) {
  const [payment, go] = [latest(props.list, props.payment), withinOrder(props)];
  if (!waitsForPayee(payment)) return html`<${Detail} ...${props} go=${go} />`;
  const done = () => {
    putAway(payment.id);
    go("Home");
  };
  return html`<section class="screen"><${Bar} title="${money(payment.amount_minor, payment.currency)} ${say("to", { name: called(payment) })}" />
    <div class="middle" role="status"><${Handover} id=${payment.id} slot=${payment.slot} state=${payment.state} text=${say("order-show")}>
      <${Yet}><${Icon} name="wait" />${say("sent")}</${Yet}></${Handover}><p class="soft small">${say("order-show-why")}</p></div>
    <${Dock}><button class="do" onClick=${done}>${say("done")}</button></${Dock}></section>`;
}

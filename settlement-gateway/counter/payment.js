// A payment online, and giving it back: all of it or a part.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget, useData } from "/counter/data.js";
import { useDeed } from "/counter/deed.js";
import { beginAnew } from "/counter/draft.js";
import { ExternalPayment, isWithBank } from "/counter/external.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Deal, Do, given, Problem, Screen, SumField, sumOf } from "/counter/parts.js";
import { ReceiptCode } from "/counter/receipt.js";
import { clock, day, decimals, money, say, told } from "/counter/words.js";

/** A sum as somebody would type it. */
const typed = (minor, currency) => (minor / 10 ** decimals(currency)).toFixed(decimals(currency)).replace(/\.0+$/, "");

function Back({ payment, name, deed }) {
  const { id, currency, amount_minor: amount, returned_minor: returned } = payment;
  const { form, change, send, isBusy, problem } = deed;
  const [wrong, setWrong] = useState();
  const text = form.sum;
  if (text === undefined) {
    const begin = () => change({ sum: typed(amount - returned, currency) });
    return html`<div class="actions"><button onClick=${begin}>${say("give-back")}</button></div>`;
  }
  const sum = sumOf(text, currency);
  const submit = (event) => {
    event.preventDefault();
    setWrong(sum.wrong);
    if (!sum.wrong) send(`/v1/payments/${id}/refunds`, { amount_minor: sum.minor });
  };
  return html`<form onSubmit=${submit} novalidate>
    <${SumField} value=${text} currency=${currency} wrong=${wrong} change=${(it) => change({ sum: it })} />
    <${Problem} text=${problem} />
    <div class="actions"><${Do} isBusy=${isBusy}>${sum.minor ? say("back-do", { sum: money(sum.minor, currency), name }) : say("give-back")}</${Do}>
      <button type="button" class="quiet" disabled=${isBusy} onClick=${() => change({ sum: undefined })}>${say("keep")}</button></div></form>`;
}

/** A payment that was held for review or for an order, and has not been paid. */
function Held({ payment: { id, review, capture_before: isAuthorized, to_name: name, amount_minor: minor, currency, memo } }) {
  const [problem, setProblem] = useState();
  const waits = review.state === "held";
  const withdraw = () => ask(`/v1/holds/${id}/cancel`, {}).catch((refused) => setProblem(told(refused))).then(forget);
  return html`<${Screen} title=${say(waits ? "review-title" : "review-ended")} back="#/moved"><${Deal} how=${say("pay-done-to")} name=${name} minor=${minor} currency=${currency} memo=${memo} />
    <p class="soft middle">${waits ? say(isAuthorized ? "authorized-held" : "review-held", { day: day(review.until) }) : say("review-back")}</p><${Problem} text=${problem} />
    ${waits && !isAuthorized && html`<div class="actions"><button onClick=${withdraw}>${say("review-withdraw")}</button></div>`}</${Screen}>`;
}

/** The screen after a refund was sent, if one was. A refund on a rail may still be pending. */
function outcome(deed, name, currency, isOnRail) {
  const sent = deed.form.sent?.body.amount_minor;
  const word = isOnRail ? "external-refund-sent" : "back-done";
  if (deed.done) return html`<${Done} deed=${deed} title=${say(word)} how=${say("pay-done-to")} name=${name} minor=${sent} currency=${currency} text=${say(`${word}-why`)} />`;
  return deed.isUnclear && html`<${Unclear} deed=${deed} text=${say("back-unclear")} how=${say("back-to")} name=${name} minor=${sent} currency=${currency} />`;
}

const Returned = ({ payment: { currency, amount_minor: amount, returned_minor: returned } }) =>
  returned > 0 && html`<p class="soft middle">${say(returned === amount ? "returned-all" : "returned", { sum: money(returned, currency) })}</p>`;

function Known({ payment, accounts, deed }) {
  const { created_at: at, from, to, to_name: payee, currency, amount_minor: amount, returned_minor: returned, memo } = payment;
  const isReceived = accounts.some((it) => it.account === to);
  // A converted payment comes from the bank's exchange account, whose name is not the payer's.
  const payer = useData(isReceived && !payment.is_refundable && `/v1/payees/${from}`);
  const name = isReceived ? payer.data?.name ?? say("payer") : payee;
  const isRefundable = !isWithBank(payment) || (payment.is_refundable && !payment.step);
  return outcome(deed, name, currency, false) || html`<${Screen} title=${say(isReceived ? "received" : "paid")} back="#/moved"><${Deal} how=${say(isReceived ? "from" : "pay-done-to")} name=${name} minor=${amount} currency=${currency} memo=${memo} />
    ${payment.via && html`<p class="middle">${say("paid-via", payment.via)}</p>`}
    <p class="soft middle">${day(at)}, ${clock(at)}</p>
    <${Returned} payment=${payment} />
    ${!isReceived && returned === 0 && html`<div class="actions"><${ReceiptCode} id=${payment.id} /></div>`}
    ${isReceived && returned < amount && !payment.is_shared && isRefundable && html`<${Back} payment=${payment} name=${name} deed=${deed} />`}</${Screen}>`;
}

/** A payment to or from the bank's own accounts. It is usually an external payment, of which a collection can be refunded. */
function WithBank({ payment, accounts, deed }) {
  const { currency, amount_minor: amount, returned_minor: returned, step } = payment;
  const id = step?.external_payment ?? payment.id;
  const external = useData(`/v1/external-payments/${id}`).data;
  const isCollection = !step && external?.type === "collection" && external.status === "succeeded";
  const name = external?.to_name || say("payer");
  const refund = isCollection && html`<${Returned} payment=${payment} />
    ${payment.is_refundable && returned < amount && html`<${Back} payment=${payment} name=${name} deed=${deed} />`}`;
  return (external && outcome(deed, name, currency, true))
    || html`<${ExternalPayment} id=${id} held=${amount} refund=${refund}><${Known} payment=${payment} accounts=${accounts} deed=${deed} /></${ExternalPayment}>`;
}

export function Payment({ id }) {
  // What somebody had begun to give back some time ago is begun anew.
  useState(() => beginAnew(`payment/${id}`));
  const deed = useDeed(`payment/${id}`, {});
  const [found, own] = [useData(`/v1/payments/${id}`), useData("/v1/accounts")];
  if (found.data && own.data && isWithBank(found.data)) return html`<${WithBank} payment=${found.data} accounts=${own.data.accounts} deed=${deed} />`;
  if (found.data?.review && !isWithBank(found.data) && found.data.review.state !== "released") return html`<${Held} payment=${found.data} />`;
  if (found.data && own.data) return html`<${Known} payment=${found.data} accounts=${own.data.accounts} deed=${deed} />`;
  return html`<${Screen} title=${say("payment")} back="#/moved">${given({ problem: found.problem ?? own.problem })}</${Screen}>`;
}

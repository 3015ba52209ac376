// What a payer sees of a payment: the slip, the seal that lands on it, and the moment when the other side has it.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Bar, Dock, Icon, Seal, Small, Sum } from "/page/parts.js";
import { called, isAccepted, memoOf, paidVia, sureness } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import { announce } from "/page/sound.js";
import { ago, say, seconds } from "/page/words.js";

export const Slip = ({ name, seal = name, checked, about, children }) => html`<div class="slip">
  <div class="whom"><${Seal} name=${seal} /><div><p class="name">${name}</p>${about && html`<p class="soft small">${about}</p>`}</div></div>
  ${checked && html`<p class="checked"><${Icon} name="shield" />${checked}</p>`}<hr />${children}</div>`;

/** It has left, and nobody has answered yet. `mine` is the payer's name. */
export const Sealed = ({ payment, mine, text = say("sealed"), children }) => html`<section class="screen"><${Bar} title=${say("pay-it")} />
  <${Slip} name=${called(payment)}><${Sum} minor=${payment.amount_minor} currency=${payment.currency} /><p>${memoOf(payment)}</p><${Seal} name=${mine} kind="pressed" /></${Slip}>
  <${Dock}>${children}<p class="sealed" role="status">${text}</p></${Dock}></section>`;

/** Green, and alive: the seconds run and say how long ago it was, so that no picture of an earlier one passes for it. */
export function Paid({ payment, own, balance, more, go, children }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    announce();
    const timer = setInterval(() => setNow(Date.now()), 500);
    return () => clearInterval(timer);
  }, []);
  const { marks, text } = sureness(payment);
  const isSeen = isAccepted(payment);
  const [share, problem] = useShare();
  const time = now / 1000 - (own?.clock_ahead_s ?? 0);
  return html`<section class="screen green">
    <header class="bar"><h1 class="clock">${seconds(time)}</h1><span class="small">${ago(time - payment.time)}</span></header>
    <div class="middle"><${Seal} kind="live ${payment.state === "settled" ? "solid" : ""}"><${Icon} name="tick" /></${Seal}>
      <div role="status"><${Sum} minor=${payment.amount_minor} currency=${payment.currency} />
        <p class="name">${say("to", { name: called(payment) })}</p><p>${paidVia(payment)}</p><p><b>${!isSeen && `${marks} `}${text}</b> ${more ?? say(!isSeen ? "paid-unseen" : payment.cash ? `cash-${payment.cash}-paid` : "can-go")}</p></div>
      <${Problem} text=${problem || ((own?.frozen || balance.barred) && say("stopped"))} /></div>
    ${isSeen && html`<div class="journey"><p aria-hidden="true">${[...marks].map((mark) => html`<i>${mark}</i>`)}</p>
      <p aria-hidden="true">${["step-phone", "step-way", "step-bank"].map((step) => html`<span>${say(step)}</span>`)}</p></div>`}
    <div class="links">${children}</div>
    <${Dock}><${Small} icon="share" text=${say("receipt")} onClick=${() => share.receipt(payment, balance, own)} />
      <button key="done" class="do" onClick=${() => go("Home")}>${say("done")}</button></${Dock}></section>`;
}

// What many screens have.

import { html } from "/page/vendor/preact.js";
import { back } from "/page/navigation.js";
import { called, isUncredited, memoOf, paidVia, shortfallOf, sureness } from "/page/payment.js";
import { clock, money, say, shortDay } from "/page/words.js";

const ICONS = {
  back: "M15 5l-7 7 7 7",
  next: "M9 5l7 7-7 7",
  tick: "M4 13l5 5L20 6",
  scan: "M3 8V5a2 2 0 0 1 2-2h3M16 3h3a2 2 0 0 1 2 2v3M21 16v3a2 2 0 0 1-2 2h-3M8 21H5a2 2 0 0 1-2-2v-3M7 12h10",
  code: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h2v2M20 14v2M14 20h2M19 20h1",
  cash: "M3 7h18v10H3zM12 10a2 2 0 1 0 .01 0M6.5 12h.01M17.5 12h.01",
  wait: "M12 3a9 9 0 1 0 .01 0M12 7v5l3 2",
  off: "M4 10a12 12 0 0 1 4-2.600M12 6.500a12 12 0 0 1 8 3.500M8 14a6 6 0 0 1 3-1.500M12 18.500v.1M4 4l16 16",
  shield: "M12 3l8 3v6c0 5-3.5 7.5-8 9-4.5-1.5-8-4-8-9V6zM8.5 12l2.5 2.5 4.5-5",
  share: "M12 15V3M7.5 7L12 3l4.5 4M5 12v8h14v-8",
  say: "M4 9v6h4l5 4V5L8 9zM16.5 9a4 4 0 0 1 0 6M19 6.500a8 8 0 0 1 0 11",
  delete: "M8 5h12a1 1 0 0 1 1 1v12a1 1 0 0 1-1 1H8l-6-7zM11 9.500l5 5M16 9.500l-5 5",
  box: "M4 14h16v6H4zM8 17h.01M12 14v-3M9.200 8.200a4 4 0 0 1 5.600 0M6.400 5.400a8 8 0 0 1 11.200 0",
  groups: "M9 5a3 3 0 1 0 .01 0M3 20a6 6 0 0 1 12 0M16 5.200a3 3 0 0 1 0 5.600M18 14.800a6 6 0 0 1 3 5.200",
  vouchers: "M3 6h18v4a2 2 0 0 0 0 4v4H3v-4a2 2 0 0 0 0-4zM14 9v1M14 14v1",
  family: "M3 11l9-8 9 8M5 10v10h14V10M10 20v-6h4v6",
  aliases: "M12 8.500a3.500 3.500 0 1 0 .01 0M15.500 8.500V13a2.750 2.750 0 0 0 5.500 0v-1a9 9 0 1 0-4 7.500",
  statements: "M4 20h16M7 16v-5M12 16V5M17 16V9",
  list: "M9 6h11M9 12h11M9 18h11M4 6h.01M4 12h.01M4 18h.01",
  warning: "M12 3l10 18H2zM12 10v4.500M12 17.800v.1",
  torch: "M7 3h10v4l-3 4v10h-4V11L7 7zM7 7h10M12 14v2",
  lens: "M4 11a8 8 0 0 1 14-4l2 2M20 4v5h-5M20 13a8 8 0 0 1-14 4l-2-2M4 20v-5h5",
  more: "M5 11a1 1 0 1 0 .01 0M12 11a1 1 0 1 0 .01 0M19 11a1 1 0 1 0 .01 0",
  number: "M10 4L8 20M16 4l-2 16M4 9h16M4 15h16",
  payees: "M12 4a4 4 0 1 0 .01 0M4 21a8 6 0 0 1 16 0",
  lock: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4",
};

export const Icon = ({ name }) => html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${ICONS[name]} /></svg>`;

/** A button that has room for a picture alone. */
export const Small = ({ icon, text, kind = "or", ...rest }) =>
  html`<button class="${kind} small-button" title=${text} ...${rest}><${Icon} name=${icon} /><span class="unseen">${text}</span></button>`;

/** The edge of a seal: eighteen waves in a square of 100. */
export const WAVES = Array.from({ length: 19 }, (_, at) => {
  const [x, y] = [Math.cos, Math.sin].map((wave) => (50 + 44 * wave((at * Math.PI) / 9)).toFixed(1));
  return at ? `A8.3 8.3 0 0 1 ${x} ${y}` : `M${x} ${y}`;
}).join("");

/** The first letter of a name, with its vowel sign. A number that stands for a name has none. */
export const initial = (name) => (name ?? "").replace(/^\d+-.*…$/, "").match(/\p{L}\p{M}*/u)?.[0].replace("\u094d", "").toUpperCase() ?? "";

/** Everybody has a seal: on an invitation it is sewn, under a payment it is pressed. */
export const Seal = ({ name, kind = "", children = initial(name) }) =>
  html`<span class="seal ${kind}" aria-hidden="true"><svg viewBox="0 0 100 100"><path pathLength="18" d=${WAVES} /></svg><b>${children}</b></span>`;

export function Marks({ payment }) {
  const { marks, sure, text } = sureness(payment);
  return html`<span class="marks ${sure ? "sure" : ""}" role="img" aria-label=${text}>${marks}</span>`;
}

/** A sum that is as large as its line lets it be. */
export const Sum = ({ minor, currency, text = money(minor, currency), kind = "", as = "span", ...rest }) =>
  html`<${as} class="sum ${kind}" style=${{ "--letters": text.length }} ...${rest}>${text}</${as}>`;

export const Bar = ({ title, children }) => html`<header class="bar"><h1>${title}</h1>${children}</header>`;

/** What is to be done, where a thumb reaches it: the small one on the left, the large one on the right. */
export const Dock = ({ children }) => html`<div class="dock">${children}</div>`;

/** The place of a button that may come: none appears under a finger that aims at another. */
export const Gap = () => html`<span class="do gap" />`;

/** Goes back one screen or, with another `text`, to the screen `to`. */
export const Back = ({ go, to = "Home", text, kind = "or" }) => html`<button class=${kind} onClick=${() => (text ? go(to) : back())}>${text ?? say("back")}</button>`;

export const ReportLink = ({ payment, go }) => html`<button class="text" onClick=${() => go("Report", { payment })}>${say("report")}</button>`;

/** What is not done yet, or has come to nothing. */
export const Yet = ({ children }) => html`<p class="yet">${children}</p>`;

/** One payment in a list. `isDated` says its day, too. */
export function Row({ payment, go, isDated }) {
  const { time, kind, direction, amount_minor: minor, returned_minor: returned, currency } = payment;
  const { ended, pending, label } = sureness(payment);
  // If another line takes the money back, striking this one out would count that twice.
  const isGone = !payment.external?.hasStepLines && (ended || returned >= minor);
  const what = payment.external?.what ? payment.external.what : kind === "refund" ? say(pending ? "not-returned" : "refund") : returned > 0 ? `${say("refund")}: ${money(returned, currency)}` : memoOf(payment);
  return html`<button class="entry" onClick=${() => (payment.claim ? go("Taken", { id: payment.claim }) : payment.external ? go("ExternalReceipt", { id: payment.step?.external_payment ?? payment.ref }) : go("Detail", { payment }))}><b class="initial" aria-hidden="true">${initial(called(payment))}</b>
    <span class="who">${called(payment)}</span><b class="much ${isGone ? "gone" : ""}">${direction === "in" ? "+" : "−"} ${money(minor, currency)}</b>
    <span class="who soft small">${[isDated ? shortDay(time) : clock(time), isUncredited(payment) && label, shortfallOf(payment), paidVia(payment), what].filter(Boolean).join(" · ")}</span><${Marks} payment=${payment} /></button>`;
}

/** Something to read and, where that helps, a command to type. */
export const Message = ({ text, command }) => html`<section class="screen"><div class="middle">
  <h1 class="name">${text}</h1>${command && html`<p class="note"><code>${command}</code></p>`}</div></section>`;

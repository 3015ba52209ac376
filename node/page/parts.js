// What many screens have.

import { html } from "/page/vendor/preact.js";
import { sureness } from "/page/payment.js";
import { money, say } from "/page/words.js";

export function Marks({ payment, big }) {
  const { marks, sure, text } = sureness(payment);
  return html`<span class="marks ${sure ? "sure" : ""} ${big ? "big" : ""}" role="img" aria-label=${text}>${marks}</span>`;
}

export function Sum({ minor, currency, less }) {
  const text = money(minor, currency);
  return html`<div class="sum ${text.length > 9 ? "long" : ""} ${less ? "less" : ""}">${text}</div>`;
}

export function Bar({ title, children }) {
  return html`<header class="bar"><h1>${title}</h1>${children}</header>`;
}

export const Back = ({ go, to = "Home", text = say("back") }) =>
  html`<button class="or" onClick=${() => go(to)}>${text}</button>`;

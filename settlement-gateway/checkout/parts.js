// Components shared by the checkout's screens.

import { local } from "/checkout/storage.js";
import { explain, loadLanguage, say } from "/checkout/words.js";
import { toNext } from "/page/languages.js";
import { html, useEffect, useRef } from "/page/vendor/preact.js";
import { money } from "/page/words.js";

/** @type {Record<string, string>} */
const ICONS = {
  wallet: "M8 3h8a2 2 0 0 1 2 2v14a2 2 0 0 1-2 2H8a2 2 0 0 1-2-2V5a2 2 0 0 1 2-2zM11 17h2",
  qr: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h2v2M20 14v2M14 20h2M19 20h1",
  account: "M3 9l9-6 9 6zM6 13v4M12 13v4M18 13v4M3 21h18",
  offline: "M4 10a12 12 0 0 1 4-2.6M12 6.5a12 12 0 0 1 8 3.5M8 14a6 6 0 0 1 3-1.5M12 18.5v.1M4 4l16 16",
  test: "M9 3h6M10 3v6l-6 11h16L14 9V3M7 15h10",
  shield: "M12 3l8 3v6c0 5-3.5 7.5-8 9-4.5-1.5-8-4-8-9V6zM8.5 12l2.5 2.5 4.5-5",
  next: "M9 5l7 7-7 7",
  tick: "M4 13l5 5L20 6",
  wait: "M12 3a9 9 0 1 0 .01 0M12 7v5l3 2",
  lock: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4",
  refund: "M9 4L4 9l5 5M4 9h10a5.5 5.5 0 0 1 0 11h-3",
  cross: "M6 6l12 12M18 6L6 18",
};

const SEAL_EDGE = Array.from({ length: 19 }, (_, at) => {
  const [x, y] = [Math.cos, Math.sin].map((wave) => (50 + 44 * wave((at * Math.PI) / 9)).toFixed(1));
  return at ? `A8.3 8.3 0 0 1 ${x} ${y}` : `M${x} ${y}`;
}).join("");

export const isWide = () => matchMedia("(min-width: 48em)").matches;

/** @param {{ name: string }} props */
export const Icon = ({ name }) => html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${ICONS[name]} /></svg>`;

/** @param {{ kind: string, children: unknown }} props */
const Seal = ({ kind, children }) =>
  html`<span class="seal ${kind}" aria-hidden="true"><svg viewBox="0 0 100 100"><path pathLength="18" d=${SEAL_EDGE} /></svg>
    <b>${children}</b></span>`;

/** Renders user-supplied text so that it cannot reorder itself or its neighbours. Line breaks and direction marks stay. */
export const plain = (/** @type {string} */ text) =>
  html`<bdi>${text.replace(/(?![\n\u061c\u200e\u200f])[\p{Bidi_Control}\p{Cc}]/gu, "")}</bdi>`;

/** @param {{ error?: import("./api.js").Refusal }} props */
export const Problem = ({ error }) => error && html`<p class="note" role="alert">${explain(error)}</p>`;

let isFirstTitle = true;

/** A screen's heading. It takes the focus when the screen changes, so that screen readers announce it. */
export function Title(/** @type {{ text: string }} */ { text }) {
  const heading = useRef(null);
  useEffect(() => {
    document.title = text;
    if (!isFirstTitle) heading.current.focus();
    isFirstTitle = false;
  }, [text]);
  return html`<h1 tabindex="-1" ref=${heading}>${text}</h1>`;
}

/** @param {{ icon: string, title: string, text: string, children?: unknown }} props */
export const Outcome = ({ icon, title, text, children }) => html`<div class="outcome">
  <${Seal} key=${icon} kind=${icon}><${Icon} name=${icon} /></${Seal}><${Title} text=${title} /><p>${text}</p></div>${children}`;

/** @param {{ purchase: import("./api.js").Purchase }} props */
function Items({ purchase: { items, discount, currency } }) {
  const list = html`<ul>${items.map((it) => html`<li><span>${it.quantity > 1 && `${it.quantity} × `}${plain(it.name)}</span>
    <b>${money(it.quantity * it.amount_minor, currency)}</b></li>`)}</ul>`;
  const fits = items.length <= (isWide() ? 8 : 3);
  return html`${fits ? list : html`<details><summary>${say("items", { count: items.length })}</summary>${list}</details>`}
    ${discount && html`<ul><li><span>${plain(discount.name || say("discount"))}</span>
      <b>−${money(discount.amount_minor, currency)}</b></li></ul>`}`;
}

/** @param {{ purchase: import("./api.js").Order | import("./api.js").Link, children: unknown }} props */
function Cover({ purchase, children }) {
  const { merchant, amount_minor: minor, description, reference, items } = purchase;
  const total = minor && money(minor, purchase.currency);
  return html`<section class="cover" aria-label=${say("summary")}>
    <div class="merchant"><${Seal} kind="sewn">${merchant.name.match(/\p{L}/u)?.[0].toUpperCase()}</${Seal}>
      <div><p class="name">${plain(merchant.name)}</p>
        <p class="mark">${merchant.is_verified ? html`<${Icon} name="shield" />${say("verified")}` : say("unverified")}</p></div></div>
    ${total && html`<div class="total"><p class="sum" style=${{ "--letters": total.length }}>
      <span class="unseen">${say("total")} </span>${total}</p>${children}</div>`}
    <div class="contents">${description && html`<p>${plain(description)}</p>`}
      ${items.length > 0 && html`<${Items} purchase=${purchase} />`}
      ${reference && html`<p class="mark"><span>${say("reference")} ${plain(reference)}</span></p>`}</div></section>`;
}

/**
 * The frame of every screen. Until the purchase has loaded, it shows the error, if any.
 * @param {{ purchase?: import("./api.js").Purchase, error?: import("./api.js").Refusal, kind?: string, timer?: unknown,
 *   children?: unknown }} props
 */
export function Page({ purchase, error, kind, timer, children }) {
  const next = toNext(document.documentElement.lang);
  const switchLanguage = () => {
    local.setItem("language", next.lang);
    loadLanguage().then(() => dispatchEvent(new Event("languagechange")), () => {});
  };
  const [icon, name] = error?.status === 404 ? ["cross", "missing"] : error ? ["offline", "unreachable"] : ["wait", "loading"];
  return html`<header><p><${Icon} name="lock" /><span>${purchase?.bank}</span></p>
      ${purchase?.is_sandbox && html`<b class="badge">${say("sandbox")}</b>`}
      <button class="text" onClick=${switchLanguage} ...${next} /></header>
    ${purchase ? html`<main class=${kind}><${Cover} purchase=${purchase}>${timer}</${Cover}>
      <div class="panel">${error && html`<p class="note" role="status">${say("stale")}</p>`}${children}</div></main>`
    : html`<main class="alone ${name}"><div class="panel">${error
      ? html`<${Outcome} icon=${icon} title=${say(name)} text=${say(`${name}-text`)} />`
      : html`<p class="opening" role="status">${say(name)}</p>`}</div></main>`}`;
}

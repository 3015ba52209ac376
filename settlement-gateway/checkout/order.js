// An order's page: follows its status, and shows the chosen payment method or the result.

import { Account, TestPayers } from "/checkout/account.js";
import { useResource } from "/checkout/api.js";
import { Offline, Qr, QrCode } from "/checkout/codes.js";
import { Icon, Page, Title, isWide } from "/checkout/parts.js";
import { usePayer, walletUrl } from "/checkout/payment.js";
import { Result, ReturnLink } from "/checkout/result.js";
import { say } from "/checkout/words.js";
import { html, useEffect, useMemo, useState } from "/page/vendor/preact.js";

/** @typedef {import("./api.js").Order} Order */

/** @type {Record<string, unknown>} */
const STEPS = { qr: Qr, account: Account, offline: Offline, test: TestPayers };
const pollMs = (/** @type {Order} */ { status }) => ({ open: 1500, processing: 3000, authorized: 3000 })[status] ?? 10_000;

/** Counts down from the gateway's time with the monotonic clock. Only the gateway decides that an order has expired. */
function TimeLeft(/** @type {{ order: Order }} */ { order }) {
  const deadline = useMemo(() => performance.now() + order.expires_at * 1000 - order.now_ms, [order]);
  const [, redraw] = useState({});
  const ms = Math.max(0, deadline - performance.now());
  useEffect(() => {
    const timer = setTimeout(() => redraw({}), ms % 1000 || 1000);
    return () => clearTimeout(timer);
  });
  const seconds = Math.floor(ms / 1000);
  const [minutes, hours, days] = [60, 3600, 86_400].map((unit) => Math.floor(seconds / unit));
  const time = `${minutes}:${String(seconds % 60).padStart(2, "0")}`;
  return html`<p class="timer ${minutes < 2 ? "badge" : ""}" role="timer"><${Icon} name="wait" />
    ${say(days > 1 ? "days-left" : hours > 1 ? "hours-left" : "time-left", { days, hours, time })}</p>`;
}

/** @param {{ name: string, icon?: string, href?: () => string }} props */
const Method = ({ name, icon = name, href = () => `#${name}` }) => html`<button class="method" onClick=${() => location.assign(href())}>
  <${Icon} name=${icon} /><span><b>${say(name)}</b><small>${say(`${name}-hint`)}</small></span><${Icon} name="next" /></button>`;

/** @param {{ order: Order, steps: string[] }} props */
function Methods({ order, steps }) {
  const hasWallet = order.payment_methods.includes("wallet");
  const hasQr = isWide() && steps.includes("qr");
  const wallet = () => walletUrl(order).replace("#order=", "#checkout=");
  /** @type {{ data?: { android?: { package?: string } } }} */
  const { data: apps } = useResource(hasWallet && /Android/.test(navigator.userAgent) && "/v1/app");
  const app = apps?.android?.package;
  const intent = (url = encodeURIComponent(wallet())) =>
    `intent://open?url=${url}#Intent;scheme=hundi-app;package=${app};S.browser_fallback_url=${url};end`;
  return html`<${Title} text=${say("choose")} />
    ${order.capture_method === "manual" && html`<p class="soft">${say("manual")}</p>`}
    ${hasQr && html`<${QrCode} text=${walletUrl(order)} /><p class="soft centred">${say("qr-text")}</p>`}
    <div class="methods">${steps.includes("test") && html`<${Method} name="test" />`}
      ${hasWallet && html`<${Method} name="wallet" href=${wallet} />`}
      ${steps.filter((it) => it !== "test" && !(hasQr && it === "qr")).map((name) => html`<${Method} name=${name} />`)}
      ${app && html`<${Method} name="app" icon="wallet" href=${intent} />`}</div>
    <${ReturnLink} order=${order} url=${order.cancel_url} kind="text" />`;
}

function allowedSteps(/** @type {Order} */ { status, payment_methods: methods, is_sandbox }) {
  // An offline payment that was made in time can be handed in late.
  if (status !== "open") return methods.filter((it) => it === "offline" && status === "expired");
  const canTest = is_sandbox && methods.some((it) => it !== "offline");
  return Object.keys(STEPS).filter((it) => (it === "test" ? canTest : methods.includes(it)));
}

/** @param {{ id: string, step: string }} props */
export function OrderPage({ id, step }) {
  const { data: order, error, refresh } = useResource(`/v1/checkout/${id}`, pollMs);
  const payer = usePayer(order);
  const [notice, setNotice] = useState("");
  if (!order) return html`<${Page} error=${error} />`;
  const steps = allowedSteps(order);
  const [isOpen, isStep] = [order.status === "open", steps.includes(step)];
  const Screen = isStep ? STEPS[step] : isOpen ? Methods : Result;
  const kind = isStep ? "step" : payer === "self" && order.status === "paid" ? "result paid" : isOpen ? "" : "result";
  return html`<${Page} purchase=${order} error=${error} kind=${kind} timer=${isOpen && html`<${TimeLeft} order=${order} />`}>
    ${isOpen && !notice && order.payment_returned && html`<p class="note" role="status">${say("returned")}</p>`}
    ${notice && html`<p class="note" role="alert">${say(notice)}</p>`}
    <${Screen} order=${order} refresh=${refresh} steps=${steps} payer=${payer} notify=${setNotice} />
    ${isStep && html`<button class="text" onClick=${() => location.assign("#")}>${say("back")}</button>`}</${Page}>`;
}

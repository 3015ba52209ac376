// An order's screen: who is paid, for what and how much, or why it cannot be paid.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { familyFeature } from "/page/family.js";
import { atCheckout, explain, isUnreachable, leave, readTarget, useOrder } from "/page/features/orders/api.js";
import { ConfirmOffline } from "/page/features/orders/offline.js";
import { Digits } from "/page/join.js";
import { newKey } from "/page/once.js";
import { unanswered } from "/page/online.js";
import { Bar, Dock, Gap, Sum } from "/page/parts.js";
import { Have, Missed, Sign } from "/page/pay.js";
import { bankNow, sureness } from "/page/payment.js";
import { spendable } from "/page/purse.js";
import { Slip } from "/page/slip.js";
import { where } from "/page/where.js";
import { money, readSum, say, sign } from "/page/words.js";

/** @import { Failure, Props, Target, View } from "./api.js" */

/** @type {Record<string, string>} The word for each status that cannot be paid. The others mean that somebody has paid. */
const CLOSED = { expired: "order-expired", cancelled: "order-cancelled", inactive: "order-cancelled", processing: "order-processing" };

/** @param {Props & { text: string, refusal?: Failure }} props Opened with a link's `text`, or with `target` after a refusal. */
export function Order({ text, ...opened }) {
  const props = { ...opened, target: opened.target ?? readTarget(text) };
  const { target, own, list, go } = props;
  const { view, code, asked, failure } = useOrder(target);
  if (own.digits) return html`<${Digits} own=${own} go=${() => {}} later=${() => leave(props)} />`;
  const pending = unanswered().find((/** @type {any} */ it) => [it.target?.id, it.link].includes(target.id));
  if (pending) {
    return html`<${Missed} text=${say("missed", { sum: money(pending.amount_minor, pending.currency), name: pending.name })}
      why=${say("no-answer-why")} button=${say("ask-again")} go=${() => leave(props)} open=${() => go("Online", { payment: pending })} />`;
  }
  const isForOrder = (/** @type {any} */ it) => [it.orderId, it.key].includes(target.id) || (asked && it.request === asked.request);
  const paid = list.find((it) => it.direction === "out" && isForOrder(it) && !sureness(it).ended);
  if (view) return html`<${ConfirmOnline} ...${props} target=${{ ...target, code }} view=${view} asked=${asked} paid=${paid} />`;
  const isOffline = asked && failure && isUnreachable(failure);
  // Another bank would settle the payment without naming the order.
  if (isOffline && asked.isOwnBank) return html`<${ConfirmOffline} ...${props} asked=${asked} />`;
  return html`<section class="screen" aria-busy=${!failure}><${Bar} title=${say("pay-it")} />
    <div class="middle" role="status">${failure
      ? html`<p class="name">${isOffline ? say("order-unknown") : explain(failure)}</p>`
      : html`<p class="soft">${say("joining")}</p>`}</div>
    <${Dock}><button class="or" onClick=${() => leave(props)}>${say("back")}</button></${Dock}></section>`;
}

/**
 * Returns the amount to pay, and what is wrong with one that was typed.
 * @param {View} view
 * @param {string} typed
 * @returns {{ minor: number, wrong?: string }}
 */
function readAmount({ amount_minor: fixed, amount_min_minor: min, amount_max_minor: max, currency }, typed) {
  if (fixed || !typed.trim()) return { minor: fixed ?? 0 };
  try {
    const minor = readSum(typed, currency);
    if (minor < (min ?? 1)) return { minor, wrong: say("order-at-least", { sum: money(min ?? 1, currency) }) };
    return max && minor > max ? { minor, wrong: say("order-at-most", { sum: money(max, currency) }) } : { minor };
  } catch (error) {
    return { minor: 0, wrong: /** @type {Error} */ (error).message };
  }
}

/** @type {(view: View, target: Target) => string | undefined} The online method that fits best, of those that the merchant accepts. */
const onlineMethod = ({ payment_methods: accepted }, { isFromCheckout }) =>
  (isFromCheckout ? ["wallet", "qr"] : ["qr", "wallet"]).find((it) => accepted?.includes(it) ?? true);

/** @param {{ view: View }} props */
const Items = ({ view: { items = [], discount, currency } }) => html`<ul class="order-items">${items.map(({ name, quantity, amount_minor: price }) =>
  html`<li><span>${quantity > 1 && `${quantity} × `}<bdi>${name}</bdi></span><b>${money(quantity * price, currency)}</b></li>`)}
  ${discount && html`<li><span>${say("order-discount")} <bdi>${discount.name}</bdi></span><b>−${money(discount.amount_minor, currency)}</b></li>`}</ul>`;

/** @type {Record<string, number>} The longest answer to each question that a shop can ask. */
const ANSWER_LENGTHS = { name: 255, note: 1000 };

/** @param {View} view */
const questionsOf = ({ questions }) => Object.entries(ANSWER_LENGTHS).flatMap(([field, length]) => {
  const question = questions?.[field];
  return question ? [{ field, length, label: question.label ?? say(`order-question-${field}`), isRequired: question.required }] : [];
});

/** @param {Props & { view: View, asked?: any, paid?: any, refusal?: Failure }} props `paid` is this wallet's earlier payment. */
function ConfirmOnline(props) {
  const { target, view, asked, paid, refusal, own, account, balance, go } = props;
  const { merchant, currency, description, reference } = view;
  const [typed, setTyped] = useState("");
  const [problem, setProblem] = useState(refusal ? explain(refusal) : "");
  const [key] = useState(newKey);
  const [answers, setAnswers] = useState({});
  const { minor, wrong } = readAmount(view, typed);
  const [isOpen, isManual, method] = [["open", "active"].includes(view.status), view.capture_method === "manual", onlineMethod(view, target)];
  if (isOpen && asked && !method) return html`<${ConfirmOffline} ...${props} />`;

  const closed = paid ? "paid-before" : !isOpen ? CLOSED[view.status] ?? "order-paid" : own.frozen ? "stopped-why"
    : !method && !(target.isLink && view.payment_methods?.includes("offline")) && "order-error-payment-method";
  const available = account ? spendable(balance) : Infinity;
  const obstacle = closed ? say(closed) : wrong ?? (currency !== balance.currency ? say("order-currency", { currency })
    : minor > available && say("above-account", { sum: money(available, currency) }));
  // A link's order is created only now, so that merely looking at a link leaves nothing behind.
  const draft = async () => {
    const missing = questionsOf(view).find((it) => it.isRequired && !answers[it.field]?.trim());
    if (missing) throw new Error(say("order-answer-missing", missing));
    const order = !target.isLink ? view
      : await atCheckout(`links/${view.id}/orders`, view.amount_minor ? {} : { amount_minor: minor }, `${key}-${minor}`)
        .catch((failure) => Promise.reject(new Error(explain(failure))));
    // Others may have a link's order open too, and a visit of its own tells their pages that they did not pay. Older banks take none.
    const visit = "payment_visit" in order ? target.visit ?? (target.isLink ? key.slice(0, 16) : undefined) : undefined;
    return {
      key, path: `/v1/orders/${order.id}/pay`, target: { ...target, id: order.id, isLink: false }, link: target.isLink && target.id,
      order: {
        from: account?.account, payment_method: onlineMethod(order, target), place: order.asks_place ? await where() : undefined,
        answers: view.questions ? answers : undefined, visit,
      },
      name: merchant.name, memo: [reference, description].filter(Boolean).join(": "), currency, amount_minor: minor, returned_minor: 0,
      request: asked?.request, time: Math.floor(bankNow()), direction: "out", kind: "payment", state: "signed",
    };
  };
  const pay = async () => {
    const payment = await draft();
    payment.order.payment_method ? go("Online", { payment }) : go("Order", { target: payment.target });
  };
  const label = say(isManual ? "order-authorize" : "pay-sum", { sum: money(minor, currency) });
  return html`<section class="screen"><${Bar} title=${say("pay-it")}><${Have} account=${account} balance=${balance} /></${Bar}>
    <${Slip} name=${merchant.name} checked=${say(merchant.is_verified ? "order-shop" : "name-checked")}
      about=${reference && say("order-reference", { reference })}>
      ${view.amount_minor ? html`<${Sum} minor=${minor} currency=${currency} />`
        : !closed && html`<label>${say("how-much", { currency: sign(currency) })}<input class="large" inputmode="decimal" value=${typed}
          onInput=${(/** @type {any} */ it) => setTyped(it.target.value)} /></label>`}
      <${Problem} text=${obstacle || problem} />${isManual && !closed && html`<p class="small"><b>${say("order-authorize-why")}</b></p>`}
      ${description && html`<p class="order-description">${description}</p>`}<${Items} view=${view} />
      ${!closed && questionsOf(view).map(({ field, length, label, isRequired }) => html`
        <label><span><bdi>${label}</bdi>${!isRequired && ` ${say("order-optional")}`}</span>
          <input dir="auto" maxlength=${length} required=${isRequired} value=${answers[field] ?? ""}
            onInput=${(/** @type {any} */ it) => setAnswers({ ...answers, [field]: it.target.value })} /></label>`)}
      ${(view.asks_place ?? account?.asks_place) && !closed && html`<p class="soft small">${say("place-why")}</p>`}
      ${familyFeature && method && !closed && !wrong &&
        html`<${familyFeature.PayFrom} minor=${minor} currency=${currency} isOnly=${Boolean(obstacle)} draft=${draft} go=${go} />`}</${Slip}>
    <${Dock}><button class="or" onClick=${() => leave(props)}>${say(closed ? "back" : "not-now")}</button>
      ${paid ? html`<button class="do" onClick=${() => go("Detail", { payment: paid })}>${say("see-payment")}</button>`
        : minor && !obstacle ? html`<${Sign} minor=${minor} text=${label} pay=${pay} failed=${setProblem} />` : html`<${Gap} />`}</${Dock}></section>`;
}

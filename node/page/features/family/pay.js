// The spender's side of a payment: choosing an owner's account, waiting for approval, and refusals.

import { html, useEffect } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { family } from "/page/family.js";
import { change, findMandate, guardianship, leftToday, useAction } from "/page/features/family/model.js";
import { reason, refusal } from "/page/features/family/rules.js";
import { unlock } from "/page/lock.js";
import { newKey } from "/page/once.js";
import { unanswered } from "/page/online.js";
import { Back, Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { called } from "/page/payment.js";
import { fillAccount } from "/page/purse.js";
import { Slip } from "/page/slip.js";
import { clock, money, say } from "/page/words.js";

/**
 * @typedef {import("./model.js").Approval} Approval
 * @typedef {{ payment: any, approval: Approval, code: string, wrong: string, retry: () => void,
 *   go: import("./model.js").Props["go"] }} OutcomeProps
 */

/** Refusals that a guardian can override. */
const OVERRIDABLE = /^policy-(payment-cap|day-cap|payee-|category-|hours|area)/;

/**
 * The confirm screen's buttons for paying as a delegate.
 * @param {{ minor: number, currency: string, isOnly: boolean, draft: () => Promise<any>, go: OutcomeProps["go"] }} props
 *   `isOnly` if the customer's own money cannot pay.
 */
export function PayFrom({ minor, currency, isOnly, draft, go }) {
  const { isBusy, problem, run } = useAction();
  const usable = family().mandates.filter((it) => it.kind === "delegation" && it.role === "spender" && it.currency === currency);
  /** @param {import("./model.js").Mandate} mandate */
  const source = (mandate) => {
    const [{ id, state, supervisor, policy }, left] = [mandate, leftToday(mandate)];
    if (state !== "active") return state === "suspended" && html`<p class="soft small">${say("family-paused-spender", supervisor)}</p>`;
    const pay = run(async () => {
      if (minor === 0) throw new Error(say("type-sum"));
      await unlock(minor);
      const payment = await draft();
      go("Online", { payment: { ...payment, key: newKey(), order: { ...payment.order, from: undefined, delegation: id } } });
    });
    const needsApproval = minor > Math.min(policy.payment_max_minor ?? Infinity, left ?? Infinity);
    return html`<button class=${isOnly ? "do sign" : "or"} disabled=${isBusy} onClick=${pay}>${say("family-pay-from", supervisor)}
      <span class="small">${needsApproval ? say("family-needs-approval") : say("family-left", { sum: money(left ?? 0, currency) })}</span></button>`;
  };
  return html`<div class="lines family-sources"><${Problem} text=${problem} />${usable.map(source)}</div>`;
}

/** @param {{ ref: string }[]} listed Returns a delegate's approved payments whose outcome was not opened yet, for the payment list. */
export const approvedPayments = (listed) => unanswered().flatMap((/** @type {any} */ payment) => {
  const approval = family().approvals.find((it) => it.id === payment.approval?.id);
  if (approval?.kind !== "delegation" || !approval.payment || listed.some((it) => it.ref === approval.payment)) return [];
  const via = { delegation: approval.mandate, owner_name: approval.supervisor.name, delegate_name: approval.spender.name };
  return [{ ...payment, ref: approval.payment, state: "settled", via }];
});

/** @param {OutcomeProps} props */
function Waiting({ payment, approval, retry, go }) {
  const { isBusy, problem, run } = useAction();
  const { state } = family().approvals.find((it) => it.id === approval.id) ?? approval;
  // Repeating the request returns the payment, or the reason why there is none.
  useEffect(() => { if (state !== "pending") retry(); }, [state]);
  const cancel = run(() => change(`/v1/approvals/${approval.id}/cancel`));
  return html`<section class="screen"><${Bar} title=${say("pay-it")} /><${Slip} name=${called(payment)}>
      <div class="lines" role="status"><${Yet}><${Icon} name="wait" />${say("family-asked")}</${Yet}>
        <${Sum} minor=${payment.amount_minor} currency=${payment.currency} /><p class="lead">${say("family-waiting", approval.supervisor)}</p>
        <p>${reason(approval.reason)}</p><p class="soft small">${say("family-waiting-why", { time: clock(approval.expires_at) })}</p></div>
      <${Problem} text=${problem} /></${Slip}>
    <${Dock}><button class="or" disabled=${isBusy} onClick=${cancel}>${say("family-cancel")}</button>
      <${Back} go=${go} text=${say("later")} /></${Dock}></section>`;
}

/** @param {OutcomeProps} props */
function Refused({ payment, code, wrong, go }) {
  const { isBusy, problem, run } = useAction();
  const { order, path, amount_minor: minor } = payment;
  const mandate = order.delegation ? findMandate(order.delegation) : guardianship();
  const canAsk = mandate?.kind === "minor" && (!path || payment.target) && OVERRIDABLE.test(code);
  const askGuardian = run(async () => {
    await fillAccount(minor);
    go("Online", { payment: { ...payment, key: newKey(), order: { ...order, ask_guardian: true } } });
  });
  return html`<section class="screen"><${Bar} title=${say("pay-it")} /><${Slip} name=${called(payment)}>
      <div class="lines" role="alert"><${Yet}>✕ ${say("nothing")}</${Yet}><${Sum} minor=${minor} currency=${payment.currency} kind="gone" />
        <p class="lead">${(mandate && refusal(code, mandate)) || wrong}</p>
        ${canAsk && html`<p class="soft">${say("family-ask-why")}</p>`}</div><${Problem} text=${problem} /></${Slip}>
    <div class="links">
      ${mandate && html`<button class="text" onClick=${() => go("FamilyMember", { mandate })}>${say("family-see-rules")}</button>`}</div>
    <${Dock}><${Back} go=${go} kind=${canAsk ? "or" : "do"} text=${say(canAsk ? "not-now" : "done")} />
      ${canAsk && html`<button class="do" disabled=${isBusy} onClick=${askGuardian}>${say("family-ask")}</button>`}</${Dock}></section>`;
}

/** @param {OutcomeProps} props A payment that a policy has held for approval or refused. */
export const Outcome = (props) => html`<${props.approval ? Waiting : Refused} ...${props} />`;

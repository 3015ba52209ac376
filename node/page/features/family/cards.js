// The home screen's cards: approval requests, payments that wait for one, invitations and unread notices.

import { html } from "/page/vendor/preact.js";
import { storage } from "/page/fallback-storage.js";
import { family } from "/page/family.js";
import { hasLock } from "/page/features/family/lock.js";
import { findMandate, isInForce } from "/page/features/family/model.js";
import { unanswered } from "/page/online.js";
import { Icon, Seal } from "/page/parts.js";
import { called } from "/page/payment.js";
import { money, say } from "/page/words.js";

/** @typedef {import("./model.js").Notice} Notice */
/** @typedef {import("./model.js").Props["go"]} Go */

/** Stores the ids of the notices that were read. */
const READ = "family.read";
/** Stores the ids of the ended mandates whose cards were dismissed. */
const DISMISSED = "family.dismissed";
const NEWS_MAX = 2;

/** @param {{ amount_minor: number, currency: string }} it */
const sum = (it) => money(it.amount_minor, it.currency);

/** @param {Notice} notice Whether it tells of a blocked payment for which approval was then requested. */
const isOverridden = ({ what, mandate, amount_minor: minor, at }) => what === "family-refused"
  && family().approvals.some((it) => it.mandate === mandate && it.amount_minor === minor && it.created_at >= at);

/** Unread notices, except those of invitations and approvals, which have their own cards. */
const unreadNotices = () =>
  family().notices.filter((it) => /paid|refused|violated|digest/.test(it.what) && !isOverridden(it)
    && !storage.getItem(READ)?.includes(it.id));

/** @param {string} [mandate] Marks this mandate's notices as read or, without one, the digest's. */
export function markRead(mandate) {
  const unread = unreadNotices().filter((it) => it.mandate !== mandate);
  storage.setItem(READ, family().notices.filter((it) => !unread.includes(it)).map((it) => it.id).join());
}

/** @param {{ name?: string, icon?: string, text: string, detail?: string, button?: string, open: () => void }} props */
const Card = ({ name, icon, text, detail, button, open }) => html`<div class="card" role="status">
  <${Seal} name=${name} children=${icon && html`<${Icon} name=${icon} />`} />
  <p>${text}${detail && html`<br /><span class="soft small">${detail}</span>`}</p>
  <div class="answers"><button class=${button ? "do" : "or"} onClick=${open}>${say(button ?? "look")}</button></div></div>`;

/** @type {(own: any, go: Go) => unknown[]} Returns the cards that need an action. */
export function urgentCards(own, go) {
  const { mandates, approvals, lock_required: isMinor } = family();
  const requests = approvals.filter((it) => own?.online && it.role === "supervisor" && it.state === "pending");
  /** @param {import("./model.js").Approval} approval */
  const request = (approval) => html`<${Card} key=${approval.id} name=${approval.spender.name} button="family-decide"
    text=${say("note-family-asked", { ...approval.spender, sum: sum(approval) })} detail=${say("to", approval.payee)}
    open=${() => go("FamilyApprove", { approval })} />`;
  /** @param {any} payment */
  const waiting = (payment) => {
    const { state } = approvals.find((it) => it.id === payment.approval.id) ?? {};
    const { name } = payment.approval.supervisor;
    const key = state === "pending" ? "family-waiting" : state === "approved" || state === "declined" ? `note-family-${state}` : "family-see-answer";
    return html`<${Card} key=${payment.key} icon="wait" text=${say(key, { name, sum: sum(payment) })}
      detail="${sum(payment)} ${say("to", { name: called(payment) })}" open=${() => go("Online", { payment })} />`;
  };
  /** @param {import("./model.js").Mandate} mandate */
  const invitation = (mandate) => html`<${Card} key=${mandate.id} name=${mandate.supervisor.name} button="look"
    text=${say(`note-family-${mandate.kind}`, mandate.supervisor)} open=${() => go("FamilyMember", { mandate })} />`;
  return [
    ...requests.map(request),
    ...unanswered().filter((/** @type {any} */ it) => it.approval).map(waiting),
    isMinor && !hasLock() && html`<${Card} key="lock" icon="lock" text=${say("family-lock-needed")} button="lock-do" open=${() => go("Lock")} />`,
    ...mandates.filter((it) => it.role === "spender" && it.state === "invited").map(invitation),
  ].filter(Boolean);
}

/** @param {Go} go Tells a spender that a mandate has ended, unless another has replaced it. */
function endedCards(go) {
  const own = family().mandates.filter((it) => it.role === "spender");
  const dismissed = storage.getItem(DISMISSED) ?? "";
  const current = own.filter(isInForce).map((it) => it.kind + it.supervisor.account);
  const ended = own.filter((it) => it.state === "revoked" && !dismissed.includes(it.id) && !current.includes(it.kind + it.supervisor.account));
  return ended.slice(0, 1).map(({ id, kind, supervisor }) => {
    const dismiss = () => {
      storage.setItem(DISMISSED, `${dismissed},${id}`);
      go("Home");
    };
    return html`<${Card} key=${id} name=${supervisor.name} text=${say(`family-ended-${kind}`, supervisor)} button="done" open=${dismiss} />`;
  });
}

/** @param {Go} go Returns the newest unread notice of each mandate. */
export function noticeCards(go) {
  /** @param {Notice} notice */
  const news = (notice) => {
    const mandate = findMandate(notice.mandate);
    // An offline phone cannot know that its mandate was paused or ended.
    const isLate = notice.what === "family-violated" && (mandate?.state === "revoked" || mandate?.offline.stopped_for === "policy-suspended");
    return html`<${Card} key=${notice.id} name=${notice.name} icon=${mandate ? undefined : "wait"}
      text=${say(isLate ? "family-paid-late" : `note-${notice.what}`, { ...notice, sum: sum(notice) })}
      detail=${notice.payee && say("to", { name: notice.payee })}
      open=${() => (mandate ? go("FamilyLog", { mandate }) : go("FamilyDigest", { weeksAgo: 1 }))} />`;
  };
  const unread = unreadNotices();
  const newest = unread.filter((notice) => notice === unread.find((it) => it.mandate === notice.mandate));
  return [...endedCards(go), ...newest.slice(0, NEWS_MAX).map(news)];
}

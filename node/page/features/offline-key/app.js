// Offline payments under a policy: a delegate's buttons on the confirm screen, a minor's checks, and the status of both.

import { html } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { askKey, family } from "/page/family.js";
import { findMandate, guardianship, isInForce, leftToday, useAction } from "/page/features/family/model.js";
import { balanceOf, enrol, keyOf, pay } from "/page/features/offline-key/keys.js";
import { brokenRule } from "/page/features/offline-key/rules.js";
import { loadFeature } from "/page/lazy.js";
import { unlock } from "/page/lock.js";
import { money, say } from "/page/words.js";

export { refreshKeys } from "/page/features/offline-key/keys.js";

/** @typedef {import("../family/model.js").Mandate} Mandate */

/** Loads the shared styles and words. */
export const ready = () => loadFeature("family");

/** @type {(word: string, mandate: Mandate, minor?: number) => string} */
const phrase = (word, { supervisor, currency, offline }, minor = offline.limit_minor) =>
  say(word, { name: supervisor.name, sum: money(minor, currency) });

/** @param {{ payee: string, minor: number, now: number }} payment Returns why a minor may not sign it, if so. */
export function minorRefusal(payment) {
  const mandate = guardianship();
  const rule = mandate && brokenRule(mandate, payment);
  return rule ? phrase(rule, mandate) : "";
}

/** Returns why a minor has no offline limit, if that is the guardian's doing. */
export function whyOnlineOnly() {
  const mandate = guardianship();
  if (mandate?.offline.limit_minor !== 0) return "";
  if (mandate.state === "suspended") return phrase("offline-paused", mandate);
  return phrase(mandate.offline.stopped_for ? "offline-stopped-spender" : "offline-never", mandate);
}

/** @param {number} minor Whether a minor's daily cap has room for this amount only in the money set aside offline. */
export const needsReserve = (minor) => minor > (guardianship()?.left_today_minor ?? Infinity);

/**
 * Recalls money that is set aside offline, if the daily cap has room for an online payment only without it.
 * @param {string | undefined} delegation
 * @param {number} minor
 * @returns {Promise<string[]>} The entries to send with the payment.
 */
export async function recallForDailyCap(delegation, minor) {
  const mandate = delegation ? findMandate(delegation) : guardianship();
  const [lacking, slot] = [minor - (mandate?.left_today_minor ?? Infinity), mandate && keyOf(mandate)?.slot];
  if (!mandate || lacking <= 0 || minor > (leftToday(mandate) ?? 0) || (delegation && !slot)) return [];
  return askKey(slot, "/v1/recall", { amount_minor: lacking }).then((it) => it.entries, () => []);
}

/**
 * The confirm screen's buttons for paying with a delegate key.
 * @param {{ asked: any, order: object, minor: number, now: number, isOnline: boolean, isOnly: boolean, look: () => Promise<void>,
 *   go: (screen: string, props: object) => void }} props `isOnly` if the customer's own money cannot pay.
 */
export function PayOffline({ asked, order, minor, now, isOnline, isOnly, look, go }) {
  const { isBusy, problem, run } = useAction();
  const usable = family().mandates.filter((it) => it.kind === "delegation" && it.role === "spender" && it.currency === asked.currency);
  /** @param {Mandate} mandate */
  const source = (mandate) => {
    const key = keyOf(mandate);
    const balance = balanceOf(key);
    const most = balance?.[asked.takes_parts ? "can_pay_in_parts_minor" : "can_pay_now_minor"] ?? 0;
    const rule = brokenRule(mandate, { payee: asked.payee, minor, now }) || (most === 0 ? "offline-none" : minor > most && "offline-most");
    // Online, the key pays only when the rest of the daily cap is too little.
    if (isOnline && (rule || minor <= (mandate.left_today_minor ?? Infinity))) return null;
    if (rule || !key) return html`<p class="soft small">${phrase(rule || "offline-none", mandate, most)}</p>`;
    const sign = run(async () => {
      if (minor === 0) throw new Error(say("type-sum"));
      await unlock(minor);
      const payment = await pay(key, order);
      await look();
      go("Detail", { payment, isFresh: true, isSigned: true });
    });
    return html`<button class=${isOnly ? "do sign" : "or"} disabled=${isBusy} onClick=${sign}>${phrase("family-pay-from", mandate)}
      <span class="small">${phrase("offline-left", mandate, balance.left_minor)}</span></button>`;
  };
  const sources = usable.filter(isInForce).map(source).filter(Boolean);
  return sources.length > 0 && html`<div class="lines family-sources"><${Problem} text=${problem} />${sources}</div>`;
}

/** @param {{ mandate: Mandate }} props */
export function OfflineStatus({ mandate }) {
  const { isBusy, problem, run } = useAction();
  const { role, state, policy, offline: { limit_minor: limit, reserved_minor: reserved, stopped_for: cause, key } } = mandate;
  const notes = [
    reserved > 0 && phrase(reserved > limit ? "offline-returning" : "offline-reserved", mandate, reserved),
    state === "active" && !cause && limit < policy.offline_max_minor && phrase("offline-bounded", mandate),
  ].filter(Boolean);
  const isElsewhere = role === "spender" && key && limit > 0 && !keyOf(mandate);
  return html`<${Problem} text=${problem || (cause && isInForce(mandate) && phrase(`offline-stopped-${role}`, mandate))} />
    ${notes.length > 0 && html`<p class="soft small">${notes.join(" ")}</p>`}
    ${isElsewhere && html`<button class="or" disabled=${isBusy} onClick=${run(() => enrol(mandate))}>${say("offline-move")}</button>`}`;
}

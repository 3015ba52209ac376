// One delegation or guardianship: its rules, and accepting, suspending, resuming and revoking it.

import { html, useEffect } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { offlineFeature, refreshFamily } from "/page/family.js";
import { openLock } from "/page/features/family/lock.js";
import { change, findMandate, isInForce, leftToday, otherName, pathOf, useAction } from "/page/features/family/model.js";
import { Rules } from "/page/features/family/rules.js";
import { unlock } from "/page/lock.js";
import { Back, Bar, Dock, Seal } from "/page/parts.js";
import { money, say } from "/page/words.js";

/** @typedef {import("./model.js").Mandate} Mandate */

/** @param {{ mandate: Mandate }} props */
function Today({ mandate }) {
  const [{ spent_today_minor: spent, currency }, left] = [mandate, leftToday(mandate)];
  return html`<div><p class="head"><b>${say("family-state-active", { sum: money(spent, currency) })}</b>
    ${left !== null && say("family-left", { sum: money(left, currency) })}</p>
    ${left !== null && html`<progress class="family-bar" aria-hidden="true" value=${spent} max=${spent + left || 1} />`}</div>`;
}

/** @param {Mandate} mandate Explains every state but `active`. */
function statusKey({ kind, role, state, suspended_for: cause }) {
  if (state === "invited") return role === "supervisor" ? "family-invited" : `family-invitation-${kind}`;
  if (state === "suspended") return cause === "lost_device" ? "family-paused-lost" : `family-paused-${role}`;
  return `family-state-${state}`;
}

/** @param {import("./model.js").Props & { mandate: Mandate }} props */
export function FamilyMember({ mandate: opened, go }) {
  const mandate = findMandate(opened.id) ?? opened;
  // A change of the balance does not wake the query that waits at the bank.
  useEffect(() => { refreshFamily().catch(() => {}); }, []);
  const { kind, role, state } = mandate;
  const { isBusy, problem, run } = useAction();
  const [name, isSupervisor, isInvited] = [otherName(mandate), role === "supervisor", state === "invited"];
  /** @param {string} action */
  const button = (action, style = "or") => html`<button key=${action} class=${style} disabled=${isBusy} onClick=${run(async () => {
    if (action === "revoke" && !confirm(say(`family-revoke-${kind}-${role}`, { name }))) return;
    // Suspending a minor needs the lock too, because it lets them reset their PIN.
    if (action !== "decline") await (action === "accept" && kind === "minor" ? openLock() : unlock());
    await change(`${pathOf(mandate)}/${action}`);
    if (action === "revoke" || action === "decline") go("Family");
  })}>${say(`family-${action}`)}</button>`;
  const canEdit = isSupervisor && (isInvited || isInForce(mandate));
  const canRevoke = !mandate.is_mandatory && (canEdit || (kind === "delegation" && isInForce(mandate)));
  return html`<section class="screen"><${Bar} title=${say("family")}>
      <button class="text" onClick=${() => go("FamilyLog", { mandate })}>${say("family-log")}</button></${Bar}>
    <div class="body grows"><div class="whom"><${Seal} name=${name} />
        <div><p class="name">${name}</p><p class="soft small">${say(`family-${kind}-${role}`)}</p></div></div>
      ${state === "active"
        ? html`<${Today} mandate=${mandate} />`
        : html`<p class="note problem" role="status">${say(statusKey(mandate), { name })}</p>`}
      ${isSupervisor && typeof mandate.balance_minor === "number" && html`<div class="steps"><p class="head"><span>${say("family-balance")}</span>
        <b class="lead">${money(mandate.balance_minor, mandate.currency)}</b></p>
        <button class="or" onClick=${() => go("PayTo", { who: mandate.spender.account, name, typed: { memo: say("family-pocket") } })}>${say("family-send")}</button></div>`}
      ${offlineFeature && html`<${offlineFeature.OfflineStatus} mandate=${mandate} />`}
      <${Rules} mandate=${mandate} />${mandate.is_mandatory && html`<p class="soft small">${say("family-error-guardian-required")}</p>`}
      <div class="links">${canRevoke && button("revoke", "text")}</div></div>
    <${Dock}><${Problem} text=${problem} /><${Back} go=${go} to="Family" />
      ${isInvited && !isSupervisor && [button("decline"), button("accept", "do")]}
      ${canEdit && !isInvited && button(state === "active" ? "suspend" : "resume")}
      ${canEdit && html`<button class="do" onClick=${() => go("FamilyRules", { mandate })}>${say("family-edit")}</button>`}</${Dock}></section>`;
}

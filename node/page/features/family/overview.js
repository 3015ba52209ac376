// The list of family members, and the first step of an invitation.

import { html, useEffect } from "/page/vendor/preact.js";
import { Copy, Problem } from "/page/codes.js";
import { refreshFamily } from "/page/family.js";
import { isInForce, otherName } from "/page/features/family/model.js";
import { Picker } from "/page/features/family/picker.js";
import { isLocked } from "/page/lock.js";
import { isNotified } from "/page/notify.js";
import { Back, Bar, Dock, Icon, Seal } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { Code } from "/page/qr-code.js";
import { money, say } from "/page/words.js";

/** @typedef {import("./model.js").Props} Props */

const INVITATION_POLL_MS = 2000;

/** @param {{ mark: unknown, title: string, text: string, open: () => void }} props */
const Item = ({ mark, title, text, open }) => html`<button class="family-item" onClick=${open}>${mark}
  <span><b>${title}</b><span class="soft small">${text}</span></span><${Icon} name="next" /></button>`;

/** @param {Props} props */
export function Family({ family, account, go }) {
  useEffect(() => { refreshFamily().catch(() => {}); }, []);
  /** @param {import("./model.js").Mandate} mandate */
  const member = (mandate) => {
    const { id, kind, role, state, currency } = mandate;
    const status = say(`family-state-${state}`, { sum: money(mandate.spent_today_minor, currency) });
    return html`<${Item} key=${id} mark=${html`<${Seal} name=${otherName(mandate)} />`} title=${otherName(mandate)}
      text="${say(`family-${kind}-${role}`)} · ${status}" open=${() => go("FamilyMember", { mandate })} />`;
  };
  /** @type {(icon: string, word: string, screen: string, props?: object) => unknown} */
  const link = (icon, word, screen, props) => html`<${Item} mark=${html`<${Icon} name=${icon} />`} title=${say(`family-${word}`)}
    text=${say(`family-${word}-why`)} open=${() => go(screen, props)} />`;
  const supervises = family.mandates.some((it) => it.role === "supervisor" && isInForce(it));
  return html`<section class="screen"><${Bar} title=${say("family")} /><div class="body grows">
    ${family.mandates.length > 0
      ? html`<div class="note">${family.mandates.map(member)}</div>`
      : html`<p class="name">${say("family-intro")}</p>`}
    ${!account && html`<p class="away"><${Icon} name="off" />${say("family-needs-network")}</p>`}
    <div>${supervises && link("wait", "digest", "FamilyDigest")}
      ${!family.lock_required && link("cash", "add-delegation", "FamilyInvite", { kind: "delegation" })}
      ${!family.lock_required && link("shield", "add-minor", "FamilyInvite", { kind: "minor" })}
      ${link("code", "my-code", "FamilyCode")}
      ${supervises && !platform.isLoopback && !isNotified() && link("say", "notify", "Notify")}
      ${supervises && !platform.isLoopback && !isLocked() && link("lock", "lock", "Lock")}</div></div>
    <${Dock}><${Back} go=${go} /></${Dock}></section>`;
}

/** @param {Props & { kind: string }} props */
export function FamilyInvite({ kind, list, balance, go }) {
  /** @param {import("./model.js").Party} spender */
  const picked = (spender) => go("FamilyRules", { mandate: { kind, spender, currency: balance.currency, payee_names: {} } });
  return html`<${Picker} title=${say(`family-add-${kind}`)} hint=${say("family-pick-why")} list=${list} picked=${picked}
    back=${() => go("Family")} />`;
}

/**
 * Shows the account to the person who invites, and opens the invitation when it arrives.
 * @param {Props} props
 */
export function FamilyCode({ family, account, go }) {
  const mandate = family.mandates.find((it) => it.state === "invited" && it.role === "spender");
  useEffect(() => { if (mandate) go("FamilyMember", { mandate }); }, [mandate]);
  useEffect(() => {
    const timer = setInterval(() => refreshFamily().catch(() => {}), INVITATION_POLL_MS);
    return () => clearInterval(timer);
  }, []);
  return html`<section class="screen"><${Bar} title=${say("family-my-code")} /><div class="middle">${account
    ? html`<div class="bill"><p class="stub lead">${account.name}</p><${Code} text=${account.account} /></div>
      <p>${say("family-my-code-why")}</p><${Copy} text=${account.account} label=${say("family-copy")} />`
    : html`<${Problem} text=${say("not-reached")} />`}</div>
    <${Dock}><${Back} go=${go} to="Family" /></${Dock}></section>`;
}

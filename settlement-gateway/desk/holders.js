// Customers who log in online, by phone number and password: who has applied, and how somebody logs in.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Alike } from "/desk/alike.js";
import { Both } from "/desk/both.js";
import { Tier } from "/desk/currency-limits.js";
import { useData } from "/desk/data.js";
import { useSettled } from "/desk/find.js";
import { GuardianOf, bounded } from "/desk/guardians.js";
import { useOwner } from "/desk/owner.js";
import { Facts, Moment, Offer, short } from "/desk/parts.js";
import { say } from "/desk/words.js";

/** Somebody who has applied, or nothing once that is decided. */
const useApplicant = (holder) => useData(holder ? at(["holders"]) : null).data?.holders.find((it) => it.id === holder);

/** What somebody is called. Whoever was taken has an account of the same number. */
export function HolderName({ holder, links }) {
  const applicant = useApplicant(holder);
  const { data: owner } = useOwner({ holder });
  if (applicant) return html`${applicant.name} <span class="soft">${applicant.phone}</span>`;
  if (!owner) return html`<span class="soft">${short(holder)}</span>`;
  return links ? html`<a href=${to(["customers", owner.account])}>${owner.name}</a>` : owner.name;
}

/** Who becomes a guardian: the clerk compares the name before anybody reads somebody else's accounts. */
function Guardian({ phone = "" }) {
  const typed = useSettled(phone.trim());
  const found = useData(typed ? at(["holders"], { phone: typed }) : null).data?.holders[0];
  return found && html`<p class="note" role="status">${say("guardian-is", { name: found.name, phone: found.phone })}</p>`;
}

/** Warns beside a form or a deed: of somebody whose name or number is much like another's, and of a guardian who allows less. */
export function Doubts({ kind, parts, owner }) {
  const applicant = useApplicant(parts.holder);
  if (kind === "accounts-merge") return html`<${Both} stays=${parts.account} goes=${parts.other?.account ?? parts.other} />`;
  if (kind === "holders-guard") return html`<${Guardian} phone=${parts.phone} />`;
  if (kind === "limits" || kind === "invitations") return owner && html`<${GuardianOf} owner=${owner} />`;
  if (kind === "holders") return owner && html`<${Alike} phone=${parts.phone} self=${[owner.account]} />`;
  return applicant && html`<${Alike} name=${applicant.name} phone=${applicant.phone} self=${[applicant.id]} />`;
}

/** Whoever logs in by an account, with nothing in it if nobody does; nothing at all until that is known. */
function useLogin({ account }) {
  const { data } = useData(at(["holders"], { account }));
  return data && (data.holders[0] ?? {});
}

/** Who looks after a customer, and whom the customer looks after. */
export function LooksAfter({ owner }) {
  const { guardian, wards } = useLogin(owner) ?? {};
  const all = (people) => people.map((it) => bounded(it, owner.currency)).join("; ");
  return html`${guardian && html`<p>${say("guardian")}: ${all([guardian])}</p>`}${wards && html`<p>${say("wards")}: ${all(wards)}</p>`}`;
}

/** Gives a customer a guardian, or ends that. */
export function GuardianDeeds({ owner }) {
  const login = useLogin(owner);
  const { id: holder, status, guardian, wards } = login ?? {};
  if (guardian) return html`<${Offer} kind="holders-unguard" holder=${holder} />`;
  if (!login || owner.closed || wards) return null;
  return status === "active" ? html`<${Offer} kind="holders-guard" holder=${holder} />` : html`<span class="soft small">${say("guard-needs-login")}</span>`;
}

/** Whether a customer logs in online, and what can be done about it. */
export function Login({ owner }) {
  const login = useLogin(owner);
  const known = useData(at(["accounts", owner.account, "details"])).data;
  if (!login) return html`<li class="card"><h2>${say("online")}</h2><p class="soft">${say("loading")}</p></li>`;
  const { id: holder, phone, tier, status, pays_from: paysFrom } = login;
  const offer = (kind, about) => html`<${Offer} kind=${kind} holder=${holder} ...${about} />`;
  return html`<li class="card"><h2>${say("online")}</h2>
    <p>${say(`online-${status ?? "none"}`)}</p>
    ${holder && html`<${Facts} of=${[[say("field-phone"), phone || say("phone-unknown")], [say("field-tier"), html`<${Tier} tier=${tier} currency=${owner.currency} />`],
      [say("pays-from"), paysFrom && html`<${Moment} at=${paysFrom} />`]]} />`}
    ${!holder && !owner.closed && html`<p class="buttons"><${Offer} kind="holders" account=${owner.account} phone=${known?.phone} email=${known?.email} /></p>`}
    ${status === "active" && html`<p class="buttons">${offer("holders-link")}${offer("holders-tier", { tier })}${offer("holders-end")}${login.accounts?.length > 1 && offer("holders-release", { account: owner.account })}
      ${paysFrom && offer("holders-admit")}</p>`}
  </li>`;
}

// An account's link to a savings account in the core, and what the author and the approver of a change to it must see.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { useSettled } from "/desk/find.js";
import { Customer } from "/desk/owner.js";
import { Facts, Offer } from "/desk/parts.js";
import { dateOf, shortDay } from "/desk/when.js";
import { say, sentence } from "/desk/words.js";

/**
 * @typedef {{ is_offered: boolean, core_id: string | null, core_number: string | null, core_name: string | null, linked_at: number | null }} Link
 * @typedef {{ number: string, name: string, currency: string, is_active: boolean, linked_to: string | null }} CoreAccount
 * @typedef {{ account: string, name: string, currency: string }} Owner
 */

const REFRESH_MS = 10_000;

/** @type {(account: string | undefined) => Link | undefined} */
const useLink = (account) => useData(account ? at(["accounts", account, "savings"]) : null, REFRESH_MS).data;

/** A restore can lose the number and the name, but not the core's own ID. @param {Link} link */
const describe = (link) => html`<b class="sum">${link.core_number || link.core_id}</b> ${link.core_name}`;

/** Nothing unless the bank has connected its core. @param {{ account: string }} props */
export function SavingsLink({ account }) {
  const link = useLink(account);
  if (!link?.is_offered) return null;
  const state = link.linked_at === null ? say("savings-none")
    : html`${describe(link)} <span class="soft">· ${say("savings-linked", { day: shortDay(dateOf(link.linked_at)) })}</span>`;
  return html`<p class="buttons"><span>${say("savings-account")} ${state}</span>
    <${Offer} kind=${link.core_id === null ? "accounts-link-savings" : "accounts-unlink-savings"} account=${account} /></p>`;
}

/** Returns why a savings account cannot be linked, if so. @type {(found: CoreAccount, owner: Owner) => string | false} */
function whyNot({ linked_to: other, is_active: isActive, currency }, owner) {
  if (other) return say(other === owner.account ? "savings-same" : "savings-taken");
  if (!isActive) return say("savings-inactive");
  return currency !== owner.currency && say("savings-other-currency", { currency, own: owner.currency });
}

/**
 * Looks up the number that is being typed. The savings account can be linked unless there is an `obstacle`.
 * @type {(typed: string | undefined, owner: Owner | undefined) => { found?: CoreAccount, obstacle: string | false }}
 */
export function useCoreAccount(typed, owner) {
  const wanted = typed?.trim();
  const number = useSettled(wanted);
  const { data: found, problem } = useData(number ? at(["core-accounts"], { number }) : null);
  if (number !== wanted || !owner || !(found || problem)) return { obstacle: say("savings-looking") };
  return found ? { found, obstacle: whyNot(found, owner) } : { obstacle: sentence(problem.message) };
}

/** Cores often write names in capitals, with titles' dots, or family name first. @param {string} name */
const comparable = (name) => name.normalize().toLowerCase().split(/[\s.,]+/).filter(Boolean).sort().join(" ");

/** Puts the core's name for a savings account beside the customer's own. @param {{ name: string, owner: Owner }} props */
export function HolderNames({ name, owner }) {
  const isSame = comparable(name) === comparable(owner.name);
  return html`<div class="note ${isSame ? "" : "doubt"}" role="status">
    <div class="across names"><${Facts} of=${[[say("field-core_name"), name], [say("savings-own-name"), owner.name]]} /></div>
    <p>${say(isSame ? "savings-names-match" : "savings-names-differ")}</p></div>`;
}

/** Shows the result of `useCoreAccount`. @param {{ found?: CoreAccount, obstacle: string | false, isSaid: boolean, owner: Owner }} props */
export function FoundSavings({ found, obstacle, isSaid, owner }) {
  if (found && !obstacle) return html`<${HolderNames} name=${found.name} owner=${owner} />`;
  const other = found?.linked_to !== owner?.account && found?.linked_to;
  return (!isSaid || other) && html`<p class="note" role="status">${!isSaid && obstacle} ${other && html`<${Customer} account=${other} numbered />`}</p>`;
}

/** Names the link that a change request would end. @param {{ kind: string, account?: string }} props */
export function SavingsNote({ kind, account }) {
  const link = useLink(kind.endsWith("link-savings") ? account : undefined);
  return link?.core_id && html`<p class="note">${say(kind === "accounts-link-savings" ? "savings-replaces" : "savings-ends")} ${describe(link)}</p>`;
}

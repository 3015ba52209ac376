// An account at a glance, beside everything that is decided about it.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { deedName } from "/desk/facts.js";
import { apart } from "/desk/find.js";
import { understand, withTotal } from "/desk/kinds.js";
import { Facts, Moment } from "/desk/parts.js";
import { money, say } from "/desk/words.js";

/** So many deeds say what is usual for a customer. */
const LOOKED_AT = 50;
/** So many of them are shown. */
const SHOWN = 5;

/** Earlier deeds about a customer or a device, or of all if it is about nobody. */
export const useLast = (about) => useData(at(["change-requests"], { about, limit: LOOKED_AT })).data?.deeds ?? [];

/** What an account holds, as pairs. */
export const holdings = (owner) => [
  [say("balance"), money(owner.balance_minor, owner.currency)],
  [say("reserved"), money(owner.reserved_minor, owner.currency)],
  [say("advance-lent-to"), owner.advance_minor > 0 && money(owner.advance_minor, owner.currency)],
  [say("pending"), owner.pending_minor > 0 && money(owner.pending_minor, owner.currency)],
  [say("owes"), owner.owes_minor > 0 && money(owner.owes_minor, owner.currency)],
];

export function Purse({ owner, last, device }) {
  // Where they would push the form off the screen, they are a tap away.
  const [isWide] = useState(() => matchMedia("(min-width: 64rem)").matches);
  const details = useData(at(["accounts", owner.account, "details"])).data;
  const line = (deed) => {
    const { kind, parts } = understand(deed);
    const minor = parts.amount_minor ?? parts.corrected_minor ?? parts.limit_minor ?? withTotal(parts).total_minor;
    return html`<li><a href=${to(["deeds", deed.id])}>${deedName(kind, deed.path)}</a> <span class="sum">${minor !== undefined && money(minor, owner.currency)}</span>
      <span class="soft small"><${Moment} at=${deed.created_at} /> · ${say(`state-${deed.status}`)}</span></li>`;
  };
  const limit = device?.standing && money(device.standing.limit_minor, owner.currency);
  return html`<aside class="card purse" aria-label=${owner.name}>
    <h2><a href=${to(["customers", owner.account])}>${owner.name}</a></h2><p class="soft small">${apart({ ...owner, details })}</p><${Facts} of=${[...holdings(owner), [say("limit-now"), limit]]} />
    ${last.length > 0 && html`<details open=${isWide}><summary>${say("last-deeds")}</summary><ul class="lines">${last.slice(0, SHOWN).map(line)}</ul></details>`}
  </aside>`;
}

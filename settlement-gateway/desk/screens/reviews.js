// Reviews: of devices that promised the same money twice, and of payments.

import { html } from "/page/vendor/preact.js";
import { to } from "/desk/address.js";
import { DebtList } from "/desk/debts.js";
import { Moment, Title, given, short } from "/desk/parts.js";
import { ReviewList } from "/desk/risk.js";
import { Table } from "/desk/table.js";
import { bankTime, isDue, useCases } from "/desk/tasks.js";
import { now } from "/desk/when.js";
import { say } from "/desk/words.js";

const EVERY_MS = 20_000;

/** Closed, or when it can be. */
export function Stage({ of }) {
  if (of.closed) return html`<span class="soft">${say("review-closed")} <${Moment} at=${of.closed} /></span>`;
  if (isDue(of)) return html`<b class="due">${say("review-due")}</b>`;
  return html`${say("review-open")} ${of.claim_until && html`<${Moment} at=${of.claim_until} />`}`;
}

/** Bank time that is so far behind is explained, seconds. */
const BEHIND_S = 600;

export const BankTime = () => now() - bankTime() > BEHIND_S && html`<p class="note">${say("bank-time")} <b><${Moment} at=${bankTime()} /></b>. ${say("bank-time-why")}</p>`;

export function Reviews({ place }) {
  const asked = useCases(EVERY_MS);
  // What can be closed comes first, what is closed last.
  const rank = (it) => (isDue(it) ? 0 : it.closed ? 2 : 1);
  const columns = [
    { name: say("customer"), kind: "main", show: (it) => it.name ?? short(it.author) },
    { name: say("opened"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("state"), kind: "wide", show: (it) => html`<${Stage} of=${it} />` },
  ];
  return html`<${Title} text=${say("screen-reviews")} />
    <h2>${say("payment-reviews")}</h2><${ReviewList} />
    <h2>${say("device-reviews")}</h2><p class="soft">${say("about-reviews")}</p><${BankTime} />
    ${given(asked, ({ cases }) => html`<${Table} label=${say("screen-reviews")} rows=${[...cases].sort((a, b) => rank(a) - rank(b) || b.created_at - a.created_at)} columns=${columns}
      href=${(it) => to(["reviews", it.author])} empty=${say("no-reviews")} />`)}
    <${DebtList} place=${place} />`;
}

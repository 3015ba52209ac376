// A payout as its approver sees it: its name, its rows, and any doubt.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { short } from "/desk/parts.js";
import { number, say } from "/desk/words.js";

/** Warns of a list that was just paid under another name. @param {{ status: string, same_as?: string }} payout */
export const SameAs = ({ status, same_as: name }) => status === "draft" && name && html`<p class="note doubt">${say("payout-same-as", { name })}</p>`;

/** @param {{ id: string }} props */
export function PayoutLine({ id }) {
  const { data } = useData(at(["payouts", id]));
  if (!data) return short(id);
  const counts = { payees: number(data.due.rows + data.paid.rows), failed: number(data.failed.rows) };
  return html`<a href=${to(["payouts", id])}>${data.name}</a> <span class="soft">${say("payout-counts", counts)}</span><${SameAs} ...${data} />`;
}

// Names and states that the interbank screens share.

import { html } from "/page/vendor/preact.js";
import { memberLink, useMembers } from "/desk/interbank/state.js";
import { say } from "/desk/words.js";

/** @import { Member, Settlement } from "/desk/interbank/state.js" */

/** Each state of a link or settlement, with its mark and style. @type {Record<string, string[]>} */
const MARKS = {
  connecting: ["◔", "waits"], up: ["●", "done"], down: ["✕", "refused"], conflict: ["!", "refused"], suspended: ["✕", "refused"],
  removed: ["–", ""], due: ["○", "waits"], sent: ["◔", "waits"], short: ["!", "refused"], settled: ["✓", "done"], closed: ["✓", "done"],
};

/** @param {string} state @param {string} text */
function marked(state, text) {
  const [mark, style] = MARKS[state] ?? ["?", ""];
  return html`<span class="state ${style}"><span aria-hidden="true">${mark}</span> ${say(text)}</span>`;
}

/** @param {{ member: Member }} props */
export const MemberState = ({ member: { link, status, error } }) =>
  html`${link === "up" && error ? marked("conflict", "member-error") : marked(link, `member-link-${link}`)} ${status === "suspended" && marked(status, "member-suspended")}`;

/** @param {{ settlement: Settlement }} props */
export const SettlementState = ({ settlement: { status, direction } }) =>
  marked(status, status === "due" || status === "sent" ? `settlement-${direction}-${status}` : `settlement-${status}`);

/** Shards share a name, so the number is always shown. @param {{ of: { bank: number, name: string, is_shard?: boolean } }} props */
export const BankName = ({ of }) => html`${of.name} <span class="soft small sum">${say(of.is_shard ? "shard-number" : "member-number", { number: of.bank })}</span>`;

/** Names the member of a change request, which may have left since. @param {{ bank: string, isLink?: boolean }} props */
export function MemberName({ bank, isLink }) {
  /** @type {Member[]} */
  const members = useMembers().data?.members ?? [];
  const member = members.find((it) => it.bank === Number(bank));
  if (!member) return say("bank-number", { number: bank });
  return isLink ? html`<a href=${memberLink(member)}><${BankName} of=${member} /></a>` : html`<${BankName} of=${member} />`;
}

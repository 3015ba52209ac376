// The table of members, and one member's page.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { BankName, MemberState } from "/desk/interbank/parts.js";
import { SettlementHistory } from "/desk/interbank/settlements.js";
import { memberLink, useMembers } from "/desk/interbank/state.js";
import { Facts, Moment, Offer, Problem, Title, given } from "/desk/parts.js";
import { Action } from "/desk/rails/action.js";
import { Table } from "/desk/table.js";
import { money, number, say, sentence, typedSum } from "/desk/words.js";

/**
 * @import { Member, Position } from "/desk/interbank/state.js"
 * @import { Column, Place } from "/desk/rails/state.js"
 */

/** @param {{ position: Position }} props */
function CapUse({ position: { currency, cap_minor: cap, advanced_minor: advanced } }) {
  if (!cap) return html`<span class="soft sum">${say(cap === null ? "cap-unlimited" : "cap-zero")}</span>`;
  const percent = Math.floor((100 * advanced) / cap);
  return html`<span class="sum" title=${say("cap-use", { used: money(advanced, currency), cap: money(cap, currency) })}>
    <span class="gauge" aria-hidden="true"><i style=${{ width: `${Math.min(percent, 100)}%` }}></i></span> ${percent}%</span>`;
}

/** @param {{ position: Position }} props */
const Agreement = ({ position: { is_agreed: isAgreed } }) => (isAgreed === null
  ? html`<span class="soft sum">${say("figures-unknown")}</span>`
  : html`<span class="sum ${isAgreed ? "sure" : "due"}">${say(isAgreed ? "figures-agreed" : "figures-differ")}</span>`);

/** @param {Member} member */
const nextWindow = ({ next_window_at: next }) => (next ? html`<${Moment} at=${next} />` : say("member-no-windows"));

/** Lists one row for each member and currency. @param {{ members: Member[] }} props */
export function MemberTable({ members }) {
  const rows = members.flatMap((member) => (member.positions.length > 0 ? member.positions : [undefined])
    .map((position) => ({ ...member, id: `${member.bank} ${position?.currency}`, position })));
  /** @param {Position} it */
  const waiting = (it) => it.pending_minor > 0 && html` <span class="due small waiting">${say("member-waiting", { sum: money(it.pending_minor, it.currency) })}</span>`;
  /** @type {Column<Member & { position?: Position }>[]} */
  const columns = [
    { name: say("field-member"), kind: "main", show: (it) => html`<${BankName} of=${it} />` },
    { name: say("state"), kind: "wide", show: (it) => html`<${MemberState} member=${it} />` },
    { name: say("we-owe"), kind: "sum", show: ({ position: it }) => it && money(it.due_to_minor, it.currency) },
    { name: say("owes-us"), kind: "sum", show: ({ position: it }) => it && money(it.due_from_minor, it.currency) },
    { name: say("cap-used"), kind: "named", show: ({ position: it }) => it && html`<${CapUse} position=${it} />${waiting(it)}` },
    { name: say("member-figures"), kind: "named", show: ({ position: it }) => it && html`<${Agreement} position=${it} />` },
    { name: say("member-next-window"), kind: "named", show: nextWindow },
  ];
  return html`<${Table} label=${say("members")} rows=${rows} columns=${columns} href=${memberLink} empty=${say("members-none")} />`;
}

/** @param {{ member: Member, position: Position }} props */
function PositionCard({ member, position }) {
  const { currency, cap_minor: cap, pending_minor: pending } = position;
  /** @param {number | null} minor */
  const sum = (minor) => minor !== null && html`<span class="sum">${money(minor, currency)}</span>`;
  const isDifferent = position.is_agreed === false;
  return html`<section class="card amounts"><h2>${currency}</h2>
    <${Facts} of=${[
      [say("we-owe"), sum(position.due_to_minor)],
      [say("member-uncleared"), sum(position.uncleared_minor)],
      [say("owes-us"), sum(position.due_from_minor)],
      [say("member-advanced"), sum(position.advanced_minor)],
      [say("member-pending"), sum(pending)],
      [say("member-written-off"), position.written_off_minor > 0 && sum(position.written_off_minor)],
      [say("member-cap"), cap === null ? say("cap-unlimited") : sum(cap)],
      [say("cap-used"), Boolean(cap) && html`<${CapUse} position=${position} />`],
      [say("member-figures"), html`<${Agreement} position=${position} />`],
      [say("member-says-payable"), isDifferent && sum(position.member_due_from_minor)],
      [say("member-says-receivable"), isDifferent && sum(position.member_due_to_minor)],
    ]} />
    ${isDifferent && html`<p class="soft">${say("about-figures-differ")}</p>`}
    ${pending > 0 && member.status === "active" && html`<p class="due">${say("about-member-pending")}</p>`}
    ${member.windows.length === 0 && html`<p class="buttons">
      ${position.due_to_minor > 0 && html`<${Offer} kind="settle_window" bank=${member.bank} currency=${currency} amount_minor=${typedSum(position.due_to_minor, currency)} />`}
      ${position.due_from_minor > 0 && html`<${Offer} kind="receive_window" bank=${member.bank} currency=${currency} />`}
      ${position.due_from_minor > 0 && member.link === "removed" && member.status === "suspended" && html`<${Offer} kind="members-write-off" member=${member.bank} currency=${currency} amount_minor=${typedSum(position.due_from_minor, currency)} />`}</p>`}</section>`;
}

/** @param {{ member: Member, place: Place }} props */
function Body({ member, place }) {
  const { bank, link, error, last_exchange_at: last } = member;
  const isSuspended = member.status === "suspended";
  const notes = [(link === "down" || link === "conflict") && say(`about-member-${link}`), error && sentence(error)].filter(Boolean);
  return html`${notes.length > 0 && html`<div class="note problem">${notes.map((it) => html`<p>${it}</p>`)}</div>`}
    ${isSuspended && link !== "removed" && html`<p class="note doubt">${say("about-member-suspended")}</p>`}
    <${Facts} of=${[
      [say("number"), say(member.is_shard ? "shard-number" : "bank-number", { number: bank })],
      [say("member-last-exchange"), last ? html`<${Moment} at=${last} />` : say("member-no-exchange")],
      [say("member-unacknowledged"), member.unacknowledged > 0 && number(member.unacknowledged)],
      [say("member-windows"), member.windows.join(", ")],
      [say("member-next-window"), nextWindow(member)],
    ]} />
    <p class="buttons"><${Offer} kind=${isSuspended ? "member-resume" : "member-suspend"} member=${bank} />
      ${link !== "removed" && html`<${Action} label="member-exchange" done="member-exchanged" path=${at(["members", bank, "exchange"])} />`}</p>
    <div class="pair statements">${member.positions.map((it) => html`<${PositionCard} key=${it.currency} member=${member} position=${it} />`)}</div>
    <h2>${say("interbank-tab-settlements")}</h2><${SettlementHistory} place=${place} bank=${bank} />`;
}

/** @param {{ place: Place }} props */
export function MemberPage({ place }) {
  const list = useMembers();
  /** @type {Member | undefined} */
  const member = list.data?.members.find((/** @type {Member} */ it) => it.bank === Number(place.path[2]));
  return html`<${Title} text=${member?.name ?? say("field-member")}>${member && html`<p><${MemberState} member=${member} /></p>`}</${Title}>
    ${given(list, () => (member ? html`<${Body} member=${member} place=${place} />` : html`<${Problem} text=${say("member-unknown")} />`))}`;
}

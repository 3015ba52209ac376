// Interbank settlements: their lists, and one settlement's page.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { BankName, SettlementState } from "/desk/interbank/parts.js";
import { memberLink, remainder, settlementLink, useSettlement } from "/desk/interbank/state.js";
import { Do, Exact, Facts, Moment, Sum, Title, given } from "/desk/parts.js";
import { REFRESH_MS } from "/desk/rails/state.js";
import { Parts, Table } from "/desk/table.js";
import { money, say, typedSum } from "/desk/words.js";

/**
 * @import { Settlement } from "/desk/interbank/state.js"
 * @import { Column, Place } from "/desk/rails/state.js"
 */

const PAGE = 50;

/** @param {{ label: string, settlements: Settlement[], empty: string, isPart: boolean }} props */
export function SettlementTable({ label, settlements, empty, isPart }) {
  /** @param {Settlement} it */
  const missing = (it) => it.status === "short" && html` <span class="wrong sum">${say("settlement-short-by", { sum: money(remainder(it), it.currency) })}</span>`;
  /** @type {Column<Settlement>[]} */
  const columns = [
    { name: say("settlement-window"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("settlement-transfer"), kind: "main", show: (it) => html`<b>${say(`settlement-${it.direction}`)}</b> <${BankName} of=${it} />` },
    { name: say("settlement-net"), kind: "sum", show: (it) => money(it.amount_minor, it.currency) },
    { name: say("field-settlement"), show: (it) => html`<span class="sum"><${Exact} text=${it.id} /></span>` },
    { name: say("state"), show: (it) => html`<${SettlementState} settlement=${it} />${missing(it)}` },
  ];
  return html`<${Table} label=${label} rows=${settlements} columns=${columns} href=${settlementLink} empty=${empty} isPart=${isPart} />`;
}

/** Lists the settlements with one member, or with all. @param {{ place: Place, bank?: number }} props */
export function SettlementHistory({ place, bank }) {
  const { before: after } = place.query;
  /** @param {{ settlements: Settlement[], next: string | null }} page */
  const draw = ({ settlements, next }) => html`<${SettlementTable} label=${say("interbank-tab-settlements")} settlements=${settlements}
    empty=${say("settlements-none")} isPart=${Boolean(next || after)} /><${Parts} place=${place} next=${next} />`;
  return given(useData(at(["interbank-settlements"], { bank, after, limit: PAGE }), REFRESH_MS), draw);
}

/** Names the other bank and the instruction's amount, for `Facts`. @param {Settlement} it */
export const terms = (it) => [
  [say(`settlement-party-${it.direction}`), html`<a href=${memberLink(it)}><${BankName} of=${it} /></a>`],
  [say("settlement-net"), html`<${Sum} minor=${it.amount_minor} currency=${it.currency} />`],
];

/** Returns the name of the text that says what happens next. @param {Settlement} it */
function nextStep({ direction, status, needs_action: needsAction }) {
  if (direction === "none") return "settlement-next-none";
  if (status === "settled" || status === "closed") return `settlement-next-${status}`;
  return `settlement-next-${direction}-${direction === "pay" && !needsAction ? "sent" : status}`;
}

/** @param {{ settlement: Settlement }} props */
function Body({ settlement: it }) {
  const { id, currency, direction } = it;
  const isTransfer = direction !== "none";
  const canConfirm = isTransfer && !["settled", "closed"].includes(it.status) && remainder(it) > 0;
  // A receipt's amount is left empty, so that it is copied from the statement.
  const form = to(["do", "settlement-confirm"], { settlement: id, currency, amount_minor: direction === "pay" ? typedSum(remainder(it), currency) : "" });
  return html`<p class="where"><${SettlementState} settlement=${it} /></p>
    <p class="lead narrow">${say(nextStep(it), { sum: money(remainder(it), currency), name: it.name })}</p>
    ${canConfirm && html`<p class="buttons"><${Do} main=${it.needs_action} href=${form}>${say(`settlement-confirm-${direction}`)}</${Do}></p>`}
    <${Facts} of=${[
      [say("field-settlement"), html`<${Exact} text=${id} copies />`],
      ...terms(it),
      [say("settlement-sent-sum"), isTransfer && money(it.sent_minor, currency)],
      [say("settlement-received-sum"), isTransfer && money(it.received_minor, currency)],
      [say("settlement-window"), html`${say("settlement-window-number", it)}, <${Moment} at=${it.created_at} />`],
      [say("settlement-gross-payable"), money(it.due_to_minor, currency)],
      [say("settlement-gross-receivable"), money(it.due_from_minor, currency)],
    ]} />`;
}

/** @param {{ place: Place }} props */
export function SettlementPage({ place }) {
  const found = useSettlement(place.path[2]);
  return html`<${Title} text=${say("settlement-title")} />${given(found, (/** @type {Settlement} */ it) => html`<${Body} settlement=${it} />`)}`;
}

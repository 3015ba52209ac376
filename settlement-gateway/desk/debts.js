// Unpaid sales: the staff's queue, and the buttons that decide them.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Choose, Filter } from "/desk/filter.js";
import { Do, given, short } from "/desk/parts.js";
import { refine } from "/desk/route.js";
import { Parts, Table } from "/desk/table.js";
import { now } from "/desk/when.js";
import { money, say, sayMany } from "/desk/words.js";

/** @import { Place } from "/desk/rails/state.js" */

/**
 * @typedef {object} Debt
 * @property {string} id
 * @property {string} status
 * @property {string | null} hold_reason
 * @property {string | null} refund_of
 * @property {string} account
 * @property {string | null} name
 * @property {string | null} payee_name
 * @property {string} currency
 * @property {number} owed_minor
 * @property {number} set_aside_minor
 * @property {string | null} paid_by
 * @property {string | null} case
 * @property {number} created_at
 */

const REFRESH_MS = 20_000;
/** As many as one request can decide. */
const PAGE_MAX = 50;
const STATUSES = ["held", "collecting", "rejected"];

/** @param {Debt} it */
const parties = (it) => say(it.refund_of ? "debt-refund-parties" : "debt-parties", { payer: it.name ?? short(it.account), payee: it.payee_name ?? say("the-payee") });

/** @param {Debt} it */
export const debtState = (it) => [
  it.paid_by && say(`debt-paid-${it.paid_by}`),
  say(`debt-${it.hold_reason ?? it.status}`),
  it.set_aside_minor > 0 && say("debt-set-aside", { sum: money(it.set_aside_minor, it.currency) }),
].filter(Boolean).join(". ");

/** What the payee or the bank has yet to get. @param {Debt} it */
export const unpaid = (it) => money(it.owed_minor + it.set_aside_minor, it.currency);

/** @param {Debt} it */
function age(it) {
  const days = Math.floor((now() - it.created_at) / 86_400);
  return days > 0 ? sayMany("days", days) : say("debt-today");
}

/** @param {string} verb @param {Debt[]} debts */
const form = (verb, debts) => to(["do", `debts-${verb}`], { entries: debts.map((it) => it.id).join(";") });

/** @param {{ of: Debt }} props */
export function DecideDebt({ of }) {
  const isHeld = of.status === "held";
  const verbs = Object.entries({ charge: isHeld, pay: !of.paid_by, deny: isHeld && !of.paid_by, "write-off": true }).filter(([, applies]) => applies);
  return html`<p class="buttons">${verbs.map(([verb]) => html`<${Do} main=${verb === "charge"} href=${form(verb, [of])}>${say(`do-debts-${verb}`)}</${Do}>`)}
    ${of.case && html`<${Do} href=${to(["reviews", of.case])}>${say("the-review")}</${Do}>`}</p>`;
}

/** @param {{ id: string }} props */
function DebtLine({ id }) {
  /** @type {Debt | undefined} */
  const it = useData(at(["debts", id])).data;
  return html`<div><a href=${to(["payments", id])}>${it ? `${unpaid(it)}, ${parties(it)}` : short(id)}</a> ${it && html`<span class="soft">${debtState(it)}</span>`}</div>`;
}

/** Describes the payments that a change request decides. @param {{ ids: string | string[] }} props */
export const DebtLines = ({ ids }) => (Array.isArray(ids) ? ids : ids.split(";")).map((id) => html`<${DebtLine} key=${id} id=${id} />`);

/** @param {{ place: Place }} props */
export function DebtList({ place }) {
  const status = STATUSES.find((it) => it === place.query.debts) ?? "held";
  // Rejected payments never change, and finding them reads the journal.
  const list = useData(at(["debts"], { status, after: place.query.after, limit: PAGE_MAX }), status === "rejected" ? undefined : REFRESH_MS);
  /** @type {{ name: string, kind?: string, show: (it: Debt) => unknown }[]} */
  const columns = [
    { name: say("payment"), kind: "main", show: parties },
    { name: say("debt-unpaid"), kind: "sum", show: unpaid },
    { name: say("debt-age"), show: age },
    { name: say("state"), kind: "wide", show: debtState },
  ];
  /** @param {{ debts: Debt[], next?: string }} page */
  const draw = ({ debts, next }) => {
    const overdue = debts.filter((it) => it.hold_reason === "overdue");
    return html`<${Table} label=${say("debts")} rows=${debts} columns=${columns} href=${(/** @type {Debt} */ it) => to(["payments", it.id])} empty=${say(next ? "debts-none-yet" : "debts-none")} />
      ${overdue.length > 1 && html`<p class="buttons"><${Do} href=${form("charge", overdue)}>${say("debts-charge-overdue", { count: overdue.length })}</${Do}></p>`}
      <${Parts} place=${place} next=${next} cursor="after" />`;
  };
  return html`<h2>${say("debts")}</h2><p class="soft">${say(`about-debts-${status}`)}</p>
    <${Filter}><${Choose} label=${say("state")} value=${status} options=${STATUSES.map((it) => [it, say(`debts-${it}`)])}
      change=${(/** @type {string} */ it) => refine(place.path, { debts: it })} /></${Filter}>
    ${given(list, draw)}`;
}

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
 * @property {string} cause
 * @property {string[]} actions
 * @property {string} status
 * @property {string | null} hold_reason
 * @property {string | null} refund_of
 * @property {string} account
 * @property {string | null} name
 * @property {string | null} payee_name
 * @property {string} currency
 * @property {number} amount_minor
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

/** Whether the payee has refused the sale, and owes it back. @param {Debt} it */
export const isRefused = (it) => it.cause === "refused_sale";

/** @param {Debt} it */
const parties = (it) => say(isRefused(it) ? "debt-refused-parties" : it.refund_of ? "debt-refund-parties" : "debt-parties", { payer: it.name ?? short(it.account), payee: it.payee_name ?? say("the-payee") });

/** @param {Debt} it */
export const debtState = (it) => [
  it.paid_by && say(`debt-paid-${it.paid_by}`),
  say(isRefused(it) ? `debt-refused-${it.hold_reason ? "held" : it.name ? "short" : "away"}` : `debt-${it.hold_reason ?? it.status}`),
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
  const lacksPool = of.cause === "unpaid_sale" && !of.refund_of && !of.actions.includes("pay");
  return html`${lacksPool && html`<p class="soft">${say("debt-pool-short")}</p>`}<p class="buttons">${of.actions.map((verb) => html`<${Do} main=${verb === "charge"} href=${form(verb, [of])}>${say(`do-debts-${verb}`)}</${Do}>`)}
    ${of.case && html`<${Do} href=${to(["reviews", of.case])}>${say("the-review")}</${Do}>`}</p>`;
}

/** @param {{ of: Debt }} props */
export const DebtLine = ({ of }) => html`<div><a href=${to(["payments", of.id])}>${money(of.amount_minor, of.currency)}, ${parties(of)}</a>
  <div class="soft">${of.owed_minor + of.set_aside_minor < of.amount_minor && `${say("debt-left", { sum: unpaid(of) })}. `}${debtState(of)}</div></div>`;

/** @param {{ id: string }} props */
function NamedDebt({ id }) {
  const { data, problem } = useData(at(["debts", id]));
  return data && !problem ? html`<${DebtLine} of=${data} />` : html`<div><a href=${to(["payments", id])}>${short(id)}</a></div>`;
}

/** Describes the payments that a change request decides. @param {{ ids: string | string[] }} props */
export const DebtLines = ({ ids }) => (Array.isArray(ids) ? ids : ids.split(";")).map((id) => html`<${NamedDebt} key=${id} id=${id} />`);

/** @param {{ place: Place }} props */
export function DebtList({ place }) {
  const status = STATUSES.find((it) => it === place.query.debts) ?? "held";
  // Rejected payments never change, and finding them reads the journal.
  const list = useData(at(["debts"], { status, after: place.query.after, limit: PAGE_MAX }), status === "rejected" ? undefined : REFRESH_MS);
  /** @type {{ name: string, kind?: string, show: (it: Debt) => unknown }[]} */
  const columns = [
    { name: say("payment"), kind: "main", show: parties },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => money(it.amount_minor, it.currency) },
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

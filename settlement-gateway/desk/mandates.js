// A customer's merchant category, delegations and guardianships, with the forms that change them.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Facts, Offer, given } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { money, say } from "/desk/words.js";

/**
 * @typedef {object} Mandate
 * @property {"delegation" | "minor"} kind
 * @property {"supervisor" | "spender"} role The side that this customer is on.
 * @property {string} status
 * @property {{account: string}} supervisor
 * @property {{account: string}} spender
 * @property {string} currency
 * @property {number} spent_today_minor
 */

/** @param {Mandate} mandate */
const otherParty = ({ role, supervisor, spender }) => (role === "spender" ? supervisor : spender).account;

/** @param {{account: string}} props */
export function Mandates({ account }) {
  const shop = useData(at(["accounts", account, "category"])).data;
  const category = shop?.mcc && [shop.mcc, shop.category?.replace("_", "-")].filter(Boolean).join(" · ");
  /** @type {{name: string, kind?: string, show: (it: Mandate) => unknown}[]} */
  const columns = [
    { name: say("customer"), kind: "main", show: (it) => html`<${Customer} account=${otherParty(it)} />` },
    { name: say("mandate-relation"), show: (it) => say(`mandate-${it.kind}-${it.role}`) },
    { name: say("state"), show: (it) => say(`mandate-is-${it.status}`) },
    { name: say("mandate-spent"), kind: "sum", show: (it) => money(it.spent_today_minor, it.currency) },
  ];
  /** @param {{mandates: Mandate[]}} list */
  const table = ({ mandates }) => html`<${Table} label=${say("mandates")} rows=${mandates} columns=${columns}
    empty=${say("no-mandates")} plain />`;
  return html`<div><h2>${say("mandates")}</h2><${Facts} of=${[[say("field-mcc"), category]]} />
    <div>${given(useData(at(["accounts", account, "mandates"])), table)}</div>
    <p class="buttons"><${Offer} kind="accounts-category" account=${account} mcc=${shop?.mcc ?? undefined} />
      <${Offer} kind="accounts-guardian" account=${account} /></p></div>`;
}

// The bank's accounts at providers: their balances, the bookings on them, and what customers owe after reversals.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Do, Exact, Facts, Moment, Offer, given } from "/desk/parts.js";
import { Action } from "/desk/rails/action.js";
import { PAGE_MAX, REFRESH_MS, useAccounts } from "/desk/rails/state.js";
import { Parts, Table } from "/desk/table.js";
import { change, money, say, sentence, typedSum } from "/desk/words.js";

/**
 * @import { Account, Accounts, Column, Compared, Place, Reading } from "/desk/rails/state.js"
 * @typedef {{ id: string, created_at: number, rail: string, type: string, currency: string, amount_minor: number, provider_reference: string,
 *   balance_change_minor: number, automatic: boolean }} Booking
 * @typedef {{ id: string, created_at: number, account: string, rail: string, currency: string, owed_minor: number }} Receivable
 */

/** Says whether the two balances agree. @param {Reading} reading @param {Reading | Compared} result @param {string} currency */
function verdict({ provider_minor: reported }, { difference_minor: difference, unexplained_minor: unexplained }, currency) {
  if (difference === null) return html`<span class="soft">${say(reported === null ? "rail-account-unreported" : "rail-account-uncompared")}</span>`;
  if (difference === 0) return html`<b class="sure">✓ ${say("rail-account-agrees")}</b>`;
  const sum = change(difference, currency);
  return unexplained ? html`<span class="wrong">${say("rail-account-differs", { sum })}</span>` : say("rail-account-in-flight", { sum });
}

/**
 * Shows the provider's balance beside the book balance of the same moment, and what was booked since if it was `compared` again.
 * @param {{ reading: Reading | null, compared?: Compared | null, currency: string }} props
 */
export function Comparison({ reading, compared, currency }) {
  if (!reading) return html`<p class="soft">${say("rail-account-unread")}</p>`;
  const result = compared ?? reading;
  const unexplained = result.unexplained_minor ?? 0;
  const explained = (result.difference_minor ?? 0) - unexplained;
  /** @param {number | null} minor */
  const sum = (minor) => minor !== null && html`<span class="sum">${money(minor, currency)}</span>`;
  /** @param {number | undefined} minor */
  const signed = (minor) => Boolean(minor) && html`<span class="sum">${change(minor, currency)}</span>`;
  return html`<div class="amounts"><${Facts} of=${[
    [say("rail-account-read"), html`<${Moment} at=${reading.read_at} />`],
    [say("rail-account-books"), sum(reading.book_minor)],
    [say("rail-account-booked-since"), signed(compared?.booked_since_minor)],
    [say("rail-account-open"), signed(explained)],
    [say("rail-account-unexplained"), signed(unexplained)],
    [say("rail-account-provider"), sum(reading.provider_minor)],
    [say("rail-account-available"), reading.available_minor !== reading.provider_minor && sum(reading.available_minor)],
  ]} /></div><p>${verdict(reading, result, currency)}</p>`;
}

/** @param {{ account: Account }} props */
function AccountCard({ account }) {
  const { rail, currency, low_balance_minor: least } = account;
  return html`<section class="card"><div class="title"><h2>${rail} ${currency}</h2><b class="sum">${money(account.balance_minor, currency)}</b></div>
    ${account.is_low && html`<p class="note doubt">${say("rail-account-low", { sum: money(least ?? 0, currency) })}</p>`}
    ${account.error && html`<p class="wrong">${sentence(account.error)}</p>`}
    <${Comparison} reading=${account.reading} currency=${currency} />
    <p class="buttons"><${Do} href=${to(["rails", "statements"], { rail, currency })}>${say("rail-statement")}</${Do}>
      <${Offer} kind="rail-booking" rail=${rail} currency=${currency} /></p></section>`;
}

/** Offers the bookings that move an upgraded bank's earlier balances. @param {{ list: Accounts }} props */
function Upgrade({ list: { accounts, earlier_fees_minor: fees } }) {
  const due = [
    ...accounts.map(({ rail, currency, opening_due_minor: minor }) => ({ type: "opening_balance", rail, currency, minor })),
    // Every booking names a rail, although the fees belong to none.
    ...Object.entries(fees).map(([currency, minor]) => ({ type: "earlier_fees", rail: (accounts.find((it) => it.currency === currency) ?? accounts[0])?.rail, currency, minor })),
  ];
  const offers = due.flatMap(({ type, rail, currency, minor }) => {
    if (minor === null) return [];
    const form = { rail, currency, type, amount_minor: typedSum(minor, currency), provider_reference: `${type}-${currency}` };
    return html`<${Do} href=${to(["do", "rail-booking"], form)}>${say(`rail-upgrade-${type}`, { rail, sum: money(minor, currency) })}</${Do}>`;
  });
  return offers.length > 0 && html`<section class="card"><h2>${say("rail-upgrade")}</h2><p>${say("about-rail-upgrade")}</p><p class="buttons">${offers}</p></section>`;
}

/** @param {{ place: Place }} props */
function Bookings({ place }) {
  const { after } = place.query;
  /** @type {Column<Booking>[]} */
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("what"), kind: "main", show: (it) => html`<b>${say(`type-${it.type}`)}</b> ${it.rail}` },
    { name: say("rail-booking-amount"), kind: "sum", show: (it) => money(it.amount_minor, it.currency) },
    { name: say("rail-booking-change"), kind: "sum", show: (it) => change(it.balance_change_minor, it.currency) },
    { name: say("field-provider_reference"), kind: "wide", show: (it) => html`<${Exact} text=${it.provider_reference} />` },
    { name: say("rail-booking-source"), kind: "named", show: (it) => say(it.automatic ? "rail-booking-automatic" : "rail-booking-manual") },
  ];
  /** @param {{ bookings: Booking[], next?: string }} page */
  const draw = ({ bookings, next }) => html`<${Table} label=${say("rail-bookings")} rows=${bookings} columns=${columns} isPart=${Boolean(next || after)}
    empty=${say("rail-bookings-none")} /><${Parts} place=${place} next=${next} cursor="after" />`;
  return html`<h2>${say("rail-bookings")}</h2>${given(useData(at(["rail-bookings"], { after, limit: PAGE_MAX }), REFRESH_MS), draw)}`;
}

/** @param {{ place: Place }} props */
export function AccountsTab({ place }) {
  /** @param {Accounts} list */
  const draw = (list) => html`<div class="stack"><${Upgrade} list=${list} />
    <div class="pair">${list.accounts.map((it) => html`<${AccountCard} key=${`${it.rail} ${it.currency}`} account=${it} />`)}</div></div>`;
  return html`<p class="soft">${say("about-rail-accounts")}</p>
    <p class="buttons"><${Action} label="rail-accounts-refresh" done="external-refreshed" path=${at(["rail-accounts", "refresh"])} /></p>
    ${given(useAccounts(true), draw)}<${Bookings} place=${place} />`;
}

/** @param {{ receivables: Receivable[], isPart: boolean }} props */
function TotalOwed({ receivables, isPart }) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { currency, owed_minor: owed } of receivables) sums.set(currency, (sums.get(currency) ?? 0) + owed);
  const label = say(isPart ? "receivables-page-total" : "receivables-total");
  return html`<div class="across totals"><${Facts} of=${[...sums].map(([currency, minor]) => [label, money(minor, currency)])} /></div>`;
}

/** @param {{ place: Place }} props */
export function ReceivablesTab({ place }) {
  const { after } = place.query;
  /** @type {Column<Receivable>[]} */
  const columns = [
    { name: say("receivable-changed"), kind: "main", show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("customer"), show: (it) => html`<${Customer} account=${it.account} />` },
    { name: say("external-owed"), kind: "sum", show: (it) => money(it.owed_minor, it.currency) },
    { name: say("field-rail"), kind: "named", show: (it) => it.rail },
    { name: say("can-do"), show: (it) => html`<${Do} href=${to(["do", "external-step"], { external: it.id, type: "write_off" })}>${say("type-write_off")}</${Do}>` },
  ];
  /** @param {{ receivables: Receivable[], next?: string }} page */
  const draw = ({ receivables, next }) => html`<${TotalOwed} receivables=${receivables} isPart=${Boolean(next || after)} />
    <${Table} label=${say("rails-tab-receivables")} rows=${receivables} columns=${columns} isPart=${Boolean(next || after)}
    href=${(/** @type {Receivable} */ it) => to(["external", it.id])} empty=${say("receivables-none")} /><${Parts} place=${place} next=${next} cursor="after" />`;
  return html`<p class="soft">${say("about-receivables")}</p>${given(useData(at(["receivables"], { after, limit: PAGE_MAX }), REFRESH_MS), draw)}`;
}

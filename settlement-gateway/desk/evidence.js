// What a review is about: two headers that one device signed, side by side, and who was to be paid with them.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Facts, Moment, given, short } from "/desk/parts.js";
import { told } from "/desk/standing.js";
import { Table } from "/desk/table.js";
import { money, say } from "/desk/words.js";

const payeeOf = ({ payee_name: name, payee }) => name ?? (payee ? say("other-bank") : say("not-known-yet"));

/** Why an honest device would not have signed both. */
function contradiction([one, other], currency) {
  if (one.sequence === other.sequence) return say("same-sequence", { sequence: one.sequence });
  const [first, second] = one.sequence < other.sequence ? [one, other] : [other, one];
  const [total, start] = [first.total_minor, second.total_minor - second.amount_minor].map((minor) => money(minor, currency));
  return say("totals-differ", { first: first.sequence, second: second.sequence, total, start });
}

/** What became of a payment under review. */
function fate({ provisional, outcome, got_minor: got }) {
  if (provisional) return say("paid-for-now");
  if (outcome) return told("standing", outcome) || outcome;
  return say(got > 0 ? "paid-for-now" : "not-paid-yet");
}

const isOpen = ({ outcome }) => !outcome || outcome === "contested";

/** Joins the parts of each sale. Its first open part stands for it. */
function sales(payees) {
  return [...new Set(payees.map((it) => it.payment_id))].map((id) => {
    const parts = payees.filter((it) => it.payment_id === id);
    return { ...(parts.find(isOpen) ?? parts[0]), id, amount_minor: parts[0].total_minor, got_minor: parts.reduce((sum, it) => sum + it.got_minor, 0) };
  });
}

/** Shows `choose` beside every payment that can still be denied, and marks those in `denied`. */
export function Case({ review, denied = [], choose }) {
  const { currency, evidence = [] } = review;
  const header = (it, place) => html`<section class="card" key=${it.entry}><h2>${say(place === 0 ? "first-header" : "second-header")}</h2>
    <p class="lead"><b class="sum">${money(it.amount_minor, currency)}</b> ${say("promised-to", { name: payeeOf(it) })}</p>
    <${Facts} of=${[
      [say("signed"), html`<${Moment} at=${it.signed_at} />`],
      [say("sequence"), it.sequence],
      [say("total"), money(it.total_minor, currency)],
      [say("payment"), html`<a href=${to(["payments", it.entry])}>${short(it.entry)}</a>`],
    ]} /></section>`;
  const deny = ({ entry }) => html`<label class="tick"><input type="checkbox" checked=${denied.includes(entry)} onChange=${(it) => choose(entry, it.target.checked)} />${say("deny-this")}</label>`;
  const columns = [
    { name: say("with-whom"), kind: "main", show: (it) => (it.account ? html`<${Customer} account=${it.account} />` : payeeOf(it)) },
    { name: say("promised"), kind: "sum", show: (it) => money(it.amount_minor, currency) },
    { name: say("got"), kind: "sum", show: (it) => money(it.got_minor, currency) },
    { name: say("how-far"), show: fate },
    { name: say("sequence"), kind: "sum", show: (it) => it.sequence },
    choose
      ? { name: say("deny"), kind: "wide", show: (it) => isOpen(it) && deny(it) }
      : denied.length > 0 && { name: say("deny"), show: (it) => denied.includes(it.entry) && html`<b class="wrong">${say("denied")}</b>` },
  ].filter(Boolean);
  return html`${evidence.length === 2 && html`<div class="pair">${evidence.map(header)}</div><p class="note">${contradiction(evidence, currency)}</p>`}
    <h2>${say("payees")}</h2><${Table} label=${say("payees")} rows=${sales(review.payees)} columns=${columns} empty=${say("no-payees")} />`;
}

/** The same where a colleague has to judge it. */
export function Evidence({ author, denied }) {
  return given(useData(at(["cases", author])), (review) => html`<${Case} review=${review} denied=${denied} />`);
}

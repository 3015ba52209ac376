// "I paid 12.50, and they did not get it": what a customer has paid and was paid, by sum and day.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Day, Filter, Press } from "/desk/filter.js";
import { useSettled } from "/desk/find.js";
import { Moment, Problem, given } from "/desk/parts.js";
import { ExternalStatus, useExternalStatuses } from "/desk/rails/payments.js";
import { refine } from "/desk/route.js";
import { Standing, reviewed, standingOf } from "/desk/standing.js";
import { Parts, Table } from "/desk/table.js";
import { addDays, begins, today, weekday } from "/desk/when.js";
import { money, readSum, say } from "/desk/words.js";

const [LIMIT, EVERY_MS] = [50, 10_000];
/** So many others are shown where nothing fits, on other days or of other sums: people remember them wrongly. */
const OTHERS = 5;
/** The length of a clearing's ID, which payments from another bank have in this list. */
const CLEARING = 12;

/** The sum that was typed in minor units, or why it is none. */
function read(text, currency) {
  try {
    return { minor: text ? readSum(text, currency) : undefined };
  } catch (refused) {
    return { wrong: refused.message };
  }
}

export function Payments({ owner, place }) {
  const { account, currency, name } = owner;
  const [text, setText] = useState(place.query.amount ?? "");
  const { day, before } = place.query;
  const amount = useSettled(text.trim());
  const look = (query) => refine(place.path, { amount, day, ...query });
  // The address has what is looked for: "back" from a payment leads to the same list.
  useEffect(() => { if (amount !== (place.query.amount ?? "")) look({}); }, [amount]);
  const { minor, wrong } = read(amount, currency);
  const times = day && { from: begins(day), to: begins(addDays(day, 1)) - 1 };
  const asked = useData(wrong ? null : at(["accounts", account, "payments"], { whole: true, amount_minor: minor, ...times, after: before, limit: LIMIT }), EVERY_MS);
  const whom = ({ direction, other, other_name: name, kind, by_bank: byBank }) => html`<span class="soft">${say(`way-${direction}`)}</span> ${name ?? say(other ? "other-bank" : "not-known-yet")}
    ${kind === "refund" && html` <span class="soft">· ${say("refund")}</span>`}${byBank && html` <span class="soft">· ${say("line-by-bank")}</span>`}`;
  // The payee has never had what returns of a held payment.
  const hasReturned = (it) => it.direction === "in" && reviewed(it.review);
  const external = useExternalStatuses(account);
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("with-whom"), kind: "main", show: (it) => (hasReturned(it) ? say("returned-by-bank") : whom(it)) },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => `${it.direction === "out" ? "− " : "+ "}${money(it.amount_minor, currency)}` },
    { name: say("note"), kind: "wide", show: (it) => it.memo },
    { name: say("how-far"), kind: "wide", show: (it) => external.has(it.id) ? html`<${ExternalStatus} status=${external.get(it.id)} />` : html`<${Standing} of=${it.direction === "out" ? reviewed(it.held_until ? "held" : it.review) ?? standingOf(it) : standingOf(it)} />` },
  ];
  const isFiltered = minor !== undefined || day;
  const isNone = isFiltered && asked.data?.payments.length === 0;
  const others = useData(isNone ? at(["accounts", account, "payments"], { whole: true, amount_minor: day ? minor : undefined, limit: OTHERS }) : null).data?.payments ?? [];
  const wanted = [minor !== undefined && money(minor, currency), day && weekday(day)].filter(Boolean).join(", ");
  const all = () => {
    setText("");
    refine(place.path);
  };
  const href = (it) => {
    const id = hasReturned(it) ? it.refund_of : it.id.length > CLEARING ? it.id : it.refund_id ?? it.payment_id;
    return it.voucher ? to(["vouchers", it.voucher]) : id.length > CLEARING && to(["payments", id], { caller: account });
  };
  const rows = (payments) => html`<${Table} label=${say("part-payments")} rows=${payments} columns=${columns} href=${href} />`;
  // What is not in the list has not reached the bank: that is an answer for the caller, too.
  const none = html`<div class="note"><p><b>${say(isFiltered ? "no-such-payment" : "no-payments", { name, wanted })}</b></p>
    ${day && minor !== undefined && html`<p><a href=${to(place.path, { day })} onClick=${() => setText("")}>${say("all-of-day", { day: weekday(day) })}</a></p>`}
    ${others.length > 0 && html`<p>${say("one-of-these")}</p>${rows(others)}`}
    ${isFiltered && html`<p>${others.length > 0 && say("none-of-these")} ${say(owner.devices.length ? "no-such-payment-tell" : "no-such-payment-online")}</p>`}</div>`;
  const list = ({ payments, next }) => html`${rows(payments)}<${Parts} place=${place} next=${next} />`;
  return html`<${Filter}>
      <label>${say("filter-amount")}<input inputmode="decimal" autocomplete="off" placeholder="12.50" value=${text} onInput=${(it) => setText(it.target.value)} /></label>
      <${Day} label=${say("filter-day")} value=${day} change=${(day) => look({ day })} />
      <p class="buttons"><${Press} act=${() => look({ day: today() })}>${say("today")}</${Press}><${Press} act=${() => look({ day: addDays(today(), -1) })}>${say("yesterday")}</${Press}>
        ${isFiltered && html`<${Press} act=${all}>${say("all-payments")}</${Press}>`}</p>
    </${Filter}>
    <${Problem} text=${wrong} />
    ${!wrong && given(asked, (found) => (found.payments.length || found.next ? list(found) : none))}`;
}

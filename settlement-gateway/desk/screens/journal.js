// Everything that moved money: to look through, and to save for a spreadsheet or a ledger program.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { sumOf } from "/desk/fields.js";
import { Choose, Day, Filter, Press } from "/desk/filter.js";
import { Find, useSettled } from "/desk/find.js";
import { Customer } from "/desk/owner.js";
import { Facts, Moment, Problem, Title, given } from "/desk/parts.js";
import { savesAll } from "/desk/role.js";
import { refine } from "/desk/route.js";
import { SaveFile } from "/desk/save-file.js";
import { called, useStaff } from "/desk/staff.js";
import { Parts, Table } from "/desk/table.js";
import { addDays, month, today } from "/desk/when.js";
import { has, money, number, say } from "/desk/words.js";

const KINDS = ["payment", "online", "refund", "cash_in", "cash_out", "transfer", "correction", "difference", "rule", "clearing", "bank", "limit"];
/** Accounts whose lines name debit and credit, because an arrow would run against the money. */
const GENERAL_LEDGER = ["provider", "provider_charges", "provider_commission", "customer_receivable", "external_losses", "interbank_losses", "exchange_position",
  "unidentified_receipts"];
/** Stands for whoever types commands on the gateway's machine. */
const MACHINE = "-";
/** The files: what the gateway calls each, and its ending. */
const FILES = [["journal", "xlsx"], ["journal", "csv"], ["postings", "csv"]];

/** A sum to look for, which takes effect when nobody types any more. */
function Sum({ label, value = "", change }) {
  const [text, setText] = useState(value);
  const settled = useSettled(text.trim());
  useEffect(() => { if (settled !== value) change(settled); }, [settled]);
  useEffect(() => { if (value !== settled) setText(value); }, [value]);
  return html`<label class="short">${label}<input inputmode="decimal" autocomplete="off" value=${text} onInput=${(it) => setText(it.target.value)} /></label>`;
}

/** Where a line is shown whole. */
function placeOf({ kind, id, deed, from, to: payee, external }) {
  if (kind === "difference") return to(["tills", id]);
  if (deed) return to(["deeds", deed]);
  if (external?.payment) return to(["payments", external.payment]);
  if (["payment", "online", "refund"].includes(kind)) return to(["payments", id]);
  return (from.account ?? payee.account) && to(["customers", from.account ?? payee.account, "statement"]);
}

/** What goes back is below zero, as in the totals. */
const isBack = ({ kind, from, to }) => ({ correction: to.book === "nostro", difference: to.book === "till", limit: from.book === "reserve" })[kind];

function Lines({ lines, totals, next, place, staff }) {
  const party = ({ name, book, account }) => (account ? name : html`<span class="soft">${say(has(`book-${book}`) ? `book-${book}` : `kind-${book}`)}${name && `: ${name}`}</span>`);
  const sides = ({ from, to }) => ([from, to].some((it) => GENERAL_LEDGER.includes(it.book))
    ? html`<br />${say("side-debit")}: ${party(from)} · ${say("side-credit")}: ${party(to)}`
    : html`${party(from)} → ${party(to)}`);
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.at} />` },
    { name: say("what"), kind: "main", show: (it) => html`<b>${it.external?.title || say(`journal-${it.kind}`)}</b> ${sides(it)}` },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => money(isBack(it) ? -it.amount_minor : it.amount_minor, it.currency) },
    { name: say("clerk"), show: (it) => it.by && (it.by === MACHINE ? say("a-command") : called(staff, it.by)) },
    { name: say("note"), kind: "wide", show: (it) => [it.slip && say("slip-number", it), it.note, it.external?.name, it.external?.rail, it.external?.provider_reference, it.recovered && say("entered-again")].filter(Boolean).join(" · ") },
  ];
  return html`<div class="across totals"><${Facts} of=${totals.map((it) => [`${say(`journal-${it.kind}`)} (${number(it.count)})`, money(it.sum_minor, it.currency)])} /></div>
    <${Table} label=${say("screen-journal")} rows=${lines.map((it, place) => ({ ...it, href: placeOf(it), id: place }))} columns=${columns} href=${(it) => it.href}
      isPart=${next || place.query.before} empty=${say("no-lines")} /><${Parts} place=${place} next=${next} />`;
}

export function Journal({ place }) {
  const { before, ...query } = place.query;
  const { from = today(), to: last = from, hour, kind, by, account, least, most } = query;
  const [staff, currencies] = [useStaff(), Object.keys(useData(at(["books"])).data?.currencies ?? {})];
  const look = (more) => refine(place.path, { ...query, ...more });
  // Sums are typed in one currency.
  const currency = query.currency ?? (least || most ? (currencies.includes("INR") ? "INR" : currencies[0]) : undefined);
  const [min, max] = [least, most].map((it) => (it ? sumOf(it, currency ?? "INR") : undefined));
  const wrong = from > last ? say("days-turned") : (min === null || max === null) && say("no-sum");
  const [days, wanted] = [from === last ? from : `${from}_${last}`, { hour, kind, by, account, currency, min_minor: min, max_minor: max }];
  const asked = useData(wrong ? null : at(["journal"], { days, ...wanted, after: before }));
  const first = (day) => `${day.slice(0, 7)}-01`;
  const lastMonth = addDays(first(today()), -1);
  const spans = [[say("today"), today(), today()], [month(today()), first(today()), today()], [month(lastMonth), first(lastMonth), lastMonth]];
  const choose = (name, label, options) => html`<${Choose} label=${say(label)} value=${query[name]} options=${[["", say(name === "kind" ? "all-but-limits" : "all")], ...options]} change=${(it) => look({ [name]: it })} />`;
  const file = ([name, ending]) => html`<${SaveFile} path=${at([name, `${days}.${ending}`], wanted)} name="${name}-${days}.${ending}" text=${say(name === "postings" ? "format-postings" : `format-${ending}`)} />`;
  return html`<${Title} text=${say("screen-journal")}>${savesAll() && !wrong && html`<div class="buttons" role="group" aria-label=${say("save-as")}><span class="soft small">${say("save-all-as")}</span>${FILES.map(file)}</div>`}</${Title}>
    <${Filter}>
      <${Day} label=${say("first-day")} value=${from} change=${(it) => look({ from: it, to: it > last ? it : last })} /><${Day} label=${say("last-day")} min=${from} value=${last} change=${(to) => look({ to })} />
      <p class="buttons">${spans.map(([text, from, to]) => html`<${Press} act=${() => look({ from, to, hour: "" })}>${text}</${Press}>`)}</p></${Filter}>
    <${Filter}>
      ${choose("kind", "kind", KINDS.map((it) => [it, say(`journal-${it}`)]))}
      ${choose("by", "clerk", [...staff.map((it) => [it.login, it.name]), [MACHINE, say("a-command")]])}
      ${hour && choose("hour", "hours", Array.from({ length: 24 }, (_, from) => [String(from), say("hour", { from, to: from + 1 })]))}
      ${currencies.length > 1 && choose("currency", "field-currency", currencies.map((it) => [it, it]))}
      <${Sum} label=${say("sum-from")} value=${least} change=${(least) => look({ least })} /><${Sum} label=${say("sum-to")} value=${most} change=${(most) => look({ most })} />
      <div class="field whose"><label for="whose">${say("customer")}</label>${account
        ? html`<p class="chosen"><${Customer} account=${account} numbered /><button id="whose" type="button" class="quiet" onClick=${() => look({ account: "" })}>${say("all-customers")}</button></p>`
        : html`<${Find} id="whose" label=${say("customer")} hint=${say("all")} pick=${(it) => look({ account: it.account })} />`}</div>
    </${Filter}>
    <${Problem} text=${wrong} />${!wrong && given(asked, (found) => html`<${Lines} ...${found} place=${place} staff=${staff} />`)}`;
}

// The books: what accounts of each kind hold, what banks owe each other, and the days that are to be closed.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Audit } from "/desk/audit.js";
import { Banks } from "/desk/banks.js";
import { useData } from "/desk/data.js";
import { Days } from "/desk/days.js";
import { Files } from "/desk/files.js";
import { Day, Filter } from "/desk/filter.js";
import { MonthlyReport } from "/desk/monthly-report.js";
import { Moment, Offer, Tabs, Title, given } from "/desk/parts.js";
import { useRails } from "/desk/rails/state.js";
import { refine } from "/desk/route.js";
import { Stopped } from "/desk/stopped.js";
import { Table } from "/desk/table.js";
import { addDays, begins, weekday } from "/desk/when.js";
import { has, money, say } from "/desk/words.js";

/** An account's title, followed by its rail or bank if it has one. */
function title(account) {
  const [kind, part] = account.split(":");
  return has(`kind-${account}`) ? say(`kind-${account}`) : [has(`kind-${kind}`) ? say(`kind-${kind}`) : kind, part].filter(Boolean).join(": ");
}

const hasBalance = (line) => line.debit_minor !== line.credit_minor;

/** `held` has the totals of this gateway's own books, and is absent from a consolidated trial balance. */
function Balance({ currency, held, lines }) {
  const sum = (minor) => money(minor, currency);
  const kinds = lines.filter(hasBalance).map((it) => ({ id: it.account, ...it }));
  const total = Object.fromEntries(["debit_minor", "credit_minor"].map((side) => [side, lines.reduce((all, it) => all + it[side], 0)]));
  const columns = [
    { name: say("accounts-of"), kind: "main", show: ({ id, account }) => html`${title(id)} <span class="soft small">${account}</span>` },
    { name: say("account-class"), show: (it) => it.class && say(`class-${it.class}`) },
    ...["debit", "credit"].map((side) => ({ name: say(`side-${side}`), kind: "sum named", show: (it) => it[`${side}_minor`] > 0 && sum(it[`${side}_minor`]) })),
  ];
  const numbers = [...new Set([held?.due_to, held?.due_from].flatMap((it) => Object.keys(it ?? {})))].map((id) => ({ id }));
  const banks = [
    { name: say("other-banks"), kind: "main", show: ({ id }) => say("bank-number", { number: id }) },
    { name: say("we-owe"), kind: "sum", show: ({ id }) => sum(held.due_to?.[id] ?? 0) },
    { name: say("owes-us"), kind: "sum", show: ({ id }) => sum(held.due_from?.[id] ?? 0) },
  ];
  const gap = held?.sum ?? total.debit_minor - total.credit_minor;
  const isBalanced = held?.balanced ?? gap === 0;
  const state = html`<span class=${isBalanced ? "sure" : "wrong"}>${say(isBalanced ? "balanced" : "not-balanced", { sum: sum(gap) })}</span>`;
  return html`<section class="card"><h2>${currency} ${state}</h2>
    <${Table} label=${currency} rows=${kinds} columns=${columns} empty="" plain foot=${{ id: "sum", ...total }} />
    ${numbers.length > 0 && html`<h3>${say("between-banks")}</h3><${Table} label=${say("between-banks")} rows=${numbers} columns=${banks} plain />`}
    ${held && html`<p class="buttons"><${Offer} kind="provision" currency=${currency} /><${Offer} kind="take_back" currency=${currency} /></p>`}</section>`;
}

function Trial({ place }) {
  const { day } = place.query;
  const asked = useData(at(place.path[1] === "consolidated" ? ["books", "consolidated"] : ["books"], { at: day && begins(addDays(day, 1)) - 1 }));
  // The currency with the most accounts in use comes first.
  const sheets = ({ currencies, lines }) => Object.keys(currencies ?? lines).sort((one, other) => lines[other].length - lines[one].length)
    .map((currency) => html`<${Balance} key=${currency} currency=${currency} held=${currencies?.[currency]} lines=${lines[currency]} />`);
  return html`<${Filter}><${Day} label=${say("as-it-was")} value=${day} change=${(day) => refine(place.path, { day })} /></${Filter}>
    ${given(asked, (books) => html`${day && html`<p class="soft">${say("end-of-day", { day: weekday(day) })}</p>`}
      ${books.shards && html`<p class="soft">${say("about-consolidated", { shards: books.shards.join(", ") })}</p>`}<div class="pair balances">${sheets(books)}</div>`)}`;
}

const NO_EXPIRY = 2 ** 32 - 1;

/** Shares of bills that wait for the others. */
function Held() {
  const isExternal = (it) => it.hold?.expires_at === NO_EXPIRY;
  const columns = [
    { name: say("held-for"), kind: "main", show: (it) => it.hold?.to_name ?? say("held-frozen") },
    { name: say("held-sum"), kind: "sum", show: (it) => money(it.held_minor, it.currency) },
    { name: say("held-all"), kind: "sum", show: (it) => it.hold && money(it.hold.amount_minor, it.currency) },
    { name: say("held-until"), kind: "named", show: (it) => isExternal(it) ? say("held-until-answer") : it.hold ? html`<${Moment} at=${it.hold.expires_at} />` : html`<${Offer} kind="holds-void" hold=${it.id} />` },
  ];
  return html`<p class="soft">${say("about-held")}</p>
    ${given(useData(at(["holds"])), ({ holds }) => html`<${Table} label=${say("books-held")} rows=${holds} columns=${columns} href=${(it) => isExternal(it) && to(["payments", it.hold.reference])} empty=${say("nothing-held")} />`)}`;
}

const PARTS = { balance: Trial, consolidated: Trial, days: Days, month: MonthlyReport, banks: Banks, held: Held, files: Files, audit: Audit };

export function Books({ place, me }) {
  const [, part = "balance"] = place.path;
  const { hasShards } = useRails();
  const names = Object.keys(PARTS).filter((it) => it !== "consolidated" || hasShards);
  const tab = (name) => ({ text: say(`books-${name}`), href: to(["books", name]), isHere: name === part });
  return html`<${Title} text=${say("screen-books")} /><${Stopped} /><${Tabs} label=${say("screen-books")} tabs=${names.map(tab)} />
    <${PARTS[part] ?? Trial} place=${place} me=${me} />`;
}

// Tills: from the float to the count.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { forget, useData, useDraft } from "/desk/data.js";
import { Field, sumOf } from "/desk/fields.js";
import { Choose, Filter } from "/desk/filter.js";
import { request, understand } from "/desk/kinds.js";
import { Facts, Moment, Offer, Print, Title, given } from "/desk/parts.js";
import { CASH, CashDebts } from "/desk/receipt.js";
import { Result } from "/desk/result.js";
import { onlyReads, whoIsHere } from "/desk/role.js";
import { refine } from "/desk/route.js";
import { Sending } from "/desk/send.js";
import { called, useStaff } from "/desk/staff.js";
import { periods } from "/desk/statement.js";
import { Table } from "/desk/table.js";
import { longDay, month } from "/desk/when.js";
import { change, money, say } from "/desk/words.js";

const EVERY_MS = 20_000;

/** What a count comes to, in words. */
const differs = (minor, currency) => (minor === 0 ? say("till-agrees") : say(minor < 0 ? "till-short" : "till-over", { sum: money(Math.abs(minor), currency) }));

export function Difference({ till: { count: { difference_minor: minor, explained = [] }, currency } }) {
  const left = explained.reduce((sum, it) => sum + it.change_minor, minor);
  return html`<b class=${left ? "wrong" : "sure"}>${differs(left, currency)}</b>${left !== minor && html` <span class="soft">${say("till-explained", { was: differs(minor, currency) })}</span>`}`;
}

/** Whether a blind count covers all of the till's transactions. */
const isCounted = (till) => till.blind_counts?.some((it) => it.transactions === till.cash.length);

/** Formats one of a till's totals. The gateway withholds them until the teller's blind count. */
const total = (till, name) => (till[`${name}_minor`] === undefined ? null : money(till[`${name}_minor`], till.currency));

const useCountDraft = (till) => useDraft(`till.${till.id}`, { counted_minor: "", why: "" });

const Sums = ({ till }) => html`<div class="across"><${Facts} of=${[
  ...["float", "in", "out", "expected"].map((name) => [say(`till-${name}`), total(till, name)]),
  [say("field-counted_minor"), till.count && money(till.count.counted_minor, till.currency)],
]} /></div>`;

/** The first count, which is recorded before the expected cash is shown. */
function BlindCount({ till }) {
  const [typed, type] = useCountDraft(till);
  const [wrong, setWrong] = useState("");
  const submit = (event) => {
    event.preventDefault();
    const counted = typed.counted_minor.trim() ? sumOf(typed.counted_minor, till.currency) : null;
    if (counted === null) return setWrong(say("type-count"));
    return ask(at(["tills", till.id, "count"]), { counted_minor: counted }).then(() => forget(), (it) => setWrong(it.message));
  };
  return html`<section class="card narrow unprinted"><h2>${say("deed-tills-close")}</h2>
    <p class="soft">${say("about-tills-close")} ${say("about-blind-count")}</p>
    <form onSubmit=${submit} noValidate>
      <${Field} name="counted_minor" value=${typed.counted_minor} currency=${till.currency} wrong=${wrong}
        change=${(it) => { setWrong(""); type({ counted_minor: it }); }} />
      <p class="buttons"><button class="do">${say("record-count")}</button></p></form></section>`;
}

/** Whoever finds a difference counts again before it is booked. */
function Counting({ till, me, done }) {
  const { currency } = till;
  const draft = useCountDraft(till);
  const [typed, type] = draft;
  const [wrong, setWrong] = useState({});
  const counted = typed.counted_minor.trim() ? sumOf(typed.counted_minor, currency) : null;
  const difference = counted === null ? 0 : counted - till.expected_minor;
  const asks = request("tills-close", { till: till.id, counted_minor: counted ?? undefined, expected_minor: till.expected_minor });
  const write = () => {
    const found = counted === null ? { sum: say("type-count") } : difference !== 0 && typed.looked !== difference ? { looked: say("count-again-first") } : null;
    setWrong(found ?? {});
    return !found && asks;
  };
  return html`<section class="card narrow unprinted"><h2>${say("deed-tills-close")}</h2><p class="soft">${say("about-tills-close")}</p>
    <${Sending} kind="tills-close" reasons=${difference ? "till-difference" : undefined} draft=${draft} asks=${asks} write=${write} done=${done} me=${me} currency=${currency}>
      <${Field} name="counted_minor" value=${typed.counted_minor} currency=${currency} wrong=${wrong.sum} change=${(it) => { setWrong({}); type({ counted_minor: it }); }} />
      ${counted !== null && difference === 0 && html`<p class="sure" role="status">${differs(0)}</p>`}
      ${difference !== 0 && html`<div class="note doubt"><p role="status"><b>${differs(difference, currency)}</b> ${say("count-again")}</p>
        <label class="tick"><input id="field-looked" type="checkbox" checked=${typed.looked === difference} onChange=${(it) => type({ looked: it.target.checked ? difference : undefined })} />${say("counted-again")}</label>
        ${wrong.looked && html`<p class="small wrong" role="alert">${wrong.looked}</p>`}</div>`}
    </${Sending}></section>`;
}

function Counted({ till, staff }) {
  const { at: time, by, deed } = till.count;
  const reason = useData(at(["change-requests", deed])).data?.reason;
  return html`<div class="note"><p><${Difference} till=${till} /> ${reason}</p>
    <p class="soft"><a href=${to(["deeds", deed])}>${say("counted-by", { name: called(staff, by) })}</a>, <${Moment} at=${time} /></p></div>`;
}

export function Till({ place, me }) {
  const [asked, staff] = [useData(at(["tills", place.path[1]]), EVERY_MS), useStaff()];
  const [deed, setDeed] = useState(null);
  const waiting = useData(asked.data && !asked.data.count ? at(["change-requests"], { state: "waits", by: asked.data.teller }) : null, EVERY_MS).data?.deeds ?? [];
  const waits = waiting.filter((it) => it.created_at >= asked.data.created_at && [...Object.keys(CASH), "accounts-correct"].includes(understand(it).kind));
  const what = ({ name, corrections }) => html`${name}${corrections && html` <span class="soft">· ${say("corrected-from", { sum: money(corrections[0].was_minor, asked.data.currency) })}</span>`}`;
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("customer"), kind: "main", show: what },
    { name: say("account-number"), show: (it) => html`<span class="sum">${it.number}</span>` },
    { name: say("slip"), kind: "named", show: (it) => it.slip },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => change(it.is_in ? it.amount_minor : 0 - it.amount_minor, it.currency) },
  ];
  const whole = (till) => html`<${Sums} till=${till} />
    ${till.blind_counts?.map((it) => html`<p class="soft"><${Moment} at=${it.at} />${" · "}
      ${say("blind-count", { name: called(staff, it.by), sum: money(it.counted_minor, till.currency) })} ${differs(it.difference_minor, till.currency)}</p>`)}
    ${till.count && html`<${Counted} till=${till} staff=${staff} />`}
    ${till.count && till.cash.some((it) => it.corrections?.at(-1).at >= till.count.at) && html`<p class="soft">${say("till-corrected-since")}</p>`}
    <${Table} label=${say("the-till")} rows=${till.cash} columns=${columns} href=${(it) => to(["deeds", it.id])} empty=${say("no-cash")} />
    ${till.count && html`<p class="buttons"><${Print} text=${say("print-till")} /></p><p class="signed small printed"><span>${say("teller")}</span><span>${say("role-reviewer")}</span></p>`}
    ${waits.map((it) => html`<p class="note doubt">${say("till-waits")} <a href=${to(["deeds", it.id])}>${it.name}</a></p>`)}
    ${!till.count && deed && html`<${Result} deed=${deed} changed=${setDeed} />`}
    ${!till.count && !deed && waits.length === 0 && !onlyReads() && html`<${isCounted(till) ? Counting : BlindCount} till=${till} me=${me} done=${(it) => setDeed(it.status === "done" ? null : it)} />`}`;
  const till = asked.data;
  return html`<${Title} text=${till ? say("till-of", { name: called(staff, till.teller) }) : say("the-till")}>${till && html`<p class="soft">${whoIsHere().bank}, ${longDay(till.created_at)}</p>`}</${Title}>${given(asked, whole)}`;
}

export function Tills({ place, me }) {
  const { months } = periods();
  const days = place.query.days ?? months[0];
  const [asked, staff] = [useData(at(["tills"], { days }), EVERY_MS), useStaff()];
  const sum = (name) => ({ name: say(`till-${name}`), kind: "sum", show: (it) => total(it, name) });
  const columns = [
    { name: say("till-opened"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("teller"), kind: "main", show: (it) => called(staff, it.teller) },
    ...["expected", "float", "in", "out"].map(sum),
    { name: say("state"), kind: "wide", show: (it) => (it.count ? html`<${Difference} till=${it} />` : say("day-open")) },
  ];
  const debts = useData(at(["cash-debts"]), EVERY_MS).data?.debts;
  const own = asked.data?.tills.filter((it) => it.teller === me.login && !it.count);
  const mine = (till) => html`<section class="card"><h2>${say("your-till")}</h2><${Sums} till=${till} /><p class="soft">${say("your-till-how")}</p>
    <p class="buttons"><a class="button do" href=${to(["tills", till.id])}>${say("see-and-count")}</a></p></section>`;
  return html`<${Title} text=${say("screen-tills")}>${own && html`<p class="buttons"><${Offer} kind="tills" main=${own.length === 0} /></p>`}</${Title}>
    ${own?.map(mine)}<${CashDebts} debts=${debts} />
    <${Filter}><${Choose} label=${say("period")} value=${days} options=${months.map((it) => [it, month(`${it}-01`)])} change=${(days) => refine(place.path, { days })} /></${Filter}>
    ${given(asked, ({ tills }) => html`<${Table} label=${say("screen-tills")} rows=${tills} columns=${columns} href=${(it) => to(["tills", it.id])} empty=${say("no-tills")} />`)}`;
}

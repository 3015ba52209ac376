// Calls and complaints: what a customer said, by when somebody answers, and what the answer was.

import { html, useState } from "/page/vendor/preact.js";
import { newKey } from "/page/once.js";
import { at, to } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { forget, useData, useDraft } from "/desk/data.js";
import { Field } from "/desk/fields.js";
import { Day, Press } from "/desk/filter.js";
import { Moment, Offer, Problem, Tabs, Title, given } from "/desk/parts.js";
import { Disputed } from "/desk/risk.js";
import { onlyReads } from "/desk/role.js";
import { called, useStaff } from "/desk/staff.js";
import { Table } from "/desk/table.js";
import { addDays, today, weekday } from "/desk/when.js";
import { say } from "/desk/words.js";
import { useSending } from "/login/drafts.js";

const EVERY_MS = 10_000;
/** What is offered for a complaint, and the most, days. */
const [USUAL_DAYS, DAYS_MAX] = [7, 366];

function Due({ call: { answer_by: day, answer } }) {
  if (answer || !day) return html`<span class="sure">✓ ${say("call-answered")}</span>`;
  return html`<span class="sum ${day < today() ? "wrong" : "due"}">${say(day < today() ? "call-late" : "call-due", { day: weekday(day) })}</span>`;
}

const kindOf = (call) => say(call.dispute ? "matter-dispute" : call.is_complaint ? "complaint" : "call");

/** A form of some text, and `more`, that is sent once. */
function Write({ name, id, path, beginning, body, more }) {
  const draft = useDraft(`${name}.${id}`, { text: "", ...beginning });
  const [typed, type, clear] = draft;
  const { send, refused, isBusy } = useSending(draft, (sent) => ask(path, sent));
  const submit = (event) => {
    event.preventDefault();
    send(() => ({ text: typed.text, ...body?.(typed) }), () => { clear(); forget(); });
  };
  return !onlyReads() && html`<form onSubmit=${submit} noValidate><${Field} name="text" kind=${name} value=${typed.text} change=${(text) => type({ text })} />${more?.(typed, type)}
    <${Problem} text=${refused?.message} /><p class="buttons"><button class="do" aria-disabled=${isBusy}>${say(`do-${name}`)}</button></p></form>`;
}

/** On a customer's page. One form is open at a time. */
export function CallsOf({ owner: { account } }) {
  const [asked, staff] = [useData(at(["calls"], { account }), EVERY_MS), useStaff()];
  const [answers, setAnswers] = useState();
  const waits = (call) => call.answer_by && !call.answer;
  const open = asked.data?.calls.find((it) => it.id === answers && waits(it));
  const said = ({ text, by, at }) => html`<blockquote><p class="written">${text}</p><footer class="soft">${by && `${called(staff, by)}, `}<${Moment} at=${at} /></footer></blockquote>`;
  const more = (typed, type) => html`<div class="filter">
    <label class="tick"><input id="field-complaint" type="checkbox" checked=${typed.isComplaint}
      onChange=${({ target: { checked } }) => type({ isComplaint: checked, day: typed.day || (checked ? addDays(today(), USUAL_DAYS) : "") })} />${say("is-complaint")}</label>
    <${Day} label=${say("answer-by")} min=${today()} max=${addDays(today(), DAYS_MAX)} value=${typed.day} change=${(day) => type({ day })} /></div><p class="soft small">${say("answer-by-why")}</p>`;
  const body = ({ isComplaint, day }) => ({ is_complaint: isComplaint, answer_by: day || undefined, reference: newKey() });
  const card = (call) => html`<section class="card narrow" key=${call.id}><h2>${kindOf(call)} <${Due} call=${call} /></h2>${said(call.said)}${call.answer && said(call.answer)}
    ${call === open && html`<${Write} name="answer" id=${call.id} path=${at(["calls", call.id, "answer"])} />`}
    ${call.dispute ? html`<${Disputed} id=${call.id} />` : call.payment && html`<p><a href=${to(["payments", call.payment])}>${say("the-payment")}</a></p>`}
    ${call !== open && waits(call) && !call.dispute && !onlyReads() && html`<p class="buttons"><${Press} quiet=${false} act=${() => setAnswers(call.id)}>${say("answer-it")}</${Press}>
      <${Offer} kind="calls-dispute" call=${call.id} account=${call.account} payment=${call.payment} /></p>`}</section>`;
  return given(asked, ({ calls }) => html`${calls.filter(waits).map(card)}
    ${!open && html`<div class="narrow"><${Write} name="call" id=${account} path=${at(["accounts", account, "calls"])} beginning=${{ isComplaint: false, day: "" }} body=${body} more=${more} /></div>`}
    ${calls.filter((it) => !waits(it)).map(card)}`);
}

export function Calls({ place }) {
  const { all } = place.query;
  const [asked, staff] = [useData(at(["calls"], { all }), EVERY_MS), useStaff()];
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("customer"), kind: "main", show: (it) => html`<b>${it.name}</b> <span class="soft">${kindOf(it)}</span>` },
    { name: say("field-call-text"), kind: "wide", show: (it) => html`<span class="clip">${it.said.text}</span>` },
    { name: say("who"), show: (it) => called(staff, it.said.by) },
    { name: say("state"), show: (it) => html`<${Due} call=${it} />` },
  ];
  const tabs = [{ text: say("calls-waiting"), href: to(["calls"]), isHere: !all }, { text: say("calls-all"), href: to(["calls"], { all: true }), isHere: all }];
  return html`<${Title} text=${say("screen-calls")} /><p class="soft">${say("about-calls")}</p><${Tabs} label=${say("screen-calls")} tabs=${tabs} />
    ${given(asked, ({ calls }) => html`<${Table} label=${say("screen-calls")} rows=${calls} columns=${columns} href=${(it) => to(["customers", it.account, "calls"])} empty=${say(all ? "no-calls" : "no-calls-wait")} />`)}`;
}

// Friends without an account, late joiners, and money that came back. See src/participants.rs.

import { html, useState } from "/page/vendor/preact.js";
import { Screen, nameOf, useTrying } from "/page/groups/parts.js";
import { participate } from "/page/groups/store.js";
import { isGuest } from "/page/groups/summary.js";
import { Sum } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { date, money, readSum, say, sign } from "/page/words.js";

/**
 * @typedef {import("./summary.js").ScreenProps} ScreenProps
 * @typedef {import("./summary.js").Trying} Trying
 */

/** @param {ScreenProps & { trying: Trying[1] }} props */
export function AddGuest({ id, trying }) {
  const add = trying(async (/** @type {any} */ { target } = {}) => {
    await participate(id, { add_guest: target.elements.guest.value });
    target.reset();
  });
  return html`<form class="field" onSubmit=${add}><label class="small">${say("g-guest-add")}<input name="guest" maxlength="80" /></label>
    <button class="or">${say("g-add")}</button></form>`;
}

/** @type {(summary: ScreenProps["summary"], member: string) => boolean} Only a member without shares or payments can take over a guest's. */
export const canTakeOver = ({ accounts, bills, payments }, member) => accounts.some((it) => it.id === member && !isGuest(it))
  && !bills.some((it) => member in it.net || member in it.due) && !payments.some((it) => [it.from, it.to].includes(member));

/** @type {(props: ScreenProps, guest: string, member: string) => unknown} */
export const takeOver = ({ id, group }, guest, member) =>
  confirm(say("g-guest-sure", { name: nameOf(group, member), guest: nameOf(group, guest) })) && participate(id, { merge_guest: { guest, member } });

/**
 * Asks about the first member who joined after some bills. A guest who now has a wallet would be charged twice, so that is asked first.
 * @param {ScreenProps & { trying: Trying[1] }} props
 */
export function LateJoiner(props) {
  const { id, group, summary, trying } = props;
  const [newcomer, setNewcomer] = useState("");
  const member = summary.bills.flatMap((it) => it.late_joiners)[0];
  if (!member) return null;
  const name = nameOf(group, member);
  const guests = summary.accounts.filter((it) => isGuest(it) && !it.is_gone);
  if (guests.length > 0 && member !== newcomer && canTakeOver(summary, member)) {
    return html`<div key="guests" class="steps problem" role="status"><p><b>${say("g-guest-is", { name })}</b></p>
      <div class="choices">${guests.map((it) => html`<button class="or" onClick=${trying(() => takeOver(props, it.id, member))}>${nameOf(group, it.id)}</button>`)}</div>
      <button class="or" onClick=${() => setNewcomer(member)}>${say("g-guest-is-not")}</button></div>`;
  }
  const answer = (/** @type {boolean} */ takesPart) => trying(() => participate(id, { earlier_bills: { member, takes_part: takesPart } }));
  return html`<div key="bills" class="steps problem" role="status"><p><b>${say("g-late", { name })}</b></p>
    <p class="small">${summary.bills.filter((it) => it.late_joiners.includes(member)).map((it) => it.title).join(", ")}</p>
    <div class="choices"><button class="or" onClick=${answer(false)}>${say("no")}</button>
      <button class="do" onClick=${answer(true)}>${say("g-late-include")}</button></div></div>`;
}

/** @param {ScreenProps & { own: object }} props */
export function NewRefund({ id, group, own, balance: { currency }, open }) {
  const [problem, trying] = /** @type {Trying} */ (useTrying());
  const people = group.members.filter((it) => !it.is_gone);
  const [among, setAmong] = useState(people.map((it) => it.id));
  const back = () => open("Group", { id });
  const submit = trying(async (/** @type {any} */ { target: { elements } } = {}) => {
    const minor = readSum(elements.sum.value, currency);
    const missing = !elements.title.value.trim() ? "g-say-what" : minor === 0 ? "type-sum" : among.length === 0 && "g-refund-nobody";
    if (missing) throw new Error(say(missing));
    await participate(id, { refund: { title: elements.title.value, minor, at: Math.floor(bankNow(own)), to: elements.to.value, among } });
    back();
  });
  const toggle = (/** @type {string} */ member) => setAmong(among.includes(member) ? among.filter((/** @type {string} */ it) => it !== member) : [...among, member]);
  return html`<${Screen} title=${say("g-refund")} problem=${problem} back=${back} submit=${submit} button=${html`<button class="do">${say("g-record")}</button>`}>
    <label><span class="small">${say("g-title")}</span><input name="title" maxlength="80" placeholder=${say("g-refund-like")} /></label>
    <label><span class="small">${say("how-much", { currency: sign(currency) })}</span><input name="sum" class="large" inputmode="decimal" /></label>
    <label><span class="small">${say("g-received-by")}</span><select name="to">
      ${[...people].sort((one, other) => Number(other.id === group.me) - Number(one.id === group.me)).map((it) => html`<option value=${it.id}>${nameOf(group, it.id)}</option>`)}</select></label>
    <fieldset class="pills"><legend class="small">${say("g-had")}</legend>${people.map((it) => html`<label class="pill">
      <input type="checkbox" checked=${among.includes(it.id)} onChange=${() => toggle(it.id)} />${nameOf(group, it.id)}</label>`)}</fieldset></${Screen}>`;
}

/** @param {ScreenProps & { bill: any, problem: string, back: () => void, remove: unknown, children: unknown }} props */
export function RefundDetail({ group, bill, balance: { currency }, problem, back, remove, children }) {
  const receiver = bill.parts.find((/** @type {{ minor: number }} */ it) => it.minor > 0)?.member;
  return html`<${Screen} title=${bill.title} problem=${problem} back=${back}>${children}
    <div class="steps"><${Sum} kind="less" minor=${bill.minor} currency=${currency} />
      <p>${say("g-refund-to", { name: nameOf(group, receiver) })} · ${date(bill.at)}</p></div>
    <h2>${say("g-had")}</h2><ul>${Object.entries(bill.payers).map(([member, minor]) => html`<li class="part">
      <span class="who">${nameOf(group, member)}</span><b class="much">${money(minor, currency)}</b></li>`)}</ul>
    <div class="links">${remove}</div></${Screen}>`;
}

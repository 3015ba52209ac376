// A bill while its people edit it: what it is for, who paid it, and who owes how much.

import { html } from "/page/vendor/preact.js";
import { Scanner } from "/page/codes.js";
import { ask } from "/page/device.js";
import { Held, isRunning, standing, useHolds } from "/page/groups/hold.js";
import { RefundDetail } from "/page/groups/participants.js";
import { Field, News, Screen, nameOf, payerNames, typed, useTrying } from "/page/groups/parts.js";
import { view } from "/page/groups/store.js";
import { accountOf, isGuest, total } from "/page/groups/summary.js";
import { Bar } from "/page/parts.js";
import { bankNow, called } from "/page/payment.js";
import { money, readSum, say, sign } from "/page/words.js";

const SPLITS = ["equal", "exact", "items", "shares"];

/** No sum is nothing: a bill then is what its items add up to. */
const sumOf = (text, currency) => (text.trim() ? readSum(text, currency) : 0);

/** The local day of a moment, as a date field has it. */
const isoDate = (seconds) => new Date(seconds * 1000 - new Date(seconds * 1000).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);

export function NewBill({ id, group, own, balance: { currency }, edit, open }) {
  const [problem, trying] = useTrying();
  const submit = trying(async ({ target: { elements } }) => {
    if (!elements.title.value.trim()) throw new Error(say("g-say-what"));
    await edit({ add: { title: elements.title.value, minor: sumOf(elements.sum.value, currency), at: Math.floor(bankNow(own)) } });
    const mine = (await view(id)).group.bills.find((it) => it.id.endsWith(group.me.slice(0, 8)));
    open("Bill", { id, billId: mine.id });
  });
  return html`<${Screen} title=${say("g-new-bill")} problem=${problem} back=${() => open("Group", { id })} submit=${submit} button=${html`<button class="do">${say("g-split-it")}</button>`}>
    <label><span class="small">${say("g-title")}</span><input name="title" maxlength="80" placeholder=${say("g-title-like")} /></label>
    <label><span class="small">${say("how-much", { currency: sign(currency) })}</span><input name="sum" class="large" inputmode="decimal" /></label></${Screen}>`;
}

/** A shop that is paid by all. Not by the code of a sale: its phone would go on waiting, and somebody might pay that, too. */
export function Shop({ id, billId, own, change, open }) {
  const back = () => open("Bill", { id, billId });
  const read = async (uri) => {
    const asked = await ask("/v1/requests/read", { uri });
    if (asked.amount_minor || !(asked.standing || asked.expires > bankNow(own) + 86_400)) throw new Error(say("g-sale"));
    await change({ to_shop: { device: asked.payee, name: called(asked) } });
    back();
    return true;
  };
  return html`<section class="screen"><${Bar} title=${say("g-to-shop")} />
    <${Scanner} read=${read} begin=${say("scan")} start><button class="or" onClick=${back}>${say("back")}</button></${Scanner}></section>`;
}

/** Two have written different things at once: both stay until somebody chooses. */
function Dispute({ dispute: { what, texts }, group, bill, currency, choose }) {
  const [kind, of, part] = what.split("/");
  const item = of?.startsWith("x") ? nameOf(group, of.slice(1)) : bill.items.find((it) => it.id === of)?.name;
  const subject = kind === "i" ? [item, what.split("/")[3] && nameOf(group, what.split("/")[3])].filter(Boolean).join(", ") : kind === "w" ? nameOf(group, of) : say(`g-about-${kind}`);
  const shown = (text) => {
    if (kind === "sum" || part === "price") return money(Number(text), currency);
    if (kind === "to") return payerNames(group, text, currency);
    if (kind === "w" || part === "w") return text === "0" ? say("g-no-part") : kind === "w" ? `× ${text}` : "✓";
    return kind === "split" ? say(`g-${text}`) : text;
  };
  return html`<div class="steps problem" role="status"><p><b>${say("g-dispute", { what: subject })}</b></p>
    ${texts.map(({ by, text }) => html`<button class="or" onClick=${choose({ agree: [what, text] })}>${nameOf(group, by)}: ${shown(text)}</button>`)}</div>`;
}

function Item({ item, people, group, currency, change, doing }) {
  const had = ({ member }) => html`<label class="pill"><input type="checkbox" checked=${item.had.includes(member)}
    onChange=${(event) => doing({ had: [item.id, member, event.target.checked] })(event)} />${nameOf(group, member)}</label>`;
  return html`<div class="steps"><div class="item"><b class="who">${item.name}</b>
      <${Field} isQuiet label=${item.name} inputmode="decimal" value=${typed(item.minor, currency)} save=${(text) => change({ price: [item.id, sumOf(text, currency)] })} />
      <button onClick=${doing({ remove_item: item.id })} aria-label="${say("g-remove")} ${item.name}">✕</button></div>
    <fieldset class="pills"><legend class="soft small">${say(item.had.length > 0 ? "g-had" : "g-all-had")}</legend>${people.map(had)}</fieldset></div>`;
}

function Items(all) {
  const { bill, currency, change, trying } = all;
  const add = trying(async ({ target }) => {
    await change({ item: [target.elements.what.value, readSum(target.elements.price.value, currency)] });
    target.reset();
    target.elements.what.focus();
  });
  const rest = bill.minor - bill.items.reduce((sum, it) => sum + it.minor, 0);
  return html`${bill.items.map((item) => html`<${Item} key=${item.id} ...${all} item=${item} />`)}
    <form class="item" onSubmit=${add}><input name="what" maxlength="80" aria-label=${say("g-item")} placeholder=${say("g-item")} />
      <input name="price" inputmode="decimal" aria-label=${say("g-price")} placeholder=${sign(currency)} /><button class="or">${say("g-add")}</button></form>
    ${bill.items.length > 0 && rest !== 0 && html`<p class="soft small">${say(rest > 0 ? "g-rest" : "g-discount", { sum: money(Math.abs(rest), currency) })}</p>`}`;
}

/** Who has paid their share in cash. That changes nobody's share, and the bank collects only the rest. */
function CashShares({ group, summary, bill, currency, act, trying }) {
  const pill = ({ member }) => {
    const given = summary.payments.filter((it) => it.bill === bill.id && it.state === "paid" && accountOf(summary, it.from)?.id === member);
    const toggle = async ({ target }) => {
      if (target.checked && given.length === 0) await act({ cash: { from: member, to: bill.to.id, minor: bill.due[member], bill: bill.id } });
      for (const { id } of given) await act({ cancel: id });
    };
    const canPay = member !== bill.to.id && bill.due[member] && !bill.is_settling && Object.keys(bill.payers).length < 2;
    return (given.length > 0 || canPay) && html`<label key=${member} class="pill"><input type="checkbox" name="cash" checked=${given.length > 0} onChange=${trying(toggle)} />
      ${nameOf(group, member)}${given.length > 0 && `: ${money(total(given.filter((it) => it.counts).map((it) => it.minor)), currency)}`}</label>`;
  };
  const pills = bill.parts.map(pill).filter(Boolean);
  return pills.length > 0 && html`<fieldset class="pills"><legend class="small">${say("g-cash-shares")}</legend>${pills}</fieldset>`;
}

function Part({ part: { member, weight, minor }, group, bill, mode, currency, doing }) {
  const name = nameOf(group, member);
  const sum = html`<b class="much">${money(minor, currency)}</b>`;
  if (mode === "exact") return html`<li class="part"><span class="who">${name}</span>${sum}</li>`;
  if (bill.split !== "shares") {
    return html`<li class="part"><label class="tick"><input type="checkbox" checked=${weight > 0} onChange=${doing({ weight: [member, weight > 0 ? 0 : 1] })} /><span class="who">${name}</span></label>${sum}</li>`;
  }
  const step = (by, mark, text) => html`<button class="or" disabled=${weight + by < 0} aria-label=${say(text, { name })} onClick=${doing({ weight: [member, weight + by] })}>${mark}</button>`;
  return html`<li class="part"><span class="who">${name}</span><span class="steps-of">${step(-1, "−", "g-fewer")}<b>${weight}</b>${step(1, "+", "g-more")}</span>${sum}</li>`;
}

export function Bill(all) {
  const { id, billId, group, bill, balance: { currency }, change, open } = all;
  const [problem, trying] = useTrying();
  const holds = useHolds([bill], all, true);
  const hold = holds[bill.reference];
  const back = () => open("Group", { id });
  const remove = html`<button class="text" onClick=${() => open("Changes", { id, subject: billId })}>${say("g-changes")}</button>
    <button class="text" onClick=${trying(() => confirm(say("g-remove-bill-sure")) && change("remove").then(back))}>${say("g-remove-bill")}</button>`;
  if (isRunning(hold)) return html`<${Held} ...${all} hold=${hold} back=${back} remove=${remove} />`;
  const doing = (what) => trying(() => change(what));
  const disputes = bill.disputes.map((dispute) => html`<${Dispute} key=${dispute.what} ...${{ group, bill, currency, dispute }} choose=${doing} />`);
  if (bill.is_refund) return html`<${RefundDetail} ...${all} problem=${problem} back=${back} remove=${remove}>${disputes}</${RefundDetail}>`;
  const people = bill.parts.filter((it) => it.minor > 0 || !group.members.find(({ id }) => id === it.member).is_gone);
  const amounts = (kind) => open("Amounts", { id, billId, kind });
  const hasSeveral = bill.to.device.startsWith("payers:");
  const mode = bill.split === "items" && bill.items.length > 0 && bill.items.every((it) => it.id.startsWith("x")) ? "exact" : bill.split;
  const payee = trying(({ target: { value } }) => (value === "scan" ? open("Shop", { id, billId }) : value === "several" ? amounts("payers") : change({ to_member: value })));
  const payees = group.members.filter((it) => !it.is_gone || it.id === bill.to.id);
  const split = (it) => html`<label class="pill"><input type="radio" name="split" checked=${mode === it} onChange=${it === "exact" ? () => amounts(it) : doing({ split: it })} />${say(`g-${it}`)}</label>`;
  const parts = { group, bill, people, mode, currency, change, doing, trying };
  const next = (page) => () => {
    const wrong = document.querySelector(".group input:invalid");
    wrong ? wrong.focus() : open(page, page === "Collect" ? { id, billId } : { id });
  };
  const due = total(Object.values(bill.due));
  const isShop = !bill.to.id && !hasSeveral;
  const isPaidInCash = due < bill.minor && due === bill.due[bill.to.id];
  const collect = due > 0 && !isPaidInCash && !hasSeveral && !bill.is_settling && !isGuest(bill.to) && html`<button class=${isShop ? "do" : "or"} onClick=${next("Collect")}>${say("g-collect", { sum: money(due, currency) })}</button>`;
  const revise = (kind) => html`<button class="text" onClick=${() => amounts(kind)}>${say("g-change-amounts")}</button>`;
  return html`<${Screen} title=${group.name} problem=${problem} back=${back} button=${(isShop && collect) || html`<button class="do" onClick=${next("Group")}>${say("done")}</button>`}>
    ${(hold || (bill.is_asked && !bill.hold)) && html`<p class="note problem" role="status">${standing(hold, bill, group)}</p>`}
    ${disputes}
    <div class="pair"><${Field} label=${say("g-title")} name="title" maxlength="80" value=${bill.title} save=${(title) => change({ title })} />
      <${Field} label=${say("how-much", { currency: sign(currency) })} name="sum" inputmode="decimal" value=${typed(bill.minor, currency)} save=${(text) => change({ sum: sumOf(text, currency) })} /></div>
    <label><span class="small">${say(isShop ? "g-owed-to" : "g-about-to")}</span><select value=${bill.to.id} onChange=${payee}>${!bill.to.id && html`<option value="">${hasSeveral ? say("g-several") : bill.to.name}</option>`}
      ${payees.map((it) => html`<option value=${it.id}>${nameOf(group, it.id)}</option>`)}${!hasSeveral && html`<option value="several">${say("g-several")}</option>`}<option value="scan">${say("g-to-shop")}</option></select></label>
    ${hasSeveral && html`<div class="debt"><p class="small">${Object.entries(bill.payers).map(([it, minor]) => `${nameOf(group, it)} ${money(minor, currency)}`).join(" + ")}</p>${revise("payers")}</div>`}
    <fieldset class="pills splits"><legend class="small">${say("g-about-split")}</legend>${SPLITS.map(split)}</fieldset>
    ${mode === "items" && html`<${Items} ...${parts} />`}
    <ul>${people.map((part) => html`<${Part} key=${part.member} ...${parts} part=${part} />`)}</ul>
    ${mode === "exact" && html`${total(bill.items.map((it) => it.minor)) !== bill.minor && html`<p class="note problem">${say("g-scaled")}</p>`}${revise("exact")}`}
    <${CashShares} ...${all} ...${parts} />
    <label><span class="small">${say("g-about-date")}</span><input type="date" name="date" min="2000-01-01" max="2099-12-31" value=${isoDate(bill.at)}
      onChange=${trying(({ target }) => target.value && target.validity.valid && all.act({ date: { bill: billId, at: Date.parse(`${target.value}T12:00`) / 1000 } }))} /></label>
    <${Field} label=${say("g-about-note")} name="note" maxlength="500" value=${bill.note} save=${(note) => change({ note })} />
    ${!isShop && collect && html`<p class="soft small">${say("g-collect-why")}</p>${collect}`}
    ${bill.is_settling && html`<p class="soft small">${say("g-settling")}</p>`}
    <${News} ...${all} /><div class="links">${remove}</div></${Screen}>`;
}

// A bill at the bank, which holds each one's share until all have paid. Members who reach the bank report its state to the group.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { Screen, nameOf, useTrying } from "/page/groups/parts.js";
import { act, note, recall } from "/page/groups/store.js";
import { accountOf, isGuest, total } from "/page/groups/summary.js";
import { why } from "/page/online.js";
import { Gap, Seal, Sum } from "/page/parts.js";
import { ReceiptLink } from "/page/receipts.js";
import { wallet } from "/page/wallet.js";
import { bankNow, clock, day, money, say, shortDay } from "/page/words.js";

/** What the bank has said last of each bill, by its reference. */
const HOLDS = "holds";
/** How often it is asked, milliseconds; and about how many bills of a list. */
const [ASK_EVERY, ASKED_MAX] = [3000, 10];
/** How often an open and a failed collection are checked in the background, milliseconds. */
const [CHECK_OPEN, CHECK_FAILED] = [20_000, 300_000];
/** Within how many days people may be asked to pay. */
const DAYS = [1, 7, 30];

let holds = recall(HOLDS);
const watchers = new Set();
/** When the bank last answered about each bill, so that the background does not repeat a screen's query. */
const checked = new Map();

let token = null;

/** Asks the bank's counter about a hold, with one login for many questions. */
async function atCounter(path, order) {
  const isFresh = !token;
  try {
    token ??= (await ask("/v1/logins/device", {})).token;
    const hold = await ask("/v1/counter", { path, token, order });
    checked.set(hold.reference, performance.now());
    const before = holds[hold.reference];
    // An answer that was long on its way takes nothing back.
    if (before?.attempt === hold.attempt && before.state !== "open" && hold.state === "open") return;
    holds = { ...holds, [hold.reference]: { ...hold, heard: Math.floor(bankNow()) } };
    note(HOLDS, holds);
    watchers.forEach((told) => told(holds));
  } catch (refused) {
    if (refused.status === 401) token = null;
    if (refused.status === 401 && !isFresh) return atCounter(path, order);
    throw new Error(refused.status ? why(refused) : refused.isUnsaved ? refused.message : say("not-reached"), { cause: refused.code });
  }
}

/** Orders the states of a bill's collections. */
const progress = (hold) => (!hold || hold.state === "absent" ? -1 : hold.state === "paid" ? Infinity : 2 * hold.attempt + Number(hold.state !== "open"));

/** Copies the bank's answers into the group, where they count in everybody's balances. */
export async function reportHolds({ id, summary }, isOnline) {
  let asked = 0;
  for (const { id: bill, reference, hold } of summary.bills.filter((it) => it.is_asked && it.hold?.state !== "paid")) {
    const isDue = !(performance.now() < checked.get(reference) + (hold?.state === "open" ? CHECK_OPEN : CHECK_FAILED));
    if (isOnline && isDue && asked++ < ASKED_MAX) {
      const error = await atCounter(`/v1/holds/${reference}`).catch((it) => it);
      if (error?.cause) checked.set(reference, performance.now());
      const isAbsent = error?.cause === "no-hold" && !hold;
      if (isAbsent) await act(id, { hold: { bill, hold: { attempt: 0, state: "absent", shares: [], expires: 0 } } });
    }
    // A failure stored in an earlier session may have been followed by a paid attempt.
    const isCurrent = checked.has(reference) || holds[reference]?.state === "paid";
    if (isCurrent && progress(holds[reference]) > progress(hold)) await act(id, { hold: { bill, hold: holds[reference] } });
  }
}

/**
 * The shares of a bill that the bank holds or has paid out, and that the group's balances do not count yet. The wallet's own history
 * knows of its share before the bank is asked about the bill, and without a network.
 */
function heldShares({ reference, hold: reported }, device) {
  const hold = progress(reported) > progress(holds[reference]) ? reported : holds[reference];
  if (reported?.state === "paid" || !isRunning(hold)) return [];
  const hasPaid = wallet.fromAccount.some((it) => it.hold === reference && it.direction === "out" && it.held_until === hold.expires && !it.returned_minor);
  return hold.shares.filter((it) => it.from !== hold.to_device && (it.is_paid || (hasPaid && it.from === device))).map((it) => ({ ...it, to: hold.to_device }));
}

/** Whether this member has paid their share of a bill into its collection. */
export function isShareHeld({ group, summary }, bill) {
  const { device } = accountOf(summary, group.me) ?? {};
  return heldShares(bill, device).some((it) => it.from === device);
}

/** A member's balance, with the shares that the bank has `held` counted as paid. A bill that is owed to a shop is in nobody's balance. */
export function balanceOf({ group, summary }, member = group.me) {
  const { device, balance = 0 } = accountOf(summary, member) ?? {};
  const shares = summary.bills.flatMap((it) => heldShares(it, accountOf(summary, group.me)?.device));
  const held = total(shares.filter(({ from, to }) => from === device && summary.accounts.some((it) => it.device === to)).map((it) => it.amount_minor));
  return { minor: balance + held, held };
}

/** A hold that this phone knows only from another member's report. */
function reported({ reference, hold, to }, { summary, balance: { currency } }) {
  const name = summary.accounts.find((it) => it.device === hold.to_device)?.name ?? to?.name ?? say("g-the-shop");
  const shares = hold.shares.map((it) => ({ ...it, is_paid: hold.state === "paid" }));
  return { ...hold, reference, currency, shares, to_name: name, amount_minor: total(shares.map((it) => it.amount_minor)), isReported: true };
}

const isReached = ({ own, isAway }) => own.online && !isAway;

/** Whether a bill is paid, or being paid: nobody edits it then. */
export const isRunning = (hold) => ["open", "paid"].includes(hold?.state);

/** What the bank says of those bills, while it is reached. What has returned is asked about once, unless somebody looks at it `closely`. */
export function useHolds(bills, all, closely) {
  const [known, setKnown] = useState(holds);
  const [heard] = useState(() => new Set());
  const isOpen = ({ reference, is_asked: isAsked }) => (holds[reference] ? holds[reference].state !== "paid" : isAsked) && (closely || holds[reference]?.state === "open" || !heard.has(reference));
  const wanted = bills.filter(isOpen).slice(0, ASKED_MAX).map((it) => it.reference);
  useEffect(() => {
    let [timer, isWanted] = [0, isReached(all)];
    const look = async () => {
      for (const reference of wanted) if (isWanted && !document.hidden) await atCounter(`/v1/holds/${reference}`).then(() => heard.add(reference), ({ cause }) => ["no-hold", "no-party"].includes(cause) && heard.add(reference));
      if (isWanted) timer = setTimeout(look, ASK_EVERY);
    };
    watchers.add(setKnown);
    look();
    return () => {
      isWanted = false;
      clearTimeout(timer);
      watchers.delete(setKnown);
    };
  }, [wanted.join(), isReached(all)]);
  useEffect(() => { reportHolds(all, false).catch(() => {}); }, [known]);
  const { device } = accountOf(all.summary, all.group.me) ?? {};
  const latest = (bill) => {
    const hold = progress(bill.hold) > progress(known[bill.reference]) ? reported(bill, all) : known[bill.reference];
    return hold && isShareHeld(all, bill) ? { ...hold, shares: hold.shares.map((it) => (it.from === device ? { ...it, is_paid: true } : it)) } : hold;
  };
  return Object.fromEntries(bills.map((it) => [it.reference, latest(it)]));
}

const payer = (group, { from }) => nameOf(group, group.members.findLast((it) => it.device === from)?.id);

/** How far a bill is, in words; with its `group`, in a whole sentence. */
export function standing(hold, bill, group) {
  if (!hold) return say(bill.is_asked && !bill.hold ? (group ? "g-asked-why" : "g-asked") : "g-not-asked");
  if (hold.state === "open" && hold.isReported) return `◔ ${say("g-collecting")}`;
  if (hold.state === "open") return `◔ ${say("so-many-paid", { paid: hold.shares.filter((it) => it.is_paid).length, all: hold.shares.length })}`;
  if (hold.state === "paid") return `●●● ${say("g-paid", { name: hold.to_name })}`;
  if (!group) return `✕ ${say("g-returned")}`;
  return `✕ ${say(`g-${hold.state}`, { name: payer(group, hold.shares.find((it) => it.has_declined) ?? {}) })} ${say("g-all-returns")}`;
}

/** What the bill asks of each one, after cash. */
const sharesOf = (group, bill) =>
  bill.parts.filter((it) => bill.due[it.member]).map(({ member }) => ({ from: group.members.find((it) => it.id === member).device, amount_minor: bill.due[member] }));

const Line = ({ name, minor, currency, children }) =>
  html`<li class="part"><${Seal} name=${name} /><span class="who">${name}${children && html`<br />${children}`}</span><b class="much">${money(minor, currency)}</b></li>`;

/** The last look before everybody is asked. */
export function Collect(all) {
  const { id, billId, group, bill, balance: { currency }, change, open } = all;
  const [problem, trying] = useTrying();
  const [days, setDays] = useState(7);
  const hold = useHolds([bill], all, true)[bill.reference];
  const back = () => open("Bill", { id, billId });
  useEffect(() => { if (isRunning(hold)) back(); }, [hold?.state]);
  const shares = sharesOf(group, bill);
  const to = bill.to.id ? nameOf(group, bill.to.id) : bill.to.name;
  const isOwed = shares.some((it) => it.from !== bill.to.device);
  const hint = bill.disputes.length > 0 ? "g-choose-first" : bill.is_settling ? "g-settling" : !isOwed ? "g-nobody-owes"
    : shares.some((it) => isGuest({ device: it.from })) ? "g-guest-share" : !isReached(all) && "g-needs-bank";
  const collect = trying(async () => {
    // First: an answer may be lost, and then the bank is asked what became of it.
    await change("ask");
    await atCounter("/v1/holds", { reference: bill.reference, attempt: hold ? hold.attempt + 1 : 0, to: bill.to.device, shares, expires_s: days * 86_400 });
    back();
  });
  const within = (it) => html`<label class="pill"><input type="radio" name="days" checked=${days === it} onChange=${() => setDays(it)} />${say(`g-days-${it}`)}</label>`;
  return html`<${Screen} title=${bill.title} problem=${hint ? say(hint) : problem} back=${back} button=${hint ? html`<${Gap} />` : html`<button class="do" onClick=${collect}>${say("g-ask")}</button>`}>
    <div class="steps"><${Sum} kind="less" minor=${total(Object.values(bill.due))} currency=${currency} /><p>${say("g-held-why", { name: to })}</p></div>
    <fieldset class="pills"><legend class="small">${say("g-within")}</legend>${DAYS.map(within)}</fieldset>
    <ul>${shares.map((it) => html`<${Line} name=${payer(group, it)} minor=${it.amount_minor} currency=${currency}>${it.from === bill.to.device && html`<span class="soft small">${say("g-own-share")}</span>`}</${Line}>`)}</ul></${Screen}>`;
}

/** A bill that is being paid, or was. */
export function Held(all) {
  const { group, bill, hold, back, remove, go } = all;
  const [problem, trying] = useTrying();
  const { reference, currency, shares, expires, to_name: name } = hold;
  const [isOpen, paid] = [hold.state === "open", shares.filter((it) => it.is_paid).length];
  const share = all.credits.find((it) => it.hold === reference && it.direction === "out");
  const mine = isOpen && shares.find((it) => it.request && !it.is_paid);
  const pay = () => go("Asked", { request: { id: mine.request, name, currency, amount_minor: mine.amount_minor, expires, hold: { reference, paid, shares: shares.length } } });
  const end = trying(() => confirm(say("g-end-sure")) && atCounter(`/v1/holds/${reference}/cancel`, {}));
  const told = (all) => all.map((it) => `${it.from} ${it.amount_minor}`).sort().join();
  const line = (it) => html`<${Line} name=${payer(group, it)} minor=${it.amount_minor} currency=${currency}>
    <span hidden=${isOpen && hold.isReported && !it.is_paid} class="small ${it.is_paid ? "sure" : "soft"}">${it.is_paid ? `✓ ${say(it.from === hold.to_device ? "g-own-share" : isOpen ? "g-is-held" : "g-has-paid")}` : `◔ ${say("g-not-yet")}`}</span></${Line}>`;
  const button = mine && isReached(all) && html`<button class="do" onClick=${pay}>${say("g-pay", { sum: money(mine.amount_minor, currency) })}</button>`;
  return html`<${Screen} title=${bill.title} problem=${problem} back=${back} button=${button}>
    <div class="steps" role="status"><${Sum} kind="less" minor=${hold.amount_minor} currency=${currency} /><p class="lead ${isOpen ? "" : "sure"}">${standing(hold, bill, group)}</p>
      <progress max=${shares.length} value=${paid} aria-hidden="true" />
      ${isOpen && html`<p class="small">${say("g-held-until", { name, day: day(expires), time: clock(expires) })}</p>`}
      ${isOpen && !hold.isReported && !isReached(all) && html`<p class="soft small">${say("g-as-of", { time: shortDay(hold.heard) })}</p>`}</div>
    ${(told(shares) !== told(sharesOf(group, bill)) || hold.to_device !== bill.to.device) && html`<p class="note problem">${say("g-differs", { sum: money(bill.minor, currency), name: bill.to.id ? nameOf(group, bill.to.id) : bill.to.name })}</p>`}
    <ul>${shares.map(line)}</ul>${bill.note && html`<p>${bill.note}</p>`}
    <div class="links">${!isOpen && share && html`<${ReceiptLink} payment=${share} own=${all.own} go=${go} />`}
      ${!isOpen ? remove : !hold.isReported && isReached(all) && html`<button class="text" onClick=${end}>${say(mine ? "g-refuse" : "g-end")}</button>`}</div></${Screen}>`;
}

// Money that comes: each payment is told once, by a sound, aloud, and on the screen, whatever its owner looks at.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { Icon, Marks, Seal, Small, Sum, Yet } from "/page/parts.js";
import { called, guaranteeOf, isCleared, isPayment, isUnguaranteed, latest, memoOf, paidVia, shortfallOf, spoken, sureness, why } from "/page/payment.js";
import { sells } from "/page/role.js";
import { unexpected } from "/page/sale-cards.js";
import { changeOwed } from "/page/sale-change.js";
import { InAll, arrivalsOf, warning, withEarlier } from "/page/sale-check.js";
import { idOf, matchSale } from "/page/sale-match.js";
import { complete, noteArrivals, openSale } from "/page/sale.js";
import { announce, speakAloud } from "/page/sound.js";
import { clock, money, say } from "/page/words.js";

/** How long it is shown: the last one, and one that others wait behind; milliseconds. */
const [SHOWN, SHOWN_BEFORE] = [10_000, 3000];
/** Nobody has read what was shown for less, milliseconds. */
const GLANCE = 1000;
/** More at once than these are told as one sum. */
const APART_MAX = 3;
const TOLD = "told";

/** The ids that were told, in any window, and the sources that were listened to before: what a source has at first is no news. */
const told = new Set();
const recollect = () => JSON.parse(localStorage.getItem(TOLD) ?? "[]").forEach((id) => told.add(id));
/** A phone has many, and half of a hash is enough. */
const short = (id) => id.slice(0, 32);

/** Notes that something is told, here or by a screen. */
export function markTold(...ids) {
  if (ids.every((id) => told.has(short(id)))) return;
  recollect();
  ids.forEach((id) => told.add(short(id)));
  try {
    localStorage.setItem(TOLD, JSON.stringify([...told]));
  } catch {
    // With a full memory it is told once while the page is open.
  }
}

/** What has come from a source and is told now, oldest first. */
function news(source, all) {
  recollect();
  const come = all.filter((it) => it.direction === "in" && isPayment(it) && sureness(it).sure && idOf(it) && !told.has(short(idOf(it))));
  const isKnown = told.has(source);
  markTold(source, ...come.map(idOf));
  return isKnown ? come.reverse() : [];
}

/** Cash that was paid in, as if it were payments. */
const paidIn = ({ lines, currency }) => lines.filter((it) => it.what === "counter" && it.change_minor > 0 && !it.name).map(({ at, change_minor: minor }) =>
  ({ ref: `${minor}-${at}`, direction: "in", kind: "payment", state: "settled", amount_minor: minor, currency, time: at, who: say("line-counter") }));

/** Many payments as one. */
const together = (all) => ({ ...all[0], id: undefined, ref: `many-${idOf(all[0])}`, name: undefined, memo: undefined, request: undefined, step: undefined, cash: undefined, who: say("in-many", { count: all.length }),
  state: all.some((it) => it.state !== "settled") ? "received" : "settled", guaranteed: all.every((it) => it.state === "settled" || it.guaranteed),
  present_by: Math.min(...all.map((it) => it.present_by ?? Infinity)), shortfall_minor: 0, amount_minor: all.reduce((sum, it) => sum + it.amount_minor, 0) });

const sumOf = (payment) => money(payment.amount_minor, payment.currency);
const who = (payment) => payment.who || paidVia(payment) || say("from", { name: called(payment) }) + (payment.kind === "refund" ? ` · ${say("refund")}` : "");
/** Money that returns from an external payment must not pass for a new payment. */
const aloud = (payment) => (payment.step ? `${sumOf(payment)} ${who(payment)}` : spoken(sumOf(payment), payment));
const iconOf = (payment) => (payment.step ? "back" : sureness(payment).guaranteed ? "shield" : "tick");

/**
 * `arrived` is the payment that is being told, one at a time. One that the shop waits for is `received`, with the sale that it ends: it
 * leads to the keypad, and `stays` there until it is `seen` or the next one comes.
 */
export function useArrived({ payments, credits, isHeard, account }, at, go) {
  const [lines, setLines] = useState([]);
  const waiting = useRef([]);
  const change = (next) => setLines((waiting.current = next(waiting.current)));
  const shown = useRef({});
  if (shown.current.line !== lines[0]) shown.current = { line: lines[0], since: performance.now() };
  // What was told never comes back: it would pass for the next customer's money.
  const isOver = (line) => line.stays || (line === shown.current.line && performance.now() - shown.current.since > GLANCE);
  const tell = (come, all = []) => {
    if (come.length === 0) return;
    const fresh = come.length > APART_MAX ? [together(come)] : come;
    change((before) => [...before, ...fresh]);
    // The chime must not pass for that of the open sale.
    const cautions = fresh.map((it) => saleCaution(it, all));
    if (cautions.some(Boolean)) speakAloud(...fresh.map((it, index) => [cautions[index], aloud(it)].filter(Boolean).join(". ")));
    else announce(...fresh.map(aloud));
  };
  const received = (payment, sale) => {
    const others = waiting.current.filter((it) => idOf(it) !== idOf(payment));
    if (others.length === waiting.current.length && sureness(payment).sure) announce(spoken(sumOf(payment), payment));
    if (sale) complete(sale, payment);
    change(() => [{ ...payment, sale, stays: true }, ...others.filter((it) => !isOver(it))]);
    go("Home", { keypad: !sells() });
  };
  // Offline payments to a stopped phone's codes are told by the one phone that is left.
  const isSuccessor = isHeard && account?.devices.length > 1 && account.devices.every((it) => it.is_this !== it.frozen);
  useEffect(() => {
    if (!payments) return;
    // What a phone has promised is told by the device that is paid, when that has judged it. A voucher was told when it was taken.
    const online = isHeard ? credits.filter((it) => !it.counterparty && !isCleared(it) && !it.voucher) : [];
    const come = [...news("device", payments), ...(isHeard ? news("bank", online) : []),
      ...(isSuccessor ? news("stopped-phone", credits.filter((it) => it.counterparty)).map((it) => ({ ...it, isForStopped: true })) : [])];
    const [sale, all] = [openSale(), [...payments, ...online]];
    const answer = sale && all.find((it) => it.direction === "in" && sureness(it).sure && matchSale(it, sale) === "paid");
    const paid = answer && withEarlier(answer, sale, all);
    // Whoever holds up the code, or scans for its payment, waits for just this.
    const isAwaited = paid && (at.screen === "Ask" || at.collects);
    if (isAwaited) received(paid, sale);
    else if (paid) complete(sale, paid);
    else noteArrivals(come);
    tell(come.filter((it) => !isAwaited || it !== answer), all);
  }, [payments, credits, isHeard, isSuccessor, at.screen === "Ask" && at.visit]);
  useEffect(() => { if (account) tell(news("cash", paidIn(account))); }, [account]);
  const seen = (payment) => change((all) => (payment ? all.filter((it) => idOf(it) !== idOf(payment)) : all.slice(1)));
  useEffect(() => {
    const timer = lines[0] && (lines[1] || !lines[0].stays) && setTimeout(() => seen(), lines[1] ? SHOWN_BEFORE : SHOWN);
    return () => clearTimeout(timer);
  }, [lines[0], Boolean(lines[1])]);
  // Who has gone on does not find it again.
  useEffect(() => { if (at.screen !== "Home") change((all) => all.filter((it) => !isOver(it))); }, [at.visit]);
  // The payer's name may arrive after the payment.
  const arrived = lines[0] && { ...lines[0], name: latest(payments ?? [], lines[0]).name };
  return { arrived, received, seen };
}

/** Warns of money that must not pass for the open sale's, on whatever screen. */
function saleCaution(arrived, list) {
  const sale = openSale();
  if (!sale || arrived.who) return sale && say("match-open");
  const payment = withEarlier(arrived, sale, list);
  return warning(matchSale(payment, sale, { isKnown: true }), payment, sale);
}

function cautionOf(payment, list) {
  const word = unexpected(list).find((it) => idOf(it.payment) === idOf(payment))?.word;
  return word ? say(`${word}-short`) : saleCaution(payment, list) || shortfallOf(payment);
}

/** Above any other screen, and above a sum that is being typed. It is pressed through: whoever types goes on. */
export function Toast({ arrived, list }) {
  const caution = arrived && cautionOf(arrived, list);
  return html`<div role="status">${arrived && html`<div class="arrived ${caution ? "doubted" : ""}"><${Icon} name=${caution ? "warning" : iconOf(arrived)} />
    <div><b>${sumOf(arrived)}</b> ${[who(arrived), guaranteeOf(latest(list, arrived))].filter(Boolean).join(" · ")}${caution && html`<p class="lead">${caution}</p>`}</div></div>`}</div>`;
}

/** The money is there. It takes the place of the cover; the keypad stays. */
export function Received({ arrived, list, name, cover, go, children }) {
  const payment = latest(list, arrived);
  const { sure, ended, text } = sureness(payment);
  const caution = cautionOf(payment, list);
  const counted = [arrived, ...arrived.earlier ?? []].map((it) => latest(list, it));
  const others = arrivalsOf(arrived.sale, list).filter((it) => !counted.includes(it));
  const also = others.map((it) => `${sumOf(it)} ${who(it)}`).join(", ");
  return html`<header key=${idOf(arrived)} class="got ${sure && !caution ? "green" : ""}"><div class="bar"><h1>${name}</h1>${children}</div>
    <div class="came" role="status">${sure ? html`<${Seal} kind="live ${payment.state === "settled" ? "solid" : ""}"><${Icon} name=${caution ? "warning" : iconOf(payment)} /></${Seal}>` : html`<${Yet}>${say(ended ? "nothing" : "under-review")}</${Yet}>`}
      <p class="stacked"><${Sum} text=${sumOf(payment)} kind=${ended ? "gone" : ""} /> <b class=${who(payment).length > 32 ? "small" : "name"}>${who(payment)}</b></p></div>
    ${sure && html`<${InAll} payment=${arrived} sale=${arrived.sale} />`}${arrived.isForStopped && html`<p class="lead">${say("for-stopped-phone")}</p>`}
    ${caution && html`<${Yet}>! ${caution}</${Yet}>`}
    ${sure && !caution && payment.cash && html`<p class="lead">${say(`cash-${payment.cash}-came`)}</p>`}
    ${changeOwed(counted).map(({ minor }) => html`<${Yet}>! ${say("sale-change", { sum: money(minor, payment.currency) })}</${Yet}>`)}
    ${also && html`<p class="small"><b>${say("match-also", { others: also })}</b></p>`}
    ${sure && cover?.ceiling_minor > 0 && isUnguaranteed(payment) && html`<${Yet}>! ${say("cover-outside")}</${Yet}>`}
    <div class="how"><p><${Marks} payment=${payment} /> ${[clock(payment.time), memoOf(payment), ended ? why(payment) : text].filter(Boolean).join(" · ")}</p>
      <${Small} kind="" icon="say" text=${say("again")} onClick=${() => speakAloud(aloud(payment))} /></div>
    <div class="head"><button class="text" onClick=${() => go(openSale() ? "Ask" : "History")}>${say(openSale() ? "sale-return" : "history")}</button>
      ${payment.id && !sureness(payment).disputed && (arrived.isScanned || payment.state !== "settled") && html`<button class="text" onClick=${() => go("Detail", { payment, shown: true })}>${say("receipt-code")}</button>`}</div></header>`;
}

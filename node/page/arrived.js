// Money that comes: each payment is told once, by a sound, aloud, and on the screen, whatever its owner looks at.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { called, isPayment, spoken, sureness } from "/page/payment.js";
import { end, openSale, pays, takeBack } from "/page/sale.js";
import { announce } from "/page/sound.js";
import { money, say } from "/page/words.js";

/** How long it is shown: the last one, and one that others wait behind; milliseconds. */
const [SHOWN, SHOWN_BEFORE] = [8000, 2500];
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
  const idOf = (it) => it.id ?? it.ref;
  const come = all.filter((it) => it.direction === "in" && isPayment(it) && sureness(it).sure && idOf(it) && !told.has(short(idOf(it))));
  const isKnown = told.has(source);
  markTold(source, ...come.map(idOf));
  return isKnown ? come.reverse() : [];
}

/** Cash that was paid in, as if it were payments. */
const paidIn = ({ lines, currency }) => lines.filter((it) => it.what === "counter" && it.change_minor > 0 && !it.name).map(({ at, change_minor: minor }) =>
  ({ ref: `${minor}-${at}`, direction: "in", kind: "payment", state: "settled", amount_minor: minor, currency, isCash: true }));

/** What the screen says of payments, and the voice. */
function words(payments) {
  const { currency } = payments[0];
  if (payments.length > APART_MAX) {
    const sum = money(payments.reduce((all, it) => all + it.amount_minor, 0), currency);
    return [{ sum, who: say("in-many", { count: payments.length }), said: spoken(sum) }];
  }
  return payments.map((it) => {
    const sum = money(it.amount_minor, currency);
    const who = it.isCash ? say("line-counter") : say("from", { name: called(it) }) + (it.kind === "refund" ? ` · ${say("refund")}` : "");
    return { sum, who, said: spoken(sum, it.name) };
  });
}

/** A sale that somebody has paid at the bank's counter. */
export function Credited({ payment, go }) {
  const sum = money(payment.amount_minor, payment.currency);
  useEffect(() => { announce(spoken(sum, payment.name)); }, []);
  return html`<section class="screen">
    <div class="middle" role="status"><div class="seal" aria-hidden="true">✓</div><div class="sum">${sum}</div>
      <p class="name">${say("from", { name: payment.name ?? say("line-counter") })}</p><p class="soft">${say("settled-in")}</p></div>
    <button class="do" onClick=${() => go("Home")}>${say("next")}</button></section>`;
}

/** `at` is the screen, which may tell of a sale itself. It is pressed through: whoever types goes on. */
export function Arrived({ payments, credits, isHeard, account, at, go }) {
  const [lines, setLines] = useState([]);
  const tell = (come) => {
    if (come.length === 0) return;
    const fresh = words(come);
    setLines((before) => [...before, ...fresh]);
    announce(...fresh.map((it) => it.said));
  };
  useEffect(() => {
    const sale = at.screen === "Ask" ? at : openSale();
    const come = news("device", payments);
    const sold = sale && come.find((it) => pays(it, sale.request));
    if (sold) end();
    // Whoever holds up the code, or scans for its payment, waits for just this.
    const isAwaited = sold && ["Ask", "Collect"].includes(at.screen);
    if (isAwaited) go("Received", { id: sold.id });
    tell(come.filter((it) => !isAwaited || it !== sold));
  }, [payments]);
  const sold = useRef(null);
  useEffect(() => {
    if (!isHeard) return;
    const sale = openSale();
    const paid = sale && credits.find((it) => it.direction === "in" && !it.counterparty && pays(it, sale.request));
    if (paid && sold.current !== paid.ref) {
      sold.current = paid.ref;
      markTold(paid.ref);
      // Whoever else pays by that code gets the money back.
      takeBack(sale).catch(end).then(() => go("Credited", { payment: paid }));
    }
    // What a phone has promised is told by the device that is paid, when that has judged it.
    tell(news("bank", credits.filter((it) => !it.counterparty)));
  }, [credits, isHeard]);
  useEffect(() => { if (account) tell(news("cash", paidIn(account))); }, [account]);
  useEffect(() => {
    const timer = lines[0] && setTimeout(() => setLines((all) => all.slice(1)), lines[1] ? SHOWN_BEFORE : SHOWN);
    return () => clearTimeout(timer);
  }, [lines[0], Boolean(lines[1])]);
  // One at a time: the sum that is being typed stays in sight.
  return html`<div role="status">${lines[0] && html`<p class="arrived">✓ <b>${lines[0].sum}</b> ${lines[0].who}</p>`}</div>`;
}

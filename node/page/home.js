// The first screen: one number, what waits, and what its owner does most. A shop's types, a customer's scans.

import { html, useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { Received, Toast } from "/page/arrived.js";
import { Problem } from "/page/codes.js";
import { brought, table } from "/page/device.js";
import { Keys, typed, useKeyboard } from "/page/keypad.js";
import { toNext } from "/page/languages.js";
import { Dock, Icon, Row, Seal, Small, Sum } from "/page/parts.js";
import { bankNow, dayOf, ownTill, takings } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { spendable } from "/page/purse.js";
import { externalFeature } from "/page/rails.js";
import { begin } from "/page/sale.js";
import { Shortcuts } from "/page/shortcuts.js";
import { cards } from "/page/waiting.js";
import { language, money, readSum, say, switchLanguage, typing, weekday } from "/page/words.js";

const FIRST = "first-screen";
/** So many payments tell what somebody mostly does, and so many are on a customer's first screen. */
const [TELLING, SHOWN] = [9, 8];

/** What its owner has chosen, if anything: the first screen `types` or `scans`. On a table the frame's name says it. */
const chosen = () => localStorage.getItem(FIRST) ?? (table && window.name);

function isShop(all) {
  const last = all.filter((it) => it.kind === "payment").slice(0, TELLING);
  return chosen() ? chosen() === "types" : last.filter((it) => it.direction === "out" || it.hold).length <= last.length / 2;
}

/** Whoever chooses nothing gets what the last payments ask for. */
export function FirstScreen() {
  const choice = (kind) => html`<label class="tick"><input type="radio" name="first" defaultChecked=${chosen() === kind}
    onChange=${() => localStorage.setItem(FIRST, kind)} />${say(`first-${kind}`)}</label>`;
  return html`<fieldset><legend>${say("first")}</legend>${["scans", "types"].map(choice)}</fieldset>`;
}

/** The one number: all that its owner has while the bank answers, else what can be paid now. */
function Purse({ own, balance, account, isAway, isNear, go }) {
  const { currency, expiry, can_pay_in_parts_minor: now } = balance;
  const open = (...parts) => html`<button class="purse" onClick=${() => go(own?.digits ? "Digits" : "Limit")}>${parts.flatMap((it) => [it, " "])}</button>`;
  const line = (text) => html`<span>${text}</span>`;
  if (own?.digits) return open(line(say("your-bank")), html`<${Sum} text=${own.digits} />`);
  if (own?.frozen || balance.barred) return open(html`<b class="name">${say("stopped")}</b>`, line(say("stopped-yours")));
  const day = expiry && weekday(expiry);
  if (!account) return open(line(say(!isAway ? "can-pay" : isNear ? "near-can-pay" : "away-can-pay")), html`<${Sum} minor=${now} currency=${currency} />`, line(say(day ? (now < balance.left_minor ? "until-at-once" : "until") : "no-limit", { day, left: money(balance.left_minor, currency) })));
  const all = spendable(account, balance);
  return open(line(say("you-have")), html`<${Sum} minor=${all} currency=${currency} />`, line(day ? say("of-it", { sum: money(now, currency), day }) : all > 0 && say("none-offline")));
}

/** What a new customer reads where others have their payments. */
const Ways = ({ isEmpty }) => html`<div class="steps"><h2>${say(isEmpty ? "ways" : "nothing-yet")}</h2>
  ${(isEmpty ? [["code", "way-paid"], ["cash", "way-cash"]] : [["scan", "way-pay"]]).map(([icon, text]) => html`<p><${Icon} name=${icon} />${say(text)}</p>`)}</div>`;

export function Home(all) {
  const { own, balance, account, list, arrived, seen, isAway, isNear, keypad, visit, kept, go } = all;
  const [text, setText] = useState(kept?.text ?? "");
  const [memo, setMemo] = useState(kept?.memo ?? "");
  const [problem, setProblem] = useState("");
  const { currency } = balance;
  const [invitation] = useState(brought.invitation);
  useEffect(() => {
    if (!invitation) return;
    delete brought.invitation;
    // A paper for another phone, or the same one once more.
    own?.frozen ? go("Again", { invitation }) : setProblem(say("joined-before"));
  }, [own?.frozen]);
  // It does not change under somebody's hands.
  const sells = useMemo(() => isShop(list), [visit]);
  const types = sells || keypad;
  const press = (key) => {
    if (arrived && !text) seen();
    if (!types) go("Home", { keypad: true });
    setProblem("");
    setText((before) => typed(before, key, currency));
  };
  useKeyboard(press);
  const show = async () => {
    try {
      go("Ask", await begin(readSum(text || "0", currency), memo));
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const today = dayOf(bankNow(own));
  const sold = useMemo(() => list.filter((it) => it.time >= today), [list, today]);
  const till = ownTill(sold);
  const earned = useMemo(() => takings(till || sold), [sold]);
  const name = balance.name ?? account?.name ?? own?.bank ?? "hundi";
  const evening = (earned.count > 0 || sells || till) && html`<button class="chip" onClick=${() => go("Evening")}>${say(till ? "this-till" : "today", { sum: money(earned.settled + earned.waits, currency) })}</button>`;
  const speakNext = async () => {
    await switchLanguage();
    go("Home", { keypad, kept: { text, memo } });
  };
  const cover = html`<header class="cover">
    <div class="bar">${!sells && keypad && html`<${Small} kind="" icon="back" text=${say("back")} onClick=${() => go("Home")} />`}
      <h1>${name}</h1><button class="text" ...${toNext(language)} onClick=${speakNext} /></div>
    <div class="holds"><${Purse} ...${all} />${evening || (!types && html`<${Seal} name=${name} kind="sewn" />`)}</div></header>`;
  const isTold = arrived && !text;
  const told = isTold && html`<${Received} ...${all} name=${name}>${evening}</${Received}>`;
  const waits = cards({ ...all, isTill: types });
  const status = platform.Status && html`<${platform.Status} ...${all} />`;
  const history = html`<button class="text" onClick=${() => go("History")}>${say("history")}</button>`;
  const groups = own && html`<button class="text aside" onClick=${() => go("Groups")}>${say("groups")}</button>`;
  const pay = (kind) => html`<button class=${kind} onClick=${() => go("Pay")}><${Icon} name="scan" />${say("pay")}</button>`;
  const getPaid = (kind, then) => html`<button class=${kind} onClick=${then}><${Icon} name="code" />${say("get-paid")}</button>`;
  if (!types) {
    return html`<section class="screen home">${told || cover}${status}
      <div class="body"><${Problem} text=${problem} />${waits}${own && html`<${Shortcuts} go=${go} />`}
        ${isAway && html`<p class="away"><${Icon} name=${isNear ? "box" : "off"} />${say(`${isNear ? "near" : "away"}${balance.can_pay_in_parts_minor > 0 ? "" : "-empty"}`)}</p>`}
        ${list.length === 0 && !isAway && html`<${Ways} isEmpty=${(account ? spendable(account, balance) : balance.left_minor) === 0} />`}
        <div><div class="head"><h2>${list.length > 0 && say("last")}<span class="unseen">${list.length === 0 && say("last")}</span></h2>${history}</div>
          ${list.slice(0, SHOWN).map((it) => html`<${Row} payment=${it} go=${go} isDated />`)}</div></div>
      <${Dock}>${getPaid("or", () => go("Home", { keypad: true }))}${pay("do")}</${Dock}></section>`;
  }
  const next = () => {
    seen();
    go("Home");
  };
  // There is room for one card above the keypad.
  const more = waits.length > 1 && html`<button class="text" onClick=${() => go("Waiting")}><b>${say("more-waiting", { count: waits.length - 1 })}</b></button>`;
  const latest = list[0] && waits.length === 0 ? html`<${Row} payment=${list[0]} go=${go} isDated />` : more || groups || html`<span />`;
  // A new wallet opens on the keypad, and its owner may need to add money first.
  const entryPoints = waits.length === 0 && !list.some((it) => it.kind === "payment") && externalFeature?.entryPoints(go);
  // Whatever comes and goes above, no key moves under a finger.
  return html`<section class="screen till">${!isTold && html`<${Toast} arrived=${arrived} />`}
    <div class="above">${told || html`${cover}${status}
      <div class="body">${waits[0]}${entryPoints}<div class="head">${latest}${history}</div></div>
      <div class="middle ${text || memo || problem ? "" : "unused"}"><${Sum} as="h1" text=${typing(text, currency)} aria-live="polite" />
        <input class="plain" aria-label=${say("what-for")} placeholder=${say("what-for")} maxlength="60" value=${memo} onInput=${(it) => setMemo(it.target.value)} />
        <${Problem} text=${problem} /></div>`}</div>
    <${Keys} press=${press} />
    <${Dock}>${pay("or")}${isTold && arrived.stays ? html`<button class="do" onClick=${next}>${say(sells ? "next" : "done")}</button>` : getPaid("do", show)}</${Dock}></section>`;
}

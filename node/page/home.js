// The first screen: one number, what waits, and what its owner does most. A shop's types, a customer's scans.

import { html, useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { Received, Toast } from "/page/arrived.js";
import { Problem } from "/page/codes.js";
import { CoverLeft } from "/page/cover.js";
import { brought } from "/page/device.js";
import { dropInvitation } from "/page/join.js";
import { Keys, termsOf, typedWithPlus, useKeyboard } from "/page/keypad.js";
import { toNext } from "/page/languages.js";
import { back } from "/page/navigation.js";
import { FEW_PAYMENTS, OfflineSummary, coming, setAside } from "/page/offline.js";
import { Dock, Icon, Row, Small, Sum } from "/page/parts.js";
import { RecentPayees, recentPayees } from "/page/payees.js";
import { CASH_OUT, bankNow, cashOf, dayOf, ofDay, ownTill, signed, takings } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { externalFeature } from "/page/rails.js";
import { sells as isSeller } from "/page/role.js";
import { begin } from "/page/sale.js";
import { EVERYDAY, Shortcuts } from "/page/shortcuts.js";
import { cards } from "/page/waiting.js";
import { decimals, language, lastDay, money, readSum, say, shortDay, switchLanguage, typing } from "/page/words.js";

/** So many payments and recent payees are on a customer's first screen. */
const [SHOWN, RECENT] = [8, 4];

/** The one number, which is what its owner can pay, and the rest of her money below it. */
function Purse({ own, balance, account, list, isAway, isNear, go }) {
  const { currency, expiry, can_pay_in_parts_minor: now, can_pay_minor: all, last_known_at: newsAt } = balance;
  const open = (...parts) => html`<button class="purse" onClick=${() => go(own?.digits ? "Digits" : "Limit")}>${parts.flatMap((it) => [it, " "])}</button>`;
  const line = (text, kind) => html`<span class=${kind}>${text}</span>`;
  if (own?.digits) return open(line(say("your-bank")), html`<${Sum} text=${own.digits} />`);
  if (own?.frozen || balance.barred) return open(html`<b class="name">${say("stopped")}</b>`, line(say("stopped-yours")));
  const day = expiry && lastDay(expiry);
  const few = day && isAway && balance.payments_left <= FEW_PAYMENTS ? ` · ${say("few-payments", { count: balance.payments_left })}` : "";
  const offline = day ? say("of-it", { sum: money(now, currency), day }) + few : say("none-offline");
  const debt = money(balance.owed_minor, currency);
  const [due, owed] = [coming(balance, list), balance.owed_minor > 0 && say("you-owe", { sum: balance.owed_is_upper_bound ? say("up-to", { sum: debt }) : debt })];
  const rest = [due && say("coming", { sum: due }), ...setAside(balance), owed].filter(Boolean).map((it) => line(it, "coming"));
  const news = newsAt > 0 && newsAt < dayOf(bankNow(own)) && line(say("last-news", { day: shortDay(newsAt) }), "small");
  const figure = (word, minor, ...below) => open(line(say(word)), html`<${Sum} minor=${minor} currency=${currency} />`, ...below);
  if (account) return figure("you-have", all, line((day || all > 0) && offline), ...rest);
  if (balance.last_known_minor !== null) return figure(!isAway ? "last-known" : isNear ? "near-last-known" : "away-last-known", all, line(offline), ...rest, news);
  const until = say(day ? (now < all ? "until-at-once" : "until") : "no-limit", { day, left: money(all, currency) });
  return figure(!isAway ? "can-pay" : isNear ? "near-can-pay" : "away-can-pay", now, line(until + few), ...rest);
}

/** Adds up the keypad's amounts. Fails with what to correct. */
const totalOf = (text, currency) => termsOf(text).reduce((sum, it) => sum + readSum(it, currency), 0);

/** The sum on the keypad, or 0 while it is none. */
function typedMinor(text, currency) {
  try {
    return totalOf(text, currency);
  } catch {
    return 0;
  }
}

/** What a new customer reads where others have their payments. */
const Ways = ({ isEmpty }) => html`<div class="steps"><h2>${say(isEmpty ? "ways" : "nothing-yet")}</h2>
  ${(isEmpty ? [["code", "way-paid"], ["cash", "way-cash"]] : [["scan", "way-pay"]]).map(([icon, text]) => html`<p><${Icon} name=${icon} />${say(text)}</p>`)}</div>`;

export function Home(all) {
  const { own, balance, account, list, arrived, seen, isAway, isNear, keypad, kept, go } = all;
  const [text, setText] = useState(kept?.text ?? "");
  const [memo, setMemo] = useState(kept?.memo ?? "");
  const [problem, setProblem] = useState("");
  const { currency } = balance;
  const [invitation] = useState(brought.invitation);
  useEffect(() => {
    if (!invitation) return;
    dropInvitation();
    // A paper for another phone, or the same one once more.
    own?.frozen ? go("Again", { invitation }) : setProblem(say("joined-before"));
  }, [own?.frozen]);
  const sells = isSeller();
  const types = sells || keypad;
  const isAgent = all.cover?.agent;
  useEffect(() => { if (!types) setText(""); }, [types]);
  const press = (key) => {
    if (arrived && !text) seen();
    if (!types) go("Home", { keypad: true });
    setProblem("");
    setText((before) => typedWithPlus(before, key, currency));
  };
  useKeyboard(press);
  const show = async () => {
    if (own?.frozen) return setProblem(say("stopped-sale"));
    try {
      await begin(totalOf(text, currency), isAgent ? CASH_OUT : memo);
      go("Ask");
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const today = dayOf(bankNow(own));
  const sold = useMemo(() => ofDay(list, today), [list, today]);
  const till = ownTill(sold);
  const earned = useMemo(() => takings(till || sold), [sold]);
  const name = balance.name ?? account?.name ?? own?.bank ?? "hundi";
  const evening = isAgent ? html`<button class="chip" onClick=${() => go("CashDay")}>${say("cash-today", { sum: signed(cashOf(till || sold).difference, currency) })}</button>`
    : (earned.count + earned.returns > 0 || sells || till) && html`<button class="chip" onClick=${() => go("Evening")}>${say(till ? "this-till" : "today", { sum: money(earned.total, currency) })}</button>`;
  const speakNext = async () => {
    await switchLanguage();
    go("Home", { keypad, kept: { text, memo } });
  };
  const link = (screen, word) => html`<button class="text" onClick=${() => go(screen)}>${say(word)}</button>`;
  const waits = cards({ ...all, isTill: types });
  const cue = waits.length > 0 && html`<button class="chip cue" aria-label=${say("waiting")} onClick=${() => go("Waiting")}>! ${waits.length}</button>`;
  const cover = html`<header class="cover">
    <div class="bar">${!sells && keypad && html`<${Small} kind="" icon="back" text=${say("back")} onClick=${back} />`}
      <h1>${name}</h1>${sells && link("Limit", "more")}<button class="text" ...${toNext(language)} onClick=${speakNext} /></div>
    <div class="holds"><${Purse} ...${all} />${evening}${cue}</div></header>`;
  const isTold = arrived && !text;
  const told = isTold && html`<${Received} ...${all} name=${name}>${evening}</${Received}>`;
  const status = platform.Status && html`<${platform.Status} ...${all} />`;
  const history = link("History", "history");
  const [isAdding, minor] = [text.includes("+"), typedMinor(text, currency)];
  const sum = isAdding ? String(minor / 10 ** decimals(currency)) : text;
  const pay = (kind) => html`<button class="${kind} scans" onClick=${() => go("Scan", { typed: types && { sum, memo } })}><${Icon} name="scan" /><span>${say(isAgent ? "cash-in" : "pay")}</span></button>`;
  const getPaid = (kind, then) => html`<button class=${kind} onClick=${then}><${Icon} name="code" />${say(isAgent ? "cash-out" : "get-paid")}</button>`;
  // Whatever comes and goes is below the buttons, so that none changes its place.
  if (!types) {
    return html`<section class="screen home payer"><${Toast} arrived=${!arrived?.stays && arrived} list=${list} />${cover}
      <div class="body">${own && html`<${Shortcuts} screens=${EVERYDAY} go=${go} />`}</div>${status}
      <div class="body"><${Problem} text=${problem} />${waits}
        ${isAway && !balance.barred && html`<div class="steps"><h2 class="unseen">${say("your-limit")}</h2><${OfflineSummary} ...${all} /></div>`}
        <${RecentPayees} payees=${own ? recentPayees(list, RECENT) : []} go=${go} />
        ${list.length === 0 && !isAway && html`<${Ways} isEmpty=${balance.can_pay_minor === 0} />`}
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
  const latest = more || (list[0] ? html`<${Row} payment=${list[0]} go=${go} isDated />` : own ? link("Groups", "groups") : html`<span />`);
  // A new wallet opens on the keypad, and its owner may need to add money first.
  const entryPoints = !list.some((it) => it.kind === "payment") && externalFeature?.entryPoints(go);
  const main = isTold && arrived.stays ? html`<button class="do" onClick=${next}>${say(sells ? "next" : "done")}</button>` : getPaid("do", show);
  // Whatever comes and goes above, no key moves under a finger.
  return html`<section class="screen till">${!isTold && html`<${Toast} arrived=${arrived} list=${list} />`}
    <div class="above">${told || html`${cover}
      <div class="body"><div class="head">${latest}${history}</div>${waits[0] || entryPoints}</div>${status}
      <div class="middle ${text || memo || problem ? "" : "unused"}">${isAdding && html`<p class="terms soft"><bdi>${text.replaceAll("+", " + ")}</bdi></p>`}
        <${Sum} as="h1" text=${isAdding ? money(minor, currency) : typing(text, currency)} aria-live="polite" />
        ${!isAgent && html`<input class="plain" aria-label=${say("what-for")} placeholder=${say("what-for")} maxlength="60" value=${memo} onInput=${(it) => setMemo(it.target.value)} />`}
        ${problem ? html`<${Problem} text=${problem} />` : html`<${CoverLeft} cover=${all.cover} minor=${minor} />`}</div>`}</div>
    <${Keys} press=${press} adds />
    <${Dock}>${sells ? [pay("or"), main] : [main, pay("or")]}</${Dock}></section>`;
}

// Paying: whom, how much, and why not where it cannot be.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { family, familyFeature, offlineFeature } from "/page/family.js";
import { billOf } from "/page/groups.js";
import { Keys, typed as afterKey, useKeyboard } from "/page/keypad.js";
import { isLocked, unlock } from "/page/lock.js";
import { newKey } from "/page/once.js";
import { draft, draftAsked, isOfBank, unanswered, useAccount } from "/page/online.js";
import { Back, Bar, Dock, Gap, Icon, Sum } from "/page/parts.js";
import { rememberWallCode } from "/page/payees.js";
import { CASH_IN, CASH_OUT, bankNow, called, dayOf, memoOf, sureness, waitsForPayee } from "/page/payment.js";
import { isFull, keep, ownName, renewLink } from "/page/people.js";
import { platform } from "/page/platform.js";
import { spendable } from "/page/purse.js";
import { externalFeature, memberRail } from "/page/rails.js";
import { readsReceipts } from "/page/receipts.js";
import { coolingOffText } from "/page/recovery-cards.js";
import { SAME_PURCHASE_S } from "/page/sale.js";
import { isForOneSale } from "/page/sale-match.js";
import { Slip } from "/page/slip.js";
import { learn } from "/page/village.js";
import { asPayment, change } from "/page/wallet.js";
import { where } from "/page/where.js";
import { clock, date, money, readSum, say, sign } from "/page/words.js";

/** The one button that lets money out. Above its owner's sum the phone's lock is asked first. */
export function Sign({ minor, text, pay, failed }) {
  const [isBusy, setBusy] = useState(false);
  const sign = async () => {
    setBusy(true);
    await unlock(minor).then(pay).catch((refused) => failed(refused.message));
    setBusy(false);
  };
  return html`<button class="do sign" disabled=${isBusy} onClick=${sign}>${isLocked(minor) && html`<${Icon} name="lock" />`}${text}</button>`;
}

export const Have = ({ account, balance }) => account && html`<span class="soft small">${say("have", { sum: money(spendable(balance), balance.currency) })}</span>`;

/** Drops the clock correction. A browser cannot always tell that its clock was set, and offline it cannot ask the bank. */
export const ResetClock = ({ own, look }) => Boolean(own?.can_reset_clock) &&
  html`<button class="text" onClick=${() => ask("/v1/clock/reset", {}).then(look)}>${say("clock-reset")}</button>`;

/** Somebody has asked at the bank's counter. */
export function Asked({ request, account, balance, go }) {
  const [problem, setProblem] = useState("");
  const { name, amount_minor: minor, currency, hold } = request;
  const memo = billOf(hold?.reference)?.title ?? request.memo;
  const lacks = account && minor > spendable(balance);
  const hint = !account ? say("not-reached") : lacks && say("above-account", { sum: money(spendable(balance), currency) });
  return html`<section class="screen"><${Bar} title=${say("pay-it")}><${Have} account=${account} balance=${balance} /></${Bar}>
    <${Slip} name=${name} checked=${say("name-checked")}><${Sum} minor=${minor} currency=${currency} /><p>${memo}</p>
      ${hold && html`<p class="soft small">${say("held", { day: date(request.expires) })}</p>`}
      <${Problem} text=${problem || hint} /></${Slip}>
    <${Dock}><${Back} go=${go} text=${say("not-now")} />
      ${hint ? html`<${Gap} />` : html`<${Sign} minor=${minor} text=${say("pay-sum", { sum: money(minor, currency) })} pay=${() => go("Online", { payment: draftAsked({ ...request, memo }) })} failed=${setProblem} />`}</${Dock}></section>`;
}

/** Whoever has not answered may only have missed the code: nobody pays twice for that. */
export const Missed = ({ text, why, button, open, another, go }) => html`<section class="screen"><${Bar} title=${say("pay-it")} />
  <div class="middle"><p class="name">${text}</p><p class="soft">${why}</p>${another && html`<button class="or" onClick=${another}>${say("another")}</button>`}</div>
  <${Dock}><${Back} go=${go} text=${say("not-now")} /><button class="do" onClick=${open}>${button}</button></${Dock}></section>`;

/** Why a phone cannot promise a sum by itself, if it cannot. */
function whyNot({ own, balance, asked, minor, most, account }) {
  const sum = (minor) => ({ sum: money(minor, asked.currency) });
  if (most === 0 && balance.expiry && balance.payments_left === 0) return say("refused-unsettled");
  if (balance.withheld_minor > 0 && (most === 0 ? balance.left_minor === 0 : minor > balance.left_minor)) return say("above-takings", sum(balance.left_minor));
  if (most === 0 && family().lock_required && !own.frozen) return say("minor-needs-network");
  if (most === 0) return say(own?.digits ? "digits-first" : own?.frozen || balance.barred ? "stopped-why" : "no-limit-why");
  if (minor <= most) return "";
  if (own && !account && most === balance.can_pay_in_parts_minor) return say("needs-network", sum(most));
  if (minor > balance.left_minor) return say("above-limit", sum(balance.left_minor));
  return say(asked.amount_minor ? "too-much" : "too-much-at-once", sum(most));
}

/** The device's choice of a route, with the `minor` that it is for. It lags behind the query by a moment. */
function useRouteChoice(query, balance) {
  const [choice, setChoice] = useState({ minor: 0, route: "none", isPending: true });
  useEffect(() => {
    let [isCurrent, timer] = [true, 0];
    const choose = () => ask("/v1/requests/route", query).then((it) => isCurrent && setChoice({ ...it, minor: query.amount_minor, hasAccount: Boolean(query.account) }),
      () => { timer = isCurrent && setTimeout(choose, 1000); });
    choose();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [JSON.stringify(query), balance.can_pay_now_minor, balance.can_pay_in_parts_minor]);
  return choice;
}

export function Confirm({ own, uri, asked, typed, balance, payments, credits, cover, account: known, isAway, isOfflineOnly, go: goOn, look }) {
  const { currency } = asked;
  const [sum, setSum] = useState((!asked.amount_minor && typed?.sum) || "");
  const [note, setNote] = useState(typed?.memo ?? "");
  const [wantsAccount, setWantsAccount] = useState(false);
  const [problem, setProblem] = useState("");
  const [another, setAnother] = useState(false);
  const [hasPressed, setPressed] = useState(false);
  const press = (key) => asked.amount_minor || setSum((before) => afterKey(before, key, currency));
  useKeyboard(press);
  useEffect(() => { if (sum) document.querySelector("input.large")?.scrollIntoView({ block: "nearest" }); }, [sum]);
  const [keeps, setKeeps] = useState(false);
  const [key] = useState(newKey);
  const member = externalFeature && memberRail(`bank-${asked.payee.split("-")[0]}`);
  const [memberRefusal, setMemberRefusal] = useState(isOfflineOnly && "down");
  const isShown = useRef(true);
  useEffect(() => () => { isShown.current = false; }, []);
  const now = bankNow(own);
  // A code from before 0.1.0 does not say what it is: it is reusable if it can be paid tomorrow.
  const isPoster = asked.standing || (!isForOneSale(asked) && asked.expires > now + 86_400);
  const isOver = asked.expires < now;
  useEffect(() => { if (isPoster && !isOver) renewLink(asked, uri, now); }, []);
  const online = credits.find((it) => it.direction === "out" && it.request === asked.request);
  const paid = !isPoster && (payments.find((it) => it.id === asked.paid || (it.slot && it.request === asked.request && it.counterparty === asked.payee)) ?? online);
  useEffect(() => (isOver || paid || asked.is_own ? undefined : platform.approach?.(uri)), []);
  let [entered, wrong] = [asked.amount_minor ?? 0, ""];
  try {
    if (sum.trim()) entered = readSum(sum, currency);
  } catch (refused) {
    wrong = refused.message;
  }
  const isMinor = family().lock_required;
  const forbidden = isMinor && (offlineFeature?.minorRefusal({ payee: asked.payee, minor: entered, now }) ?? say("minor-needs-network"));
  const fresh = useAccount(wantsAccount);
  const account = fresh === undefined ? known : fresh;
  const choice = useRouteChoice({
    uri,
    amount_minor: entered,
    is_connected: Boolean(own?.online && !own.digits && !own.frozen && !balance.barred && !isOver && !asked.is_own && !paid && !known?.cooling_off),
    is_member_bank: (member && !memberRefusal) || undefined,
    account: account ? balance.online : null,
    guardian: !isMinor ? null : forbidden ? "online_only" : offlineFeature.needsReserve(entered) ? "offline_first" : "online_first",
  }, balance);
  useEffect(() => setWantsAccount(Boolean(choice.wants_account)), [choice.wants_account]);
  const { minor, offline_max_minor: most } = choice;
  const isOnline = choice.route === "online" || choice.route === "both";
  const go = (screen, props) => goOn(screen, { ...props, showsProof: choice.shows_proof });
  const [silent, missed, unfinished] = [useRef(null), useRef(null), useRef(null)];
  const about = (payment) => ({ sum: money(payment.amount_minor, payment.currency), name: called(asked) });
  silent.current ??= !paid && unanswered().find((it) => it.counterparty === asked.payee);
  if (silent.current && !another) {
    return html`<${Missed} text=${say("missed", about(silent.current))} why=${say("no-answer-why")} button=${say("ask-again")} go=${go}
      open=${() => go("Online", { payment: silent.current })} another=${(isPoster || silent.current.request !== asked.request) && (() => setAnother(true))} />`;
  }
  unfinished.current ??= externalFeature?.unfinishedSale(asked, { isPoster, go, another: () => setAnother(true) });
  if (unfinished.current && !another) return unfinished.current;
  const sent = payments.filter((it) => !paid && waitsForPayee(it) && it.counterparty === asked.payee);
  const sentToday = sent.find((it) => dayOf(it.time) === dayOf(now));
  // The same amount to the same shop may be a sale that was rung up again. A typed amount is judged when Pay is pressed.
  const twin = !another && sent.find((it) => it.amount_minor === entered && it.time > now - SAME_PURCHASE_S);
  // Whoever reads this while the answer comes is told so, and does not find another "Pay" under the finger.
  missed.current = ((asked.amount_minor || hasPressed) && twin) || payments.find((it) => it.id === missed.current?.id && !sureness(it).ended);
  if (missed.current && !another) {
    const waits = waitsForPayee(missed.current);
    const arrived = waits ? "" : "-arrived";
    return html`<${Missed} text=${say(`missed${arrived}`, about(missed.current))} why=${say(`missed-why${arrived}`)} button=${say(waits ? "show-again" : "see-payment")} go=${go}
      open=${() => go("Detail", { payment: missed.current, isFresh: true })} another=${() => setAnother(true)} />`;
  }
  const isCash = cover?.agent || asked.memo === CASH_OUT;
  const memo = cover?.agent ? CASH_IN : (isPoster && !isCash && note.trim()) || undefined;
  const order = { uri, amount_minor: asked.amount_minor ? null : minor, memo, again: isPoster };
  const draftOnline = async () => draft({ ...asked, note: memo }, uri, minor, account, isPoster, account.asks_place ? await where() : undefined);
  const pay = async () => {
    if (minor !== entered) return;
    if (twin) return setPressed(true);
    if (isOnline && member) {
      const next = await externalFeature.quoteCode({ uri, asked, typed: { sum, memo: note } }, { minor, memo: memo ?? (asked.memo || undefined), account });
      // A payer who left while the bank was quoting may have paid another way.
      if (!isShown.current) return;
      if (typeof next === "string") return setMemberRefusal(next);
      go(...next);
    } else if (isOnline) {
      go("Online", { payment: await draftOnline() });
    } else {
      const { payment, search_s: searchSeconds } = await change("payments", { ...order, route: "offline", key: isPoster ? key : undefined });
      go("Detail", payment.source === "device" ? { payment, isFresh: true, isSigned: true, searchSeconds } : { payment: asPayment(payment) });
    }
    // Last: a full memory refuses it, and the payment was made.
    if (own) learn(asked.box);
    if (isPoster && !asked.amount_minor) rememberWallCode(asked.payee, uri);
    if (keeps) keep({ author: asked.payee, name: asked.name ?? (asked.memo || called(asked)), link: uri });
  };
  const isKept = ownName(asked.payee) !== undefined;
  const isAsking = choice.isPending || (choice.wants_account && !choice.hasAccount && fresh !== null && (isMinor || minor > most));
  const lacks = choice.wants_account && account && say("above-account", { sum: money(spendable(balance), currency) });
  const unseen = member && known && choice.shows_proof && most > 0 && minor > most && say("ext-member-offline", { sum: money(most, currency) });
  const obstacle = choice.route === "none" && !isAsking && ((known?.cooling_off && coolingOffText(known.cooling_off)) || lacks || unseen || (most > 0 && forbidden) || whyNot({ own, balance, asked, minor, most, account }));
  let hint = wrong || (sum.trim() && entered === 0 ? say("type-sum") : obstacle);
  // Nothing is known before the sum is: the account may pay it.
  if (minor === 0 && !sum.trim() && known && !own.frozen) hint = "";
  const moment = (at) => (dayOf(asked.expires) === dayOf(now) ? clock(at) : `${date(at)}, ${clock(at)}`);
  if (isOver) hint = `${say("over", { time: moment(asked.expires) })} ${own?.online && !isAway ? "" : say("over-clock", { time: moment(now) })}`;
  // The payee's phone would decline an offline payment too.
  const isSuspended = memberRefusal === "suspended";
  if (isSuspended) hint = say("ext-member-suspended");
  if (asked.is_own) hint = say("refused-own");
  if (paid) hint = say("paid-before");
  // The newer part of the limit ends the older one, until the bank gives the next.
  const halves = (balance.grants ?? []).map((it) => it.left_minor);
  const from = halves.findIndex((left) => left >= minor);
  const after = !known && from > 0 && minor <= balance.can_pay_now_minor && say("left-after", { sum: money(halves.slice(from).reduce((sum, left) => sum + left, 0) - minor, currency) });
  const payFrom = familyFeature && account && isOfBank(account, asked.payee) && !(wrong || isOver || paid || twin) &&
    html`<${familyFeature.PayFrom} minor=${minor} currency=${currency} isOnly=${Boolean(hint)} go=${go} draft=${draftOnline} />`;
  const payOffline = offlineFeature && !(wrong || isOver || paid || twin || isSuspended) &&
    html`<${offlineFeature.PayOffline} ...${{ asked, order, minor, now, look, go }} isOnline=${Boolean(payFrom)} isOnly=${Boolean(hint)} />`;
  const canPay = !hint && !isAsking && choice.route !== "none" && (!isOnline || account);
  return html`<section class="screen ${asked.amount_minor ? "" : "typing"}"><${Bar} title=${say("pay-it")}><${Have} account=${account} balance=${balance} /></${Bar}>
    <${Slip} name=${called(asked)} checked=${asked.name && say("name-checked")}
      about=${[member?.title, asked.name ? isKept && asked.name !== called(asked) && asked.name : say(isKept ? "own-name" : "name-unknown")].filter(Boolean).join(" · ")}>
      ${asked.amount_minor
        ? html`<${Sum} minor=${asked.amount_minor} currency=${currency} />`
        : html`<label>${say("how-much", { currency: sign(currency) })}<input class="large" inputmode="none" value=${sum} onInput=${(it) => setSum(it.target.value)} /></label>`}
      ${cover?.agent ? canPay && html`<p class="lead">${say("cash-in-first")}</p>` : asked.memo && html`<p>${memoOf(asked)}</p>`}
      ${isPoster && !isCash && html`<input name="note" aria-label=${say("what-for")} placeholder=${say("what-for")} maxlength="60" value=${note} onInput=${(it) => setNote(it.target.value)} />`}
      ${isPoster && !isKept && !isFull() && html`<label class="tick"><input type="checkbox" checked=${keeps} onChange=${(it) => setKeeps(it.target.checked)} />${say("keep")}</label>`}
      <p class="soft small">${isAsking ? !choice.isPending && say("joining") : isOnline ? !(isMinor && readsReceipts(uri)) && say(readsReceipts(uri) && !(member && isPoster) ? "online-why" : "online-older") : canPay && after} ${isOnline && account?.asks_place && say("place-why")}</p>
      ${memberRefusal && !isSuspended && !paid && html`<p class="note" role="status">${say(`ext-member-${memberRefusal}`)} ${canPay && say(memberRefusal === "down" ? "ext-member-fallback" : "ext-member-fallback-pending")}</p>`}
      <${Problem} text=${problem || hint} />${isOver && html`<${ResetClock} own=${own} look=${look} />`}${payFrom}${payOffline}
      ${sentToday && !another && html`<button class="text soft" onClick=${() => go("Detail", { payment: sentToday, isFresh: true })}>${say("sent-before", { ...about(sentToday), time: clock(sentToday.time) })}</button>`}</${Slip}>
    ${!asked.amount_minor && html`<${Keys} press=${press} />`}
    <${Dock}><${Back} go=${go} text=${say("not-now")} />
      ${paid && html`<button class="do" onClick=${() => (paid.external ? go("ExternalReceipt", { id: paid.ref }) : go("Detail", { payment: paid }))}>${say("see-payment")}</button>`}
      ${!paid && !canPay && (twin ? html`<button class="do" onClick=${() => setPressed(true)}>${say("look")}</button>` : html`<${Gap} />`)}
      ${canPay && html`<${Sign} minor=${minor} text=${say(isOnline ? "pay-online" : "pay-sum", { sum: money(minor, currency) })} pay=${pay} failed=${setProblem} />`}</${Dock}></section>`;
}

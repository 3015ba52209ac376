// What waits for somebody: a card each, on the first screen.

import { html, useState } from "/page/vendor/preact.js";
import { markRead } from "/page/claims.js";
import { Problem } from "/page/codes.js";
import { offersAdvance } from "/page/cover.js";
import { family, familyFeature } from "/page/family.js";
import { NOTICES, billOf } from "/page/groups.js";
import { atCounter, unanswered } from "/page/online.js";
import { Back, Bar, Dock, Icon, Seal } from "/page/parts.js";
import { bankNow, called, isLate, isUrgent, needsClaim, sureness } from "/page/payment.js";
import { externalFeature } from "/page/rails.js";
import { recoveryCards } from "/page/recovery-cards.js";
import { saleCards } from "/page/sale-cards.js";
import { isNews, lastMoment } from "/page/taken.js";
import { carries, choose, counted, unasked } from "/page/village.js";
import { clock, date, has, lastDay, money, say, weekday } from "/page/words.js";

export const Card = ({ name, mark, text, children }) =>
  html`<div class="card"><${Seal} name=${name} children=${mark} /><p>${text}</p>${children && html`<div class="answers">${children}</div>`}</div>`;

/** Somebody has asked for money at the bank's counter. */
function Asks({ request, answered, go }) {
  const [problem, setProblem] = useState("");
  const { hold } = request;
  const decline = () => (!hold || confirm(say("share-no-sure"))) && atCounter(`/v1/requests/${request.id}/decline`, {}).then(() => answered(request), ({ status, message }) => setProblem(status ? message : say("not-reached")));
  const [name, sum] = [request.name, money(request.amount_minor, request.currency)];
  const share = () => html`${billOf(hold.reference)?.title ?? say("asks-share", { name })}: ${sum}<br />${say("so-many-paid", { paid: hold.paid, all: hold.shares })}`;
  const text = hold ? share() : say("asks", { name, sum });
  return html`<${Card} name=${request.name} text=${text}><button class="or" onClick=${decline}>${say("no")}</button>
    <button class="do" onClick=${() => go("Asked", { request })}>${say("pay-it")}</button></${Card}><${Problem} text=${problem} />`;
}

/** Reminders and failed collections. */
const ofGroups = (currency, go) => Object.values(JSON.parse(localStorage.getItem(NOTICES) ?? "{}")).slice(0, 2).map(({ key, text, name, minor, start }) =>
  html`<${Card} key=${key} name=${name} text=${say(text, { name, sum: money(minor, currency) })}><button class="or" onClick=${() => go("Groups", { start })}>${say("look")}</button></${Card}>`);

/** A request to read the customer's statements. */
const ofConsent = (name, go) => (name ? [html`<${Card} key="consent" name=${name} text=${say("st-owner-requested", { name })}>
  <button class="or" onClick=${() => go("StatementSharing")}>${say("look")}</button></${Card}>`] : []);

/** A box that a shop or the bank has named, and what a courier has on the way. */
function ofVillage(own, go) {
  const [offered, trip] = [unasked(), own.trips.find((it) => !it.brought)];
  const mark = html`<${Icon} name="box" />`;
  const look = html`<button class="do" onClick=${() => go("Village", { offered })}>${say("look")}</button>`;
  const no = () => choose(offered, false).then(() => go("Home"));
  if (offered) return [html`<${Card} key="box" mark=${mark} text=${say("box-offered")}><button class="or" onClick=${no}>${say("no")}</button>${look}</${Card}>`];
  return trip ? [html`<${Card} key="trip" mark=${mark} text=${say(trip.handed ? "carries-answers" : "carries", { payments: counted(trip.payments) })} />`] : [];
}

/** What became of a voucher, unless it was simply paid; and those that the bank has not answered. */
function ofVouchers(claims, currency, go) {
  const look = (screen, parts) => html`<button class="or" onClick=${() => go(screen, parts)}>${say("look")}</button>`;
  const [news, open] = [claims.find((it) => isNews(it) && it.outcome !== "paid"), claims.filter((it) => it.is_own && !it.outcome && !it.isSecond)];
  const sum = (all) => money(all.reduce((sum, it) => sum + it.amount_minor, 0), currency);
  const lost = claims.filter((it) => isNews(it) && !["again", "paid"].includes(it.outcome));
  const text = () => (lost.length > 0 ? say(lost.length > 1 ? "claims-news" : "claim-news", { sum: sum(lost) }) : say("claim-news-again", { sum: sum([news]) }));
  if (news) return [html`<${Card} key="voucher" mark="!" text=${text()}>${look("Taken", { id: (lost[0] ?? news).id })}</${Card}>`];
  const paid = claims.filter(isNews);
  if (paid.length > 0) return [html`<${Card} key="voucher" mark="✓" text=${say("claims-paid", { sum: sum(paid) })}>
    <button class="or" onClick=${() => paid.forEach((it) => markRead(it.id, "paid"))}>${say("ok")}</button></${Card}>`];
  if (open.length > 0) return [html`<${Card} key="voucher" mark="◔" text=${say("claims-wait", { sum: sum(open), time: lastMoment(Math.min(...open.map((it) => it.until))) })}>${look("Vouchers")}</${Card}>`];
  const carried = carries() && claims.findLast((it) => !it.is_own && !it.isLeft);
  return carried ? [html`<${Card} key="voucher" mark=${html`<${Icon} name="box" />`} text=${say(claims.some((it) => !it.outcome) ? "claims-carried" : "claims-answered")} />`] : [];
}

/** Explains how a customer can have money and owe some. */
const debtText = (minor, { currency, devices }) =>
  [say("debt", { sum: money(minor, currency) }), devices.some((it) => it.is_this && it.reserved_minor > 0) && say("debt-offline")].filter(Boolean).join(" ");

/** What the customer owes the bank, and why. */
const ofDebts = (account, go) => (account?.debts ?? []).map(({ id, owed_minor: minor, created_at: at, step }) =>
  html`<${Card} key="debt-${id}" mark="!" text="${debtText(minor, account)} ${step ? externalFeature?.stepText(step) ?? "" : say("debt-cash", { day: date(at) })}">
    ${step && externalFeature && html`<button class="or" onClick=${() => go("ExternalReceipt", { id })}>${say("look")}</button>`}</${Card}>`);

/** Late payments that the customer owes or is owed. The bank knows of instalments; without it, the phone knows only the whole sums. */
function ofLate(account, { currency, unreported_minor: unheard = 0 }, payments) {
  const owed = (direction) => payments.filter((it) => it.direction === direction && sureness(it).owed).reduce((sum, it) => sum + it.amount_minor, 0);
  const card = (text, direction, atBank, more) => {
    const minor = more + (atBank ?? owed(direction));
    const [sum, isExact] = [money(minor, currency), atBank !== undefined || owed(direction) === 0];
    return minor > 0 && html`<${Card} key=${text} mark="◔" text=${say(text, { sum: isExact ? sum : say("up-to", { sum }) })} />`;
  };
  return [card("late-owed", "out", account?.late_owed_minor, unheard), card("late-due", "in", account?.late_due_minor, 0)].filter(Boolean);
}

/** Guaranteed sales that the bank pays as soon as this device reaches it. */
function ofGuaranteed(payments, { currency }) {
  const due = payments.filter(needsClaim);
  if (due.length === 0) return [];
  const [minor, until] = [due.reduce((sum, it) => sum + it.amount_minor, 0), Math.min(...due.map((it) => it.present_by))];
  return [html`<${Card} key="guaranteed" mark="!" text=${say("guarantee-card", { sum: money(minor, currency), day: date(until) })} />`];
}

const ofAdvance = (cover, go) => (offersAdvance(cover) ? [html`<${Card} key="advance" mark=${html`<${Icon} name="shield" />`} text=${say("advance-offer")}>
  <button class="or" onClick=${() => go("Advance")}>${say("look")}</button></${Card}>`] : []);

/** Money from other banks that is not in the balance yet. */
const ofPending = ({ interbank_pending_minor: minor, currency }) =>
  (minor ? [html`<${Card} key="pending" mark="◔" text=${say("interbank-pending", { sum: money(minor, currency) })} />`] : []);

/** A connected phone's limit is renewed well before its last day. */
const LIMIT_WARNING_S = 24 * 3600;

/** Warns that the offline limit is about to expire. */
function ofLimit({ expiry, left_minor: left }, own) {
  if (!own || !expiry || left === 0 || expiry - bankNow(own) > LIMIT_WARNING_S) return [];
  return [html`<${Card} key="limit" mark="!" text=${say(own.online ? "limit-expires-online" : "limit-expires", { day: weekday(expiry), time: clock(expiry) })} />`];
}

/** Warns that the list of stopped phones is out of date. */
const ofAlerts = ({ text, advice } = {}) => (advice ? [html`<${Card} key="alerts" mark="!" text="${text} ${advice}" />`] : []);

/** Every card, for a first screen that has room for only one. */
export function Waiting(all) {
  const waiting = cards({ ...all, isTill: true });
  return html`<section class="screen"><${Bar} title=${say("waiting")} />
    <div class="body grows">${waiting.length > 0 ? waiting : html`<p class="soft">${say("waiting-none")}</p>`}</div>
    <${Dock}><${Back} go=${all.go} /></${Dock}></section>`;
}

/** All of them, the most pressing first. */
export function cards({ own, account, balance, payments, claims, list, requests, answered, freshness, cover, isTill, go }) {
  const about = (payment) => ({ sum: money(payment.amount_minor, payment.currency), name: called(payment), day: payment.claim_until && lastDay(payment.claim_until) });
  const card = (text, button, open, mark) => (payment) => html`<${Card} key=${payment.id ?? payment.key ?? payment.ref} name=${called(payment)} mark=${mark} text=${say(text, about(payment))}>
    <button class="or" onClick=${() => open(payment)}>${say(button)}</button></${Card}>`;
  const detail = (payment) => go("Detail", { payment, isFresh: true });
  const [silent, urgent] = [unanswered(), payments.findLast(isUrgent)];
  return [
    ...(familyFeature?.urgentCards(own, go) ?? []),
    ...saleCards(list, go),
    ...silent.filter((it) => !(it.approval && familyFeature)).map(card("no-answer-to", "ask-again", (payment) => go("Online", { payment }))),
    ...(externalFeature?.cards(go) ?? []),
    ...ofGuaranteed(payments, balance),
    ...(urgent ? [urgent] : []).map(card(urgent && isLate(urgent) ? "urgent-late" : "urgent", "look", detail, "!")),
    ...payments.filter((it) => it.direction === "in" && sureness(it).disputed).slice(0, 1).map(card("disputed", "look", detail, "!")),
    ...requests.filter((it) => !silent.some(({ key }) => key === it.id)).map((request) => html`<${Asks} key=${request.id} request=${request} answered=${answered} go=${go} />`),
    ...Object.entries(account?.off ?? {}).filter(([way]) => has(`off-${way}`)).map(([way, notice]) => html`<${Card} key=${way} mark="!" text="${say(`off-${way}`)} ${notice}" />`),
    ...ofLate(account, balance, payments),
    ...ofDebts(account, go),
    ...ofVouchers(claims, balance.currency, go),
    ...ofLimit(balance, own),
    ...(familyFeature?.noticeCards(go) ?? []),
    ...ofConsent(account && family().consent_requester, go),
    ...ofGroups(balance.currency, go),
    ...(own ? ofVillage(own, go) : []),
    ...(isTill ? ofAlerts(freshness) : []),
    ...(account ? [...ofPending(account), ...recoveryCards(account, go)] : []),
    ...(own?.frozen || balance.barred ? [] : ofAdvance(cover, go)),
  ];
}

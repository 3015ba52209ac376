// What somebody has, what waits for an answer, and what can be done.

import { html } from "/page/vendor/preact.js";
import { hasWallet } from "/counter/api.js";
import { mostOf, Wards } from "/counter/care.js";
import { useData, useMe } from "/counter/data.js";
import { Notices, useOff } from "/counter/details.js";
import { nameOf } from "/counter/devices.js";
import { beginAnew, sent } from "/counter/draft.js";
import { exchangeable } from "/counter/exchange.js";
import { RecentTransfers, stepText } from "/counter/external.js";
import { schemesOf } from "/counter/merchant-code.js";
import { movable } from "/counter/move.js";
import { Big, given, Problem, useHeading } from "/counter/parts.js";
import { date, day, money, say } from "/counter/words.js";

/** What became of a request, and for how long its owner sees it here, milliseconds. */
const ANSWERS = { declined: "request-declined-own", paid: "request-paid" };
const ANSWERED_MS = 2 * 86_400_000;

/** What is on an account, and what of it can be paid now. Several accounts are told apart by their names. */
function Account({ account, name, isOnly, paysNothing, most, currency, balance_minor: balance, offline_minor: offline, pending_minor: pending }) {
  const payable = Math.min(balance, most.today);
  const fact = (name, minor, parts) => html`<div><dt>${say(name, parts)}</dt><dd>${money(minor, currency)}</dd></div>`;
  const devices = useData(offline > 0 && "/v1/devices").data?.devices ?? [];
  const phones = devices.filter((it) => it.account === account && it.offline_minor > 0);
  const elsewhere = phones.reduce((rest, it) => rest - it.offline_minor, offline);
  const { debts = [], late_owed_minor: owed, late_due_minor: due } = useData(`/v1/accounts/${account}`).data ?? {};
  const debt = ({ owed_minor: minor, created_at: at, step }) =>
    html`<p class="note doubt">${say("debt", { sum: money(minor, currency) })} ${step ? stepText(step) : say("debt-cash", { day: date(at) })}</p>`;
  const online = paysNothing && payable === balance ? "held" : "balance";
  return html`<section class="account"><h2>${isOnly ? say(offline > 0 ? "offline-whole" : online) : name}</h2><${Big} minor=${isOnly && offline === 0 ? payable : balance + offline} currency=${currency} />
    <dl>${offline > 0 ? fact(online, payable) : payable < balance && (isOnly ? fact("held", balance) : fact("balance", payable))}
      ${payable < balance && most.day !== undefined && [fact("day-max", most.day), fact("left-today", most.today)]}${most.once < payable && fact("most", most.once)}
      ${phones.map((it) => fact("offline-on", it.offline_minor, { name: nameOf(it, devices) }))}
      ${elsewhere > 0 && fact("offline", elsewhere)}${pending > 0 && fact("pending", pending)}</dl>${debts.map(debt)}
    ${owed && html`<p class="note doubt">${say("late-owed", { sum: money(owed, currency) })}</p>`}${due && html`<p class="note">${say("late-due", { sum: money(due, currency) })}</p>`}
    ${phones.some((it) => !it.frozen) && html`<a class="more" href="#/devices">${say("offline-recall")}</a>`}</section>`;
}

const Asked = ({ title, requests }) => requests.length > 0 && html`<section><h2>${title}</h2><ul class="list">
  ${requests.map((it) => html`<li key=${it.id}><a href="#/request/${it.id}"><span><b>${it.name}</b>${(it.memo || it.status in ANSWERS) && html`<small>${[it.status in ANSWERS && say(ANSWERS[it.status]), it.memo].filter(Boolean).join(" · ")}</small>`}</span>
    <span class="sum">${money(it.amount_minor, it.currency)}</span></a></li>`)}</ul></section>`;

export function Home({ me: first }) {
  const me = useMe(first);
  const [accounts, requests, guardian] = [useData("/v1/accounts"), useData("/v1/requests"), useData("/v1/guardian")];
  const off = useOff();
  const rails = useData("/v1/rails").data;
  const savings = useData(rails?.rails.some((it) => it.tariffs.some(({ service }) => service === "savings")) && "/v1/savings").data;
  const heading = useHeading(me.name);
  const all = requests.data?.requests ?? [];
  const open = all.filter((it) => it.status === "open");
  // Whoever has asked wants to know what came of it.
  const answered = all.filter((it) => !it.incoming && it.status in ANSWERS && it.created_at * 1000 > Date.now() - ANSWERED_MS);
  const isStopped = guardian.data?.guardian?.allowance.is_stopped;
  // No sum is shown before it is clear what of it can be paid.
  const known = { data: guardian.data && accounts.data?.accounts, problem: accounts.problem ?? guardian.problem };
  const canMove = movable(accounts.data?.accounts ?? []).length > 0;
  return html`<main class="home">${hasWallet() && html`<a class="back" href="/">${say("wallet")}</a>`}<header><h1 ref=${heading} tabindex="-1">${me.name}</h1><a href="#/me" class="quiet button">${say("me")}</a></header>
    ${sent(false).map((name) => html`<a class="note doubt" href="#/${name}">${say("unanswered")}</a>`)}
    ${sent(true).map((name) => html`<a class="note" href="#/${name}">${say("answered")}</a>`)}
    <${Notices} ...${off} />
    ${isStopped && html`<p class="note">${say("stopped-by", { name: guardian.data.guardian.name })}</p>`}
    ${me.pays_from * 1000 > Date.now() && html`<p class="note">${say("newcomer", { day: day(me.pays_from) })}</p>`}
    ${given(known, (own) => own.map((it) => html`<${Account} ...${it} isOnly=${own.length === 1} paysNothing=${off.paysNothing} most=${mostOf({ me, guarded: guardian.data, currency: it.currency })} />`))}
    <${Problem} text=${!known.problem && requests.problem} />
    <${Asked} title=${say("ask-you")} requests=${open.filter((it) => it.incoming)} />
    <${Asked} title=${say("asked-by-you")} requests=${[...open.filter((it) => !it.incoming), ...answered]} />
    <${RecentTransfers} rails=${rails?.rails} /><${Wards} />
    <a class="more" href="#/moved">${say("moved")}</a>
    ${savings?.links.length > 0 && html`<a class="more" href="#/savings" onClick=${() => beginAnew("savings")}>${say("savings")}</a>`}
    ${accounts.data?.accounts.length > 1 && html`<a class="more" href="#/rules">${say("rules")}</a>`}
    ${exchangeable(accounts.data?.accounts ?? [], rails).length > 0 && html`<a class="more" href="#/exchange" onClick=${() => beginAnew("exchange")}>${say("exchange")}</a>`}
    <a class="more" href="#/shop">${say("shop-title")}</a>
    ${accounts.data?.accounts.some((it) => schemesOf(it, rails).length > 0) && html`<a class="more" href="#/merchant-code">${say("merchant-code")}</a>`}
    <a class="more" href="#/devices">${say("devices")}</a>
    <div class="actions pair"><a class="button do" href="#/pay" onClick=${() => beginAnew("pay")}>${say("pay")}</a><a class="button" href="#/ask" onClick=${() => beginAnew("ask")}>${say("ask")}</a>
      ${canMove && html`<a class="button" href="#/move" onClick=${() => beginAnew("move")}>${say("move")}</a>`}</div></main>`;
}

// Cash: what a teller should know before, and the receipt afterwards. It is printed alone.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Do, Facts, Moment, Print, short } from "/desk/parts.js";
import { whoIsHere } from "/desk/role.js";
import { clock, longDay } from "/desk/when.js";
import { inAll, money, say } from "/desk/words.js";

/** The deeds by which cash comes and goes. */
export const CASH = { "accounts-fund": true, withdraw: true };

const useCash = (id) => useData(at(["cash", id])).data;

export function BeforeCash({ currency, account }) {
  const { login, role } = whoIsHere();
  const tills = useData(role === "teller" ? at(["tills"], { by: login }) : null).data?.tills;
  const paused = useData(account ? at(["accounts", account, "details"]) : null).data?.paused;
  return html`${tills?.every((it) => it.currency !== currency) && html`<p class="note doubt">${say("no-till")} <a href=${to(["do", "tills"], { currency })}>${say("deed-tills")}</a></p>`}
    ${paused && html`<p class="note doubt">${say(`paused-${paused.by}`)} ${say("paused-cash")}</p>`}`;
}

/** Cash that is to be corrected, as a link to its deed. */
export function Booked({ id }) {
  const cash = useCash(id);
  if (!cash) return short(id);
  const first = cash.corrections?.[0].was_minor ?? cash.amount_minor;
  return html`<a href=${to(["deeds", id])}>${say(cash.is_in ? "deed-accounts-fund" : "deed-withdraw")} ${money(first, cash.currency)}</a>${cash.slip && `, ${say("slip-number", cash)}`}, <${Moment} at=${cash.created_at} />`;
}

/** Debts left by corrections, each with a link to its transaction. */
export const CashDebts = ({ debts = [] }) => debts.map((it) => html`<p class="note doubt" key=${it.id}>
  ${say("cash-debt", { name: it.name, sum: money(it.owed_minor, it.currency) })} <${Booked} id=${it.id} /></p>`);

/** `clerk` is who hands it over. */
export function Receipt({ id, clerk }) {
  const cash = useCash(id);
  if (!cash) return null;
  const { account, currency, corrections = [] } = cash;
  const [sum, moment] = [(minor) => money(minor, currency), (time) => `${longDay(time)}, ${clock(time)}`];
  const corrected = ({ was_minor: was }, place) => say("corrected-to", { was: sum(was), sum: sum(corrections[place + 1]?.was_minor ?? cash.amount_minor) });
  return html`${corrections.map((it, place) => html`<p class="note"><a href=${it.deed && to(["deeds", it.deed])}>${corrected(it, place)}</a>, <${Moment} at=${it.at} /></p>`)}
    ${cash.owed_minor > 0 && html`<p class="note doubt">${say("cash-debt", { name: cash.name, sum: sum(cash.owed_minor) })}</p>`}
    <p class="buttons"><${Print} main text=${say("print-receipt")} /><${Do} href=${to(["do", "accounts-correct"], { account, of: id })}>${say("deed-accounts-correct")}</${Do}></p>
    <article class="paper receipt"><p>${whoIsHere().bank}</p><h2>${inAll(cash.is_in ? "paper-in" : "paper-out")}</h2><p class="much">${sum(cash.amount_minor)}</p>
      ${corrections.length > 0 && html`<p>${inAll("paper-corrected")}: <s>${sum(corrections[0].was_minor)}</s></p>`}
      <${Facts} of=${[[say("customer"), cash.name], [say("account-number"), cash.number], [say("when"), moment(cash.created_at)], [say("field-slip"), cash.slip], [say("teller"), clerk],
        [say("reference"), html`<code>${id.match(/.{4}/g).join(" ")}</code>`]]} />
      <p class="signed small"><span>${say("teller")}</span><span>${say("customer")}</span></p></article>`;
}

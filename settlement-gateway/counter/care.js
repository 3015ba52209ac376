// Guardians: who looks after the customer, and whom the customer looks after.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget, useData } from "/counter/data.js";
import { Do, Field, given, Problem, Screen } from "/counter/parts.js";
import { decimals, money, readSum, say, thisMonth, told } from "/counter/words.js";

/** Minor units of a sum in major ones, as the bank has these bounds. */
const minorOf = (count, currency) => count * 10 ** decimals(currency);
const major = (count, currency) => money(minorOf(count, currency), currency);

/**
 * What a customer can pay online in a currency now, by what the bank and a guardian allow: `today` in all, and `once` by one payment.
 * What has no bound is infinite. `day` is what the guardian allows on one day, if that is the reason.
 */
export function mostOf({ me, guarded, currency }) {
  const { guardian, left_today: left = [] } = guarded;
  const { payment_max: once, day_max: day, is_stopped: isStopped } = guardian?.allowance ?? {};
  const isShut = isStopped || me.pays_from * 1000 > Date.now();
  const today = isShut ? 0 : left.find((it) => it.currency === currency)?.amount_minor ?? Infinity;
  const bounds = [once, day].filter((it) => it != null).map((it) => minorOf(it, currency));
  // A login's response states only the primary account's limit.
  const tier = me.limits ? me.limits[currency]?.payment_max_minor : me.payment_max && minorOf(me.payment_max, currency);
  return { today, once: Math.min(today, tier ?? Infinity, ...bounds), day: isShut || day == null ? undefined : minorOf(day, currency) };
}

/** Who looks after the customer, and what is allowed, as facts. */
export function Guardian({ guarded, currency }) {
  const { guardian, left_today: left = [] } = guarded;
  if (!guardian) return null;
  const { day_max: day, is_stopped: isStopped } = guardian.allowance;
  const fact = (name, text) => html`<div><dt>${say(name)}</dt><dd>${text}</dd></div>`;
  return html`<dl class="facts">${fact("guardian", guardian.name)}
    ${isStopped && fact("online", say("stopped-own"))}${day !== null && fact("day-max", major(day, currency))}
    ${!isStopped && left.filter((it) => it.currency === currency).map((it) => fact("left-today", money(it.amount_minor, currency)))}</dl>`;
}

/** Whom the customer looks after, if anybody. */
export function Wards() {
  const wards = useData("/v1/wards").data?.wards ?? [];
  return wards.length > 0 && html`<section><h2>${say("wards")}</h2><ul class="list">
    ${wards.map((it) => html`<li key=${it.id}><a href="#/ward/${it.id}"><b>${it.name}</b><span class="sum">${it.accounts.map((own) => money(own.balance_minor, own.currency)).join(" · ")}</span></a></li>`)}</ul></section>`;
}

/** A bound as it was typed: a whole number, or none. */
function boundOf(text, currency) {
  if (!text.trim()) return null;
  const count = readSum(text, currency) / 10 ** decimals(currency);
  if (!Number.isInteger(count)) throw new Error(say("whole"));
  return count;
}

function Allowance({ ward, changed }) {
  const { allowance, accounts } = ward;
  const currency = accounts[0]?.currency ?? "INR";
  // Only what is being typed; the rest is shown as it holds.
  const [typed, setTyped] = useState({});
  const [state, setState] = useState({});
  const textOf = (name) => typed[name] ?? String(allowance[name] ?? "");
  const send = async (part, wrong) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      // What this does not change stays as it is by now, whoever has changed that since it was shown.
      const { wards } = await ask("/v1/wards");
      const now = wards.find((it) => it.id === ward.id)?.allowance;
      const after = await ask(`/v1/wards/${ward.id}/allowance`, { ...now, ...part });
      forget();
      changed(after);
      const left = Object.entries(typed).filter(([name]) => name in wrong);
      setTyped(Object.fromEntries(left));
      setState({ wrong, isSaved: left.length === 0 });
    } catch (refused) {
      setState({ problem: told(refused) });
    }
  };
  /** Has everything hold that stands on the page. Only stopping waits for no sum that cannot be read. */
  const set = (part) => {
    const wrong = {};
    for (const [name, text] of Object.entries(typed)) {
      try {
        part[name] = boundOf(text, currency);
      } catch ({ message }) {
        wrong[name] = message;
      }
    }
    if (Object.keys(wrong).length > 0 && !part.is_stopped) setState({ wrong });
    else send(part, wrong);
  };
  const submit = (event) => {
    event.preventDefault();
    set({});
  };
  const field = (name, label) => html`<${Field} id=${name} label=${say(label)} inputmode="numeric" autocomplete="off" value=${textOf(name)} wrong=${state.wrong?.[name]}
    hint=${/^\d+$/.test(textOf(name)) ? major(Number(textOf(name)), currency) : say("no-bound")} change=${(it) => { setState({}); setTyped({ ...typed, [name]: it }); }} />`;
  const { is_stopped: isStopped } = allowance;
  return html`<form onSubmit=${submit} novalidate>${isStopped && html`<p class="note doubt">${say("stopped")}</p>`}
    ${field("payment_max", "once-max")}${field("day_max", "day-max")}
    <${Problem} text=${state.problem} />
    <div class="actions">${state.isSaved && html`<p class="sure middle" role="status">${say("saved")}</p>`}<${Do} isBusy=${state.isBusy}>${say("save")}</${Do}>
      <button type="button" onClick=${() => set({ is_stopped: !isStopped })}>${say(isStopped ? "allow-again" : "stop")}</button></div></form>`;
}

export function Ward({ id }) {
  const found = useData("/v1/wards");
  const ward = found.data?.wards.find((it) => it.id === id);
  const changed = (after) => found.keep({ wards: found.data.wards.map((it) => (it.id === id ? after : it)) });
  if (!ward) return html`<${Screen} title=${say("wards")}>${given(found, () => html`<p>${say("ward-none")}</p>`)}</${Screen}>`;
  return html`<${Screen} title=${ward.name}><dl>${ward.accounts.map((it, _, { length }) => html`<div><dt>${length > 1 ? it.name : say("held")}</dt><dd>${money(it.balance_minor, it.currency)}</dd></div>
      ${it.offline_minor > 0 && html`<div><dt>${say("ward-phone")}</dt><dd>${money(it.offline_minor, it.currency)}</dd></div>`}`)}</dl>
    <a class="more" href="#/ward/${id}/${thisMonth()}">${say("moved")}</a>
    <h2>${say("allowance")}</h2><${Allowance} ward=${ward} changed=${changed} /></${Screen}>`;
}

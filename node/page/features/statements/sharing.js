// Consent to share statements: the list that both sides see, and the form that offers or requests one.

import { html, useState } from "/page/vendor/preact.js";
import { refreshFamily } from "/page/family.js";
import { request, useAction, useConsents, useResource } from "/page/features/statements/api.js";
import { monthName } from "/page/features/statements/calendar.js";
import { AccountChoice, Select, chosenAccounts } from "/page/features/statements/controls.js";
import { unlock } from "/page/lock.js";
import { Back, Bar, Dock, Small } from "/page/parts.js";
import { date, say, shortDay, span } from "/page/words.js";

/**
 * @typedef {import("../../platform.js").Go} Go
 * @typedef {object} Consent
 * @property {string} id
 * @property {"owner" | "viewer"} role
 * @property {string} name
 * @property {string} purpose
 * @property {"totals" | "lines"} scope
 * @property {string[]} accounts
 * @property {string} since
 * @property {number} expires_at
 * @property {number | null} granted_at
 * @property {number | null} last_used_at
 */

/** @param {{ go: Go }} props */
export function StatementSharing({ go }) {
  const [{ data, pending, reload }, own] = [useConsents(), useResource("/v1/accounts")];
  const changed = () => {
    reload();
    // Removes an answered request from the home screen.
    refreshFamily().catch(() => {});
  };
  /** @param {Consent} it */
  const card = (it) => html`<${ConsentCard} key=${it.id} consent=${it} accounts=${own.data.accounts} reload=${changed} />`;
  return html`<section class="screen st"><${Bar} title=${say("st-sharing")} />
    <div class="body grows">${pending || own.pending || [...data.consents].reverse().map(card)}
      ${data?.consents.length === 0 && html`<p class="lead">${say("st-sharing-none")}</p>`}
      <p class="soft small">${say("st-sharing-hint")}</p></div>
    <${Dock}><${Small} icon="back" text=${say("back")} onClick=${() => go("Statements", { view: "family" })} />
      <button class="or" onClick=${() => go("StatementConsent", { role: "viewer" })}>${say("st-new-viewer")}</button>
      <button class="do" onClick=${() => go("StatementConsent", { role: "owner" })}>${say("st-new-owner")}</button></${Dock}></section>`;
}

/** @param {{ consent: Consent, accounts: import("./controls.js").Account[], reload: () => void }} props */
function ConsentCard({ consent, accounts, reload }) {
  const { isBusy, handle, failure } = useAction();
  const state = `${consent.role}-${consent.granted_at ? "active" : "requested"}`;
  const withdraw = handle(() => request(`/v1/consents/${consent.id}/withdraw`, {}).finally(reload));
  const grant = handle(async ({ target }) => {
    await unlock();
    await request(`/v1/consents/${consent.id}/grant`, { accounts: chosenAccounts(target) }).finally(reload);
  });
  const shared = accounts.filter((it) => consent.accounts.includes(it.account));
  const facts = Object.entries({
    purpose: consent.purpose,
    scope: say(`st-scope-${consent.scope}`),
    accounts: accounts.length > 1 && shared.map((it) => `…${it.number.slice(-4)}`).join(", "),
    since: monthName(consent.since),
    until: date(consent.expires_at),
    used: consent.granted_at && (consent.last_used_at ? shortDay(consent.last_used_at) : say("st-never")),
  }).filter(([, value]) => value);
  return html`<form class="steps" onSubmit=${grant}><h2>${say(`st-${state}`, consent)}</h2>
    <dl class="st-facts">${facts.map(([name, value]) => html`<div><dt>${say(`st-${name}`)}</dt><dd>${value}</dd></div>`)}</dl>
    ${state === "owner-requested" && html`<${AccountChoice} accounts=${accounts} />`}${failure}
    <div class="st-buttons"><button type="button" class="or" disabled=${isBusy} onClick=${withdraw}>${say(`st-end-${state}`)}</button>
      ${state === "owner-requested" && html`<button class="do" disabled=${isBusy}>${say("st-allow")}</button>`}</div></form>`;
}

/**
 * The first submission looks the person up, so that a mistyped number shares nothing.
 * @param {{ role: "owner" | "viewer", go: Go }} props
 */
export function StatementConsent({ role, go }) {
  const [person, setPerson] = useState(null);
  const own = useResource("/v1/accounts");
  const { isBusy, handle, failure } = useAction();
  const submit = handle(async ({ target }) => {
    const { who, purpose, scope, days, history } = Object.fromEntries(new FormData(target));
    if (!person) return setPerson(await request("/v1/payees", { who }));
    if (role === "owner") await unlock();
    const terms = { purpose, scope, days: Number(days), history_months: Number(history), accounts: chosenAccounts(target) };
    await request("/v1/consents", { role, with: person.account, ...terms });
    go("StatementSharing");
  });
  return html`<section class="screen st"><${Bar} title=${say(`st-new-${role}`)} />
    <div class="body grows">${own.pending || html`<form id="st-form" class="lines" onSubmit=${submit}>
      <label>${say("st-who")}<input name="who" required autocapitalize="none" autocomplete="off" onInput=${() => setPerson(null)} /></label>
      <p class="lead" role="status">${person?.name}</p>
      ${person && html`<label>${say("st-purpose")}
        <input name="purpose" required maxlength="80" defaultValue=${say("st-purpose-example")} /></label>
        <${Select} name="scope" label=${say("st-scope")} options=${["totals", "lines"].map((it) => [it, say(`st-scope-${it}`)])} />
        <div class="field"><${Select} name="history" label=${say("st-since")} options=${[0, 3, 12].map((it) => [it, say(`st-history-${it}`)])} />
          <${Select} name="days" label=${say("st-duration")} options=${[7, 30, 90, 365].map((it) => [it, span(it)])} initial=${90} /></div>
        ${role === "owner" && html`<${AccountChoice} accounts=${own.data.accounts} />`}`}
      ${failure}</form>`}</div>
    <${Dock}><${Back} go=${go} to="StatementSharing" />
      <button class="do" form="st-form" disabled=${isBusy}>${say(person ? `st-send-${role}` : "st-find")}</button></${Dock}></section>`;
}

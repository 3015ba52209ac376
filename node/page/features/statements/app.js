// Statements: the choice of view, currency and month.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { useConsents, useResource, viewPath } from "/page/features/statements/api.js";
import { addMonths, monthName, period } from "/page/features/statements/calendar.js";
import { Chart } from "/page/features/statements/chart.js";
import { Select, accountName } from "/page/features/statements/controls.js";
import { Month } from "/page/features/statements/month.js";
import { useKept } from "/page/navigation.js";
import { Back, Bar, Dock, Small } from "/page/parts.js";
import { say } from "/page/words.js";

export { StatementBusiness, StatementFiles } from "/page/features/statements/files.js";
export { StatementConsent, StatementSharing } from "/page/features/statements/sharing.js";
export const hasStyles = true;

const VIEWS = ["combined", "family", "business"];
/** The length of the bank's default period. */
const CHART_MONTHS = 6;

/** @param {{ route: { view?: string, month?: string }, balance: { currency: string }, go: import("../../platform.js").Go }} props */
export function Statements({ route, balance, go }) {
  const [view, setView] = useKept("view", route.view ?? "combined");
  const [month, setMonth] = useKept("month", route.month);
  /** @type {import("./controls.js").Account[]} */
  const accounts = useResource("/v1/accounts").data?.accounts ?? [];
  const { data, pending } = useConsents();
  /** @type {import("./sharing.js").Consent[]} */
  const consents = data?.consents ?? [];
  const asking = consents.find((it) => it.role === "owner" && !it.granted_at);
  const tab = VIEWS.includes(view) ? view : "combined";
  // A change of consents discards everything that the family view has loaded.
  const key = view === "family" ? consents.filter((it) => it.granted_at).map((it) => it.id).join() : view;
  return html`<section class="screen st"><${Bar} title=${say("statements")}>
      <button class="text" onClick=${() => go("StatementSharing")}>${say("st-sharing")}</button></${Bar}>
    <div class="body grows">
      ${asking && html`<div class="card"><p>${say("st-owner-requested", asking)}</p>
        <button class="or" onClick=${() => go("StatementSharing")}>${say("look")}</button></div>`}
      <div class="st-tabs">${VIEWS.map((it) => html`
        <button aria-pressed=${it === tab} onClick=${() => setView(it)}>${say(`st-view-${it}`)}</button>`)}</div>
      ${tab === "combined" && accounts.length > 1 && html`<${Select} label=${say("st-accounts")} value=${view}
        options=${[["combined", say("st-all-accounts")], ...accounts.map((it) => [it.account, accountName(it)])]}
        onChange=${(/** @type {any} */ event) => setView(event.target.value)} />`}
      ${(view === "family" && pending) || html`<${View} key=${key} ...${{ view, month, setMonth, go }} ownCurrency=${balance.currency} />`}
    </div>
    <${Dock}><${Back} go=${go} />
      <button class="do" disabled=${!month} onClick=${() => go("StatementFiles", { view, month })}>${say("st-download")}</button></${Dock}>
  </section>`;
}

/** @param {{ view: string, month?: string, setMonth: (month: string) => void, ownCurrency: string, go: (screen: string) => void }} props */
function View({ view, month, setMonth, ownCurrency, go }) {
  const [chosenCurrency, setCurrency] = useState(ownCurrency);
  const [version, setVersion] = useState(0);
  // The bank names the current month, because the phone's clock and time zone may differ.
  const [current, setCurrent] = useState("");
  let first = current && addMonths(current, 1 - CHART_MONTHS);
  const isRecent = !month || month >= first;
  while (month && month < first) first = addMonths(first, -CHART_MONTHS);
  const { data, pending } = useResource(viewPath(view, isRecent ? {} : { period: period(first, CHART_MONTHS) }), version);
  useEffect(() => {
    if (!data || current) return;
    setCurrent(data.to.slice(0, 7));
    setMonth(month ?? data.to.slice(0, 7));
  }, [data]);
  if (!month || !current) return pending;
  /** @type {any[]} */
  const currencies = data?.currencies ?? [];
  const { currency, months, accounts } = currencies.find((it) => it.currency === chosenCurrency) ?? currencies[0] ?? {};
  const words = (view === "business" ? ["st-sales", "st-expenses"] : ["st-flow-income", "st-flow-spending"]).map((it) => say(it));
  return html`${currencies.length > 1 && html`<div class="st-tabs">${currencies.map((it) => html`
      <button aria-pressed=${it.currency === currency} onClick=${() => setCurrency(it.currency)}>${it.currency}</button>`)}</div>`}
    <div class="steps st-month"><div class="st-stepper">
      <${Small} kind="" icon="back" text=${say("st-earlier")} onClick=${() => setMonth(addMonths(month, -1))} />
      <h2 aria-live="polite">${monthName(month)}</h2>
      <${Small} kind="" icon="next" text=${say("st-later")} disabled=${month >= current} onClick=${() => setMonth(addMonths(month, 1))} /></div>
      ${pending}${months && html`<${Chart} ...${{ months, currency, words }} selected=${month} select=${setMonth} />`}</div>
    ${view === "family" && accounts?.length === 1 && html`<div class="card"><p>${say("st-family-empty")}</p>
      <button class="or" onClick=${() => go("StatementSharing")}>${say("st-add")}</button></div>`}
    ${view === "business" && html`<button class="or" onClick=${() => go("StatementBusiness")}>${say("st-business")}</button>`}
    ${currency && html`<${Month} key="${month} ${currency}" ...${{ view, month, currency, version }}
      changed=${() => setVersion(version + 1)} />`}`;
}

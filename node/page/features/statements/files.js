// Downloads of a view, and the business profile that GSTR-1 needs.

import { html, useState } from "/page/vendor/preact.js";
import { request, saveFile, useAction, useResource, viewPath } from "/page/features/statements/api.js";
import { addMonths, formatDate, monthName, period } from "/page/features/statements/calendar.js";
import { AccountChoice, Amounts, GST_RATES, Select, chosenAccounts } from "/page/features/statements/controls.js";
import { Bar, Dock } from "/page/parts.js";
import { has, language, say } from "/page/words.js";

/** @typedef {import("../../platform.js").Go} Go */

/**
 * The month, its quarter, and its financial year, which starts in April.
 * @param {string} month
 */
const periodsAround = (month) => [[month, monthName(month)], ...[3, 12].map((length) => {
  const first = addMonths(month, -((Number(month.slice(5)) + 8) % length));
  const ends = [first, addMonths(first, length - 1)].map((it) => formatDate(it, { month: "short", year: "numeric" }));
  return [period(first, length), ends.join(" – ")];
})];

/** @param {{ view: string, month: string, go: Go }} props */
export function StatementFiles({ view, month, go }) {
  const [chosen, setChosen] = useState(month);
  const { isBusy, handle, failure } = useAction();
  const periods = periodsAround(month);
  /** @param {string} format */
  const download = (format) => handle(() => request(viewPath(`${view}/export`, { period: chosen, format, language })).then(saveFile));
  return html`<section class="screen st">
    <${Bar} title="${say("st-download")} · ${say(has(`st-view-${view}`) ? `st-view-${view}` : "account")}" />
    <div class="body grows"><${Select} label=${say("st-period")} options=${periods}
      onChange=${(/** @type {any} */ it) => setChosen(it.target.value)} />
      <div class="st-buttons">${[["pdf", "PDF"], ["xlsx", "Excel"], ["csv", "CSV"]].map(([format, name]) => html`
        <button class="or" disabled=${isBusy} onClick=${download(format)}>${name}</button>`)}</div>
      ${isBusy && html`<p class="soft" role="status">${say("st-loading")}</p>`}${failure}
      ${view === "family" && html`<p class="soft small">${say("st-family-file")}</p>`}
      ${view === "business" && chosen !== periods[2][0] && html`<${Gstr1} period=${chosen} go=${go} />`}</div>
    <${Dock}><button class="or" onClick=${() => go("Statements", { view, month })}>${say("back")}</button></${Dock}></section>`;
}

/** @param {{ period: string, go: Go }} props */
function Gstr1({ period, go }) {
  const { data, pending } = useResource("/v1/business");
  return html`<div class="steps"><h2>${say("st-gstr1")}</h2>${pending || (data.gstin && data.gst_rate_bp !== null
    ? html`<${Gstr1Totals} period=${period} />`
    : html`<p>${say("st-error-no-gstin")}</p>
      <button class="or" onClick=${() => go("StatementBusiness")}>${say("st-business")}</button>`)}</div>`;
}

/** @param {{ period: string }} props */
function Gstr1Totals({ period }) {
  const { data, pending } = useResource(`/v1/business/gstr1?period=${period}`);
  if (!data) return pending;
  const shown = ["sales", "taxable", "tax", ...["nil_rated", "invoiced"].filter((it) => data[`${it}_minor`])];
  return html`<${Amounts} rows=${shown.map((it) => [`st-gst-${it}`, data[`${it}_minor`]])} currency="INR" />
    <p class="soft small">${say("st-gstr1-limits")}</p><button class="do" onClick=${() => saveFile(data.file)}>${say("st-gstr1-save")}</button>`;
}

/** @param {{ go: Go }} props */
export function StatementBusiness({ go }) {
  const [profile, own] = [useResource("/v1/business"), useResource("/v1/accounts")];
  const { isBusy, handle, failure } = useAction();
  const back = () => go("Statements", { view: "business" });
  const save = handle(({ target: form }) => {
    const [gstin, rate] = [form.gstin.value.trim(), form.rate.value];
    return request("/v1/business", { accounts: chosenAccounts(form), gstin: gstin || null, gst_rate_bp: rate ? Number(rate) : null }).then(back);
  });
  const pending = profile.pending || own.pending;
  return html`<section class="screen st"><${Bar} title=${say("st-business")} />
    <div class="body grows">${pending || html`<form id="st-form" class="lines" onSubmit=${save}>
      <${AccountChoice} accounts=${own.data.accounts} chosen=${profile.data.accounts} />
      <label>${say("st-gstin")}<input name="gstin" autocapitalize="characters" spellcheck=${false}
        defaultValue=${profile.data.gstin ?? ""} /></label>
      <${Select} name="rate" label=${say("st-rate")} options=${[["", "–"], ...GST_RATES]} initial=${profile.data.gst_rate_bp} />
      <p class="soft small">${say("st-rate-hint")}</p>${failure}</form>`}</div>
    <${Dock}><button class="or" onClick=${back}>${say("back")}</button>
      <button class="do" form="st-form" disabled=${isBusy || Boolean(pending)}>${say("save")}</button></${Dock}></section>`;
}

// Form controls and rows that the statement screens share.

import { html } from "/page/vendor/preact.js";
import { money, say } from "/page/words.js";

/** @typedef {{ account: string, name: string, number: string, currency: string }} Account */

/** GST rates in hundredths of a percent, the common ones first. */
export const GST_RATES = [0, 500, 1800, 4000, 10, 25, 100, 150, 300, 600, 750, 1200, 2800].map((it) => [it, `${it / 100} %`]);

/** @param {Account} account */
export const accountName = ({ name, number, currency }) => `…${number.slice(-4)} · ${currency} · ${name}`;

/**
 * An uncontrolled drop-down list.
 * @param {{ label: string, options: [string | number, string][], initial?: string | number }} props
 */
export const Select = ({ label, options, initial, ...rest }) => html`<label>${label}<select ...${rest}>
  ${options.map(([value, text]) => html`<option value=${value} defaultSelected=${value === initial}>${text}</option>`)}</select></label>`;

/**
 * Check boxes named `accounts`. A customer with one account has nothing to choose.
 * @param {{ accounts: Account[], chosen?: string[] }} props
 */
export const AccountChoice = ({ accounts, chosen }) => accounts.length > 1 && html`<fieldset><legend>${say("st-accounts")}</legend>
  ${accounts.map((it) => html`<label class="tick"><input type="checkbox" name="accounts" value=${it.account}
    defaultChecked=${!chosen || chosen.includes(it.account)} />${accountName(it)}</label>`)}</fieldset>`;

/** @param {HTMLFormElement} form */
export const chosenAccounts = (form) => (form.elements.namedItem("accounts") ? new FormData(form).getAll("accounts") : null);

/** @param {{ rows: [word: string, minor: number][], currency: string }} props */
export const Amounts = ({ rows, currency }) => html`<dl class="st-facts">
  ${rows.map(([word, minor]) => html`<div><dt>${say(word)}</dt><dd class="much">${money(minor, currency)}</dd></div>`)}</dl>`;

// Fields of the forms, by the names that the operator's API has for them.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { Tier } from "/desk/currency-limits.js";
import { useData } from "/desk/data.js";
import { Find, apart } from "/desk/find.js";
import { Sum } from "/desk/parts.js";
import { isProvider } from "/desk/rails/state.js";
import { has, readSum, say } from "/desk/words.js";

export const CHOICES = {
  role: ["support", "teller", "reviewer", "admin", "auditor"], reason: ["lost", "decision"], tier: ["0", "1", "2", "3"],
  way: ["online", "offline", "cash_in", "cash_out", "transfers", "refunds", "requests", "shares", "rules"],
  action: ["hold", "refuse", "off"], outcome: ["succeeded", "failed"], language: ["en", "hi"],
  group: ["everybody", "tier0", "tier1", "tier2", "tier3", "shops", "villages"],
  "rail-booking-type": ["top_up", "settlement", "charge", "commission", "loss", "unidentified", "opening_balance", "earlier_fees"],
  "external-step-type": ["reversal", "refund", "chargeback", "reinstatement", "write_off"],
};
/** The forms whose amounts may be negative. */
const SIGNED = ["rail-booking"];
const MINUS = /^\s*[-−–]\s*/;
const TICKS = ["show_name", "same_person", "credit", "bearer", "returns_next_day"];
const CUSTOMERS = ["to", "account", "other"];
/** What may be left empty: without a label a device has none any more, and not all cash has a slip. */
const OPTIONAL = ["label", "memo", "slip", "cap_minor", "guarantee_minor", "ceiling_minor", "per_payer_minor", "lost", "email", "village", "box", "payments", "days", "courier_days", "payment", "place", "mcc", "guardian", "last_day", "value_date", "charge_minor", "refund_minor", "above"];
const NUMBERS = ["tier", "lost", "payments", "days", "courier_days", "threshold", "until", "above", "count"];
/** What is there before somebody types; times are in days. */
const USUAL = { show_name: true, expires_s: "1", claim_s: "7", group: "everybody" };
const DAY_S = 86_400;

export const isSum = (name) => name.endsWith("_minor");
const isTime = (name) => name.endsWith("_s");

/** What a form begins with. */
export const beginning = (names) => Object.fromEntries(names.map((name) => [name, USUAL[name] ?? (TICKS.includes(name) ? false : "")]));

/** What is wrong with one field, to be said beside it. */
export class Wrong extends Error {
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

const readAmount = (typed, currency, kind) => (SIGNED.includes(kind) && MINUS.test(typed) ? -readSum(typed.replace(MINUS, ""), currency) : readSum(typed, currency));

/** A field as the gateway takes it; fails with what to do. */
export function valueOf(name, typed, currency, all = {}, kind = "") {
  if (name === "provider_reference" && !/^[!-~]{1,128}$/.test(typed.trim())) throw new Wrong(name, say("provider-reference-wrong"));
  // An e-mail address logs in as well.
  if (name === "phone" && !typed.trim() && all.email?.trim()) return undefined;
  if (name === "name" && kind === "invitations-confirm") return typed.trim() || undefined;
  if (TICKS.includes(name)) return typed === true || typed === "true";
  if (CUSTOMERS.includes(name)) {
    if (!typed && kind === "rail-booking") return undefined;
    if (!typed) throw new Wrong(name, say("choose-customer"));
    return typed.account;
  }
  if (isTime(name)) {
    if (!/^[1-9]\d{0,3}$/.test(typed.trim())) throw new Wrong(name, say("type-days"));
    return Number(typed) * DAY_S;
  }
  if (!isSum(name)) {
    if (!typed.trim() && !OPTIONAL.includes(name)) throw new Wrong(name, say("fill-in"));
    if (typed.trim() && NUMBERS.includes(name)) {
      if (!/^\d+(,\d{2,3})*,\d{3}$|^\d*\.?\d+$/.test(typed.trim())) throw new Wrong(name, say("type-number"));
      return Number(typed.replaceAll(",", ""));
    }
    // A label or a village is taken away by an empty one, anything else by none.
    return typed.trim() || (name === "label" || name === "village" ? "" : undefined);
  }
  // Whoever pays nothing in leaves that out.
  if (!typed.trim() && name === "fund_minor") return 0;
  if (!typed.trim() && (OPTIONAL.includes(name) || kind === "external-step")) return undefined;
  try {
    const minor = readAmount(typed, currency, kind);
    if (minor === 0 && name === "amount_minor") throw new Error(say("sum-nothing"));
    return minor;
  } catch (refused) {
    throw new Wrong(name, refused.message);
  }
}

/** The sum of a text as long as it is one. */
export function sumOf(typed, currency, kind) {
  try {
    return readAmount(typed ?? "", currency, kind);
  } catch {
    return null;
  }
}

/** Whatever was typed is read back, grouped and with all its decimals. */
function SumField({ value, change, currency, kind, ...given }) {
  const minor = value.trim() ? sumOf(value, currency, kind) : null;
  return html`<input inputmode=${SIGNED.includes(kind) ? "text" : "decimal"} autocomplete="off" class="sum" value=${value} onInput=${(it) => change(it.target.value)} ...${given} />
    <output class="understood">${minor !== null && html`<${Sum} minor=${minor} currency=${currency} />`}</output>`;
}

function CustomerField({ id, value, change, label }) {
  const pick = (it) => change({ account: it.account, name: it.name, apart: apart(it) });
  if (!value) return html`<${Find} id=${id} label=${label} hint=${say("find-hint")} pick=${pick} />`;
  return html`<p class="chosen"><b>${value.name}</b> <span class="soft">${value.apart}</span>
    <button type="button" class="quiet" id=${id} onClick=${() => change("")}>${say("other")}</button></p>`;
}

/** Those that the bank has first, then all others. */
function CurrencyField({ id, value, change, currencies }) {
  const all = new Set([...currencies, ...Intl.supportedValuesOf("currency")]);
  return html`<select id=${id} value=${value} onChange=${(it) => change(it.target.value)}>${[...all].map((it) => html`<option value=${it}>${it}</option>`)}</select>`;
}

/** The providers' rails. A link may name one that is no longer configured. */
function RailField({ value, change, ...given }) {
  const names = useData(at(["rails"])).data?.rails.filter(isProvider).map((it) => it.name) ?? [];
  return html`<select value=${value} onChange=${(it) => change(it.target.value)} ...${given}>${[...new Set([...names, value])].map((it) => html`<option key=${it} value=${it}>${it}</option>`)}</select>`;
}

const TextField = ({ value, change, ...given }) => html`<input autocomplete="off" value=${value} onInput=${(it) => change(it.target.value)} ...${given} />`;

const LinesField = ({ value, change, ...given }) => html`<textarea rows="3" value=${value} onInput=${(it) => change(it.target.value)} ...${given}></textarea>`;

/** One of a few, each with what it means. */
function Choice({ name, choices, value, change, currency }) {
  const why = (it) => has(`${name}-${it}-why`) && html`<span class="soft small">${say(`${name}-${it}-why`)}</span>`;
  return choices.map((it) => html`<label class="tick"><input type="radio" name=${name} checked=${value === it} onChange=${() => change(it)} />
    <span>${name === "tier" ? html`<${Tier} tier=${it} currency=${currency} />` : say(`${name}-${it}`)} ${why(it)}</span></label>`);
}

const inputOf = (name) => (isSum(name) ? SumField : CUSTOMERS.includes(name) ? CustomerField : name === "currency" ? CurrencyField : name === "rail" ? RailField : ["notes", "text"].includes(name) ? LinesField : TextField);

/** One field with its name, what it is for, and what is wrong with it. */
export function Field({ name, value, change, currency, currencies, wrong, kind, rule }) {
  const [id, hint] = [`field-${name}`, [`hint-${rule}-${name}`, `hint-${kind}-${name}`, `hint-${name}`].find(has)];
  const label = say([`field-${kind}-${name}`, id].find(has) ?? id);
  const more = (hint || wrong) && html`<p id="${id}-more" class="small ${wrong ? "wrong" : "soft"}" role=${wrong ? "alert" : undefined}>${wrong ?? say(hint)}</p>`;
  const aria = { "aria-invalid": Boolean(wrong), "aria-describedby": more ? `${id}-more` : undefined };
  if (TICKS.includes(name)) {
    const isTicked = valueOf(name, value);
    return html`<div class="field"><label class="tick"><input id=${id} type="checkbox" checked=${isTicked} onChange=${(it) => change(it.target.checked)} ...${aria} />${label}</label>${more}</div>`;
  }
  const choices = CHOICES[`${kind}-${name}`] ?? CHOICES[name];
  if (choices) {
    return html`<fieldset class="field" id=${id} tabindex="-1"><legend>${label}</legend><${Choice} name=${name} choices=${choices} value=${value} change=${change} currency=${currency} />${more}</fieldset>`;
  }
  const own = { currency: { currencies }, expires_s: { inputmode: "numeric" }, claim_s: { inputmode: "numeric" }, digits: { inputmode: "numeric" }, count: { inputmode: "numeric" }, last_day: { type: "date" }, value_date: { type: "date" }, phone: { inputmode: "tel" } }[name] ?? (isSum(name) ? { currency, kind } : CUSTOMERS.includes(name) ? { label } : {});
  return html`<div class="field"><label for=${id}>${label}</label>${more}<${inputOf(name)} id=${id} value=${value} change=${change} ...${own} ...${aria} /></div>`;
}

// Puts a policy, and the reason for a refusal, into plain words.

import { html } from "/page/vendor/preact.js";
import { leftToday } from "/page/features/family/model.js";
import { Icon } from "/page/parts.js";
import { has, language, money, say } from "/page/words.js";

/** @typedef {import("./model.js").Mandate} Mandate */

export const WEEK = [1, 2, 3, 4, 5, 6, 7];

/** @param {number} day 1 January 2024 was a Monday. */
export const dayName = (day) => new Date(2024, 0, day).toLocaleDateString(language, { weekday: "short" });

/** @param {string} category A group's name, or a merchant category code. */
export const categoryName = (category) => say(`family-category-${has(`family-category-${category}`) ? category : "code"}`, { category });

/** @param {number[]} days */
function daysText(days) {
  if (days.length % WEEK.length === 0) return say("family-every-day");
  const [first, last] = [Math.min(...days), Math.max(...days)];
  return days.length > 2 && last - first === days.length - 1 ? `${dayName(first)}–${dayName(last)}` : days.map(dayName).join(", ");
}

/**
 * Each rule as a phrase, empty if the rule is not set.
 * @param {Pick<Mandate, "policy" | "payee_names" | "currency">} mandate
 */
export function describe({ policy, payee_names: names, currency }) {
  /** @type {(categories: string[], payees: string[]) => string} */
  const list = (categories, payees) => [...categories.map(categoryName), ...payees.map((it) => names[it] || it.slice(0, 8))].join(", ");
  /** @param {number | null} minor */
  const sum = (minor) => (minor === null ? "" : money(minor, currency));
  return {
    payment: sum(policy.payment_max_minor),
    day: sum(policy.day_max_minor),
    allow: list(policy.allow_categories, policy.allow_payees),
    deny: list(policy.deny_categories, policy.deny_payees),
    hours: policy.hours.map(({ days, from, to }) => `${daysText(days)} ${from}–${to}`).join("; "),
    area: policy.area ? say("family-km", { km: policy.area.radius_km }) : "",
    offline: sum(policy.offline_max_minor || null),
  };
}

/** @param {{ mandate: Mandate }} props */
export function Rules({ mandate }) {
  const rules = describe(mandate);
  const set = Object.entries(rules).filter(([, text]) => text);
  return html`<div class="steps"><h2>${say(`family-template-${mandate.template ?? "none"}`)}</h2>
    <dl class="family-facts">${set.map(([rule, text]) => html`<div><dt>${say(`family-rule-${rule}`)}</dt><dd>${text}</dd></div>`)}</dl>
    <p class="soft small"><${Icon} name="shield" />${say(`family-beyond-${mandate.kind}`, { name: mandate.supervisor.name })}</p>
    <p class="soft small"><${Icon} name="off" />${say(rules.offline ? "family-offline-holds" : "family-offline-none")}</p></div>`;
}

/** @param {string} code A short reason, for lists and for the approver. */
export const reason = (code) => say(has(`family-reason-${code}`) ? `family-reason-${code}` : "family-reason-other");

/**
 * Explains a refusal to the spender, quoting the rule. Empty for a code that has nothing to do with the mandate.
 * @param {string} code
 * @param {Mandate} mandate
 */
export function refusal(code, mandate) {
  const key = [`family-why-${code}`, `family-why-${mandate.kind}-${code}`].find(has);
  const left = money(leftToday(mandate) ?? 0, mandate.currency);
  return key ? say(key, { ...describe(mandate), left, name: mandate.supervisor.name }) : "";
}

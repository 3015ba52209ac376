// What a deed names, for people.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Tier } from "/desk/currency-limits.js";
import { useData } from "/desk/data.js";
import { DebtLines } from "/desk/debts.js";
import { isSum } from "/desk/fields.js";
import { HolderName } from "/desk/holders.js";
import { signalNames } from "/desk/integrity.js";
import { SettlementSummary } from "/desk/interbank/confirmation.js";
import { MemberName } from "/desk/interbank/parts.js";
import { withTotal } from "/desk/kinds.js";
import { Customer, deviceName } from "/desk/owner.js";
import { Exact, Facts, Sum, short } from "/desk/parts.js";
import { PayoutLine } from "/desk/payout-line.js";
import { CaseLine } from "/desk/rails/cases.js";
import { RateLines } from "/desk/rails/held-rates.js";
import { ExternalSummary } from "/desk/rails/payments.js";
import { Booked } from "/desk/receipt.js";
import { RestoreTask, withLocalTimes } from "/desk/restore.js";
import { Reviewed, modelName } from "/desk/risk.js";
import { shortDay, weekday } from "/desk/when.js";
import { has, say, sayMany } from "/desk/words.js";

/** A key by its name, a webhook by its address, while it is there. */
function Program({ of, id }) {
  const found = useData(at([of])).data?.[of].find((it) => it.id === id);
  return html`${found?.name ?? found?.url} <span class="soft">${short(id)}</span> ${found?.account && html`<${Customer} account=${found.account} />`}`;
}

function shown(name, value, { currency, owner }) {
  if (isSum(name)) return currency ? html`<${Sum} minor=${value} currency=${currency} />` : value;
  if (["account", "to", "other"].includes(name)) return html`<${Customer} account=${value} numbered />`;
  if (name === "of") return html`<${Booked} id=${value} />`;
  if (name === "program" || name === "webhook") return html`<${Program} of=${name === "program" ? "keys" : "webhooks"} id=${value} />`;
  if (name === "rights") return value.map((it) => say(`right-${it}`)).join(", ");
  if (name === "rates") return html`<${RateLines} rates=${value} />`;
  if (name === "signals") return signalNames(value);
  if (name === "payout") return html`<${PayoutLine} id=${value} />`;
  if (name === "review") return html`<${Reviewed} id=${value} />`;
  if (name === "call") return short(value);
  if (name === "rail_case") return html`<${CaseLine} id=${value} />`;
  if (name === "entries") return html`<${DebtLines} ids=${value} />`;
  if (name === "task") return html`<${RestoreTask} id=${value} />`;
  if (name === "last_event") return withLocalTimes(value);
  if (name === "tier") return html`<${Tier} tier=${value} currency=${owner?.currency} />`;
  if (name === "model") return modelName(value);
  if (name === "payment") return html`<a href=${to(["payments", value])}>${short(value)}</a>`;
  if (name === "till") return html`<a href=${to(["tills", value])}>${short(value)}</a>`;
  if (value === "") return html`<span class="soft">${say("taken-away")}</span>`;
  if (name === "holder") return html`<${HolderName} holder=${value} links />`;
  if (name === "author") return html`<a href=${to(["devices", value])}>${deviceName(value, owner)}</a>`;
  if (name === "denied") return value.length ? value.map((it) => html`<a href=${to(["payments", it])}>${short(it)}</a> `) : say("nobody");
  if (name === "sheet") return html`<a href=${to(["vouchers", value])}>${value}</a>`;
  if (name === "outcome") return html`<b>${say(`outcome-${value}`)}</b>`;
  if (name === "rail" || name === "plugin") return value;
  if (name === "count") return value;
  if (name === "date" || name === "last_day") return weekday(value);
  if (name === "value_date") return shortDay(value);
  if (name === "bank") return say("bank-number", { number: value });
  if (name === "member") return html`<${MemberName} bank=${value} isLink />`;
  if (name === "file" || name === "id") return short(value);
  if (name.endsWith("_s")) return sayMany("days", value / 86_400);
  if (typeof value === "boolean") return say(value ? "yes" : "no");
  if (has(`${name}-${value}`)) return say(`${name}-${value}`);
  return typeof value === "string" ? value : html`<${Exact} text=${JSON.stringify(value)} />`;
}

/** What the key or webhook was called that a deed is about: it may be gone. */
export const programOf = ({ path, answer }) => (/^\/v1\/(keys|webhooks)/.test(path) ? (answer?.name ?? answer?.url) : undefined);

/** What a deed is called; those of programs have no name here. */
export const deedName = (kind, path) => say(has(`deed-${kind}`) ? `deed-${kind}` : "deed-other", { path });

/**
 * Everything that a deed names, with the words for it. `parts` are those of `understand`, `owner` whose account or device it is, `usual`
 * the currency of sums that name none.
 */
export function Parts({ kind, parts, owner, usual }) {
  // A step's amount is in the provider's currency, which may not be the account's.
  const currency = parts.currency ?? (parts.external && usual) ?? owner?.currency ?? usual;
  // Whoever logs in has the number of the first account.
  const isTwice = (name, value) => name === "holder" && value === parts.account;
  const summarised = parts.settlement ? ["settlement", "currency"] : ["external"];
  const rows = Object.entries(withTotal(parts)).filter(([name, value]) => value !== null && value !== undefined && !isTwice(name, value) && !summarised.includes(name));
  const label = (name) => say([`field-${kind}-${name}`, `field-${name}`].find(has) ?? name);
  return html`${parts.external && html`<${ExternalSummary} id=${parts.external} />`}${parts.settlement && html`<${SettlementSummary} id=${parts.settlement} />`}
    <${Facts} of=${rows.map(([name, value]) => [label(name), shown(name, value, { currency, owner })])} />`;
}

// The bank's limits in each currency: KYC tiers, vouchers and approval thresholds.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Table } from "/desk/table.js";
import { money, say, sentence } from "/desk/words.js";

/**
 * @typedef {{ tier_max_minor: number[], voucher_min_minor: number, voucher_max_minor: number, second_person_above_minor: number,
 *   teller_alone_up_to_minor: number, offline_payment_max_minor: number | null, offline_limit_max_minor: number | null, merchant_cover_minor: number,
 *   merchant_advance_minor: number }} Limits
 * @typedef {Limits & { id: string }} Row
 */

/**
 * Loads the limits of one currency, or of all that the bank uses.
 * @param {string} [currency]
 * @returns {{ currencies: Record<string, Limits>, warning: string | null } | undefined}
 */
export const useLimits = (currency) => useData(at(["risk", "limits"], { currency }), 0).data;

/**
 * A KYC tier with its per-payment limit. Without a currency, it names the limit in each that the bank uses.
 * @param {{ tier: number | string, currency?: string }} props
 */
export function Tier({ tier, currency }) {
  const all = Object.entries(useLimits(currency)?.currencies ?? {});
  const sums = all.map(([code, it]) => money(it.tier_max_minor[Number(tier)], code));
  return say(`tier-${tier}`, { sum: sums.join(" / ") || "…" });
}

/** The table of limits on the rules screen. */
export function CurrencyLimits() {
  const limits = useLimits();
  if (!limits) return null;
  /** @type {(name: string, of: (row: Row) => number) => object} */
  const amount = (name, of) => ({ name, kind: "sum limit", show: (/** @type {Row} */ it) => money(of(it), it.id) });
  const range = (/** @type {Row} */ it) => say("limits-range", { min: money(it.voucher_min_minor, it.id), max: money(it.voucher_max_minor, it.id) });
  const rows = Object.entries(limits.currencies).map(([id, it]) => ({ ...it, id }));
  /** @type {(name: string, of: (row: Row) => number | null) => object[]} */
  const ifSet = (name, of) => (rows.some(of) ? [{ name: say(name), kind: "sum limit", show: (/** @type {Row} */ it) => (of(it) ? money(of(it), it.id) : "") }] : []);
  const columns = [
    { name: say("field-currency"), kind: "main", show: (/** @type {Row} */ it) => it.id },
    ...[0, 1, 2].map((tier) => amount(say("limits-tier", { tier }), (it) => it.tier_max_minor[tier])),
    ...ifSet("limits-offline-payment", (it) => it.offline_payment_max_minor),
    ...ifSet("limits-offline", (it) => it.offline_limit_max_minor),
    ...ifSet("limits-cover", (it) => it.merchant_cover_minor),
    ...ifSet("limits-advance", (it) => it.merchant_advance_minor),
    { name: say("limits-vouchers"), kind: "wide limit", show: range },
    amount(say("limits-approval"), (it) => it.second_person_above_minor),
    amount(say("limits-teller"), (it) => it.teller_alone_up_to_minor),
  ];
  return html`<h2>${say("currency-limits")}</h2><p class="soft">${say("about-currency-limits")}</p>
    ${limits.warning && html`<p class="note">${sentence(limits.warning)}</p>`}
    <${Table} label=${say("currency-limits")} rows=${rows} columns=${columns} plain />`;
}

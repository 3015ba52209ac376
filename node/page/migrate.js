// Moves to the device what earlier releases kept in the browser: unanswered payments, the account's payments and the last balance.

import { ask } from "/page/device.js";
import { toSubmission } from "/page/online.js";
import { EARLIER_KEYS } from "/page/wallet.js";

/** The most payments that the device takes at once. */
const BATCH = 1000;

/** @type {(key: string) => any[]} */
const stored = (key) => JSON.parse(localStorage.getItem(key) ?? "[]");

/** @param {any} row Returns it as the bank lists it. */
const asLine = ({ ref, time, state, counterparty, name, to, isOlder, held_until: until, ...row }) => ({
  ...Object.fromEntries(["direction", "kind", "amount_minor", "memo", "request", "refund_of", "hold", "review", "voucher", "via", "step", "elsewhere", "key"].map((it) => [it, row[it]])),
  id: ref, at: time, other: counterparty, other_name: name, context: row.key && { to, isOlder },
  standing: { delivered: "submitted", contested: "contested" }[/** @type {string} */ (state)] ?? "settled", held_until: state === "held" ? until : undefined,
});

/** @param {any} submission Of features/external. */
const asExternal = ({ key, order, ...context }) => ({
  key, path: "/v1/external-payments", order, context, request: context.sale?.asked.request, counterparty: context.sale?.asked.payee,
  amount_minor: Math.max(...[context.quote, ...(order.allow_fallback ? context.quote.fallback : [])].map((it) => it.total_minor)),
});

/** The keys are removed only once the device has stored everything, so an interrupted migration is repeated. */
export async function migrate() {
  const last = JSON.parse(localStorage.getItem("last-balance") ?? "null");
  const unanswered = stored("online").map((it) => ({ ...toSubmission(it), approval: it.approval, time: it.time }));
  await ask("/v1/wallet/import", { submissions: [...unanswered, ...stored("external-unanswered").map(asExternal)], last_known: last && [last.minor, last.sequence + 1] });
  // The bank lists again what the earliest releases kept without a reference.
  const lines = [...stored("listed").filter((it) => it.ref).map(asLine), ...stored("scanned-receipts").map((it) => ({ ...asLine(it), is_receipt: true }))];
  for (let at = 0; at < lines.length; at += BATCH) await ask("/v1/wallet/import", { payments: lines.slice(at, at + BATCH) });
  EARLIER_KEYS.forEach((it) => localStorage.removeItem(it));
}

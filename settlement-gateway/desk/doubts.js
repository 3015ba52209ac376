// Zeros too many: a sum or limit that is far from what was usual is looked at twice.

import { isSum } from "/desk/fields.js";
import { understand } from "/desk/kinds.js";
import { money, say } from "/desk/words.js";

/** One zero more than usual. */
const FAR = 10;
/** What a customer pays from the balance. */
const PAID = ["withdraw", "transfer", "recover"];

/** The sums that a deed names, by the names that the API has for them. */
export const sumsOf = (parts) => Object.fromEntries(Object.entries(parts).filter(([name]) => isSum(name)));

/** With what a sum is compared, and the words for it; nothing when it is usual. */
function compare(kind, name, minor, { owner, last, held }) {
  const holds = owner ? owner.balance_minor + owner.reserved_minor : 0;
  // Whoever corrects a sum has looked at its zeros.
  if (kind === "accounts-correct") return null;
  // These amounts come from a statement, and earlier ones say nothing about them.
  if (kind === "rail-booking" || kind === "external-step" || kind === "settlement-confirm") return null;
  if (kind === "limits") {
    if (held && minor >= held * FAR) return ["limit", held];
    return owner && minor > Math.max(holds, held ?? 0) && ["cover", holds];
  }
  if (PAID.includes(kind) && owner && minor > owner.balance_minor) return ["balance", owner.balance_minor];
  const done = last.filter((it) => it.status === "done").map(understand);
  const most = Math.max(0, ...done.filter((it) => it.kind === kind).map(({ parts }) => parts[name] ?? 0));
  if (most) return minor >= most * FAR && ["last", most];
  // Where nothing like it was done before, the account says what is usual.
  return holds > 0 && minor >= holds * FAR && ["holds", holds];
}

/**
 * The first sum that somebody should look at again, and why. `last` are earlier deeds, about the same customer if it is about
 * one, `owner` is the account, `held` the limit that the device has.
 */
export function doubt(kind, sums, currency, context) {
  for (const [name, minor] of Object.entries(sums)) {
    const [why, other] = (minor && currency && compare(kind, name, minor, context)) || [];
    if (why) return { minor, text: say(`doubt-${why}`, { sum: money(minor, currency), other: money(other, currency) }) };
  }
  return null;
}

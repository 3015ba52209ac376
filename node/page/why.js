// Why a limit is what it is. The wallet and the bank's desk say it in the same words.

import { decimals, money, say, span } from "/page/words.js";

/** One thing that the bank knows; its sums come in major units. */
function reason({ input, value }, currency) {
  const [count, sum] = [value, money(value * 10 ** decimals(currency), currency)];
  const counted = ["payments", "disputes"].includes(input) && value < 2 ? `-${value}` : "";
  return say(value === 0 && input === "days" ? "why-new" : `why-${input}${counted}`, { count, sum, time: span(value) });
}

/** Two sentences: the limit with its reasons, and what would raise it. `isLess` is for somebody who has less than the bank allows; `isNext` for who has more. */
export function whyLimit({ currency, limit_minor: minor, reasons, next }, isLess, isNext) {
  const now = say(isLess ? "why-allows" : isNext ? "why-next" : "why-limit", { sum: money(minor, currency), reasons: reasons.map((it) => reason(it, currency)).join(", ") });
  return next && !isLess ? `${now} ${say(`next-${next.days === 1 ? "day" : next.way}`, { sum: money(next.limit_minor, currency), count: next.days })}` : now;
}

// The rules of a policy that a wallet can check without the bank. A payee's category and place are known only to the bank.

/** @typedef {import("../family/model.js").Mandate} Mandate */

const WEEKDAYS = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/**
 * @param {Mandate} mandate
 * @param {number} now Unix seconds.
 */
function isWithinHours({ policy: { hours }, offline: { time_zone: timeZone } }, now) {
  if (hours.length === 0) return true;
  const date = new Date(now * 1000);
  const today = WEEKDAYS.indexOf(date.toLocaleDateString("en-US", { timeZone, weekday: "short" })) + 1;
  const time = date.toLocaleTimeString("en-GB", { timeZone, hourCycle: "h23", hour: "2-digit", minute: "2-digit" });
  return hours.some(({ days, from, to }) => {
    const startsOn = (/** @type {number} */ day) => days.length === 0 || days.includes(day);
    const hasStarted = startsOn(today) && time >= from;
    return from < to ? hasStarted && time < to : hasStarted || (startsOn(today - 1 || 7) && time < to);
  });
}

/**
 * Returns the word key of the first rule that an offline payment would break, if any.
 * @param {Mandate} mandate
 * @param {{ payee: string, minor: number, now: number }} payment
 */
export function brokenRule(mandate, { payee, minor, now }) {
  const { state, policy, offline } = mandate;
  const hasOnlyListedPayees = policy.allow_payees.length > 0 && policy.allow_categories.length === 0;
  if (state !== "active") return "offline-paused";
  if (offline.limit_minor === 0) return offline.stopped_for ? "offline-stopped-spender" : "offline-none";
  if (offline.deny_devices.includes(payee) || (hasOnlyListedPayees && !offline.allow_devices.includes(payee))) return "offline-payee";
  if (!isWithinHours(mandate, now)) return "offline-hours";
  return minor > offline.limit_minor ? "offline-most" : "";
}

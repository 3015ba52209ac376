// One purse: what the account holds and what is set aside for this phone are one sum, and any of it can be paid while the bank answers.

import { useMemo } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { offlineFeature } from "/page/family.js";
import { isLate, isPayment, sureness } from "/page/payment.js";
import { money, say } from "/page/words.js";

/** How often the bank is asked anew after it has found too little on the account, and the pause between, milliseconds. */
const [TRIES, PAUSE] = [4, 1000];
/** So many pauses the link may take to bring entries to the bank: it talks every 15 seconds. */
const LINK_PAUSES = 40;

const pause = () => new Promise((done) => setTimeout(done, PAUSE));
const lacking = async (minor) => minor - (await ask("/v1/account", {})).balance_minor;

/** The sum of this phone's late payments that the bank has yet to hear of. Their money is back in the account. */
export const signedAway = (payments) =>
  payments.filter((it) => it.direction === "out" && isPayment(it) && isLate(it)).reduce((sum, it) => sum + it.amount_minor, 0);

/** The account's balance, less what late payments will take from it. */
export const unpromised = (account, balance) => account.balance_minor - (account.late_owed_minor ?? 0) - (balance.signed_away_minor ?? 0);

/**
 * All that can be paid now. Account and reserve are of one moment, so that nothing counts twice; what this phone has promised and the
 * bank has not heard of is not in its `balance` any more.
 */
export const spendable = (account, balance) =>
  Math.max(0, unpromised(account, balance) + Math.min(balance.left_minor + (balance.returning_minor ?? 0), account.devices.find((it) => it.is_this)?.reserved_minor ?? 0));

/** Says why a sum cannot be paid, if late payments have a claim on it. The bank would pay it, because it has not collected them. */
export const owedHint = (minor, account, balance) => Boolean(account) && unpromised(account, balance) < account.balance_minor && minor > spendable(account, balance) &&
  say("above-account", { sum: money(spendable(account, balance), balance.currency) });

export const LAST_BALANCE = "last-balance";

/** The spendable balance when the bank last answered, less what this phone has paid since. Null if it never has. */
export const useLastBalance = (account, { balance, payments }) => useMemo(() => {
  const signed = (payments ?? []).filter((it) => it.direction === "out" && !it.slot);
  if (account && balance) {
    const last = { minor: spendable(account, balance), sequence: signed.reduce((most, it) => Math.max(most, it.sequence), -1) };
    try {
      if (JSON.stringify(last) !== localStorage.getItem(LAST_BALANCE)) localStorage.setItem(LAST_BALANCE, JSON.stringify(last));
    } catch {
      // Storage is full. An outdated balance would be worse than none.
      localStorage.removeItem(LAST_BALANCE);
    }
  }
  const last = JSON.parse(localStorage.getItem(LAST_BALANCE) ?? "null");
  const since = signed.filter((it) => it.sequence > last?.sequence && isPayment(it) && !sureness(it).ended);
  return last && Math.max(balance?.left_minor ?? 0, since.reduce((minor, it) => minor - it.amount_minor, last.minor));
}, [account, payments, balance?.left_minor]);

/** A gateway of an earlier release does not know `entries`, and gives that error no code. */
const isEarlier = ({ status, code }) => status === 422 && !code;

/**
 * Has the account pay an order by `send`. What the account lacks this phone recalls from its limit, and the bank takes both together.
 * Recalling pays nobody: only the order does, once.
 */
export async function payFromPurse(order, send, minor = order.amount_minor) {
  let entries = (await offlineFeature?.recallForDailyCap(order.delegation, minor)) ?? [];
  // A delegate pays with the owner's money.
  if (order.delegation) return send(entries.length > 0 ? { ...order, entries } : order);
  for (let tries = 0; ; tries++) {
    try {
      return await send(entries.length > 0 ? { ...order, entries } : order);
    } catch (refused) {
      if (tries === TRIES || !(refused.code === "funds" || (entries.length > 0 && isEarlier(refused)))) throw refused;
      // A new half of the limit may have taken the money, and be on its way here.
      if (tries > 0) await pause();
      entries = await (isEarlier(refused) ? byLink : recall)(minor);
    }
  }
}

/** Recalls from the limit what the account lacks for a payment that the bank will make later, such as on approval. */
export async function fillAccount(minor) {
  if ((await recall(minor)).length > 0) await byLink(minor);
}

/** Returns what is left of the grants that the owner has recalled at the bank. The bank asks again until it has all of it. */
export async function returnRecalled(serials) {
  const { grants } = await ask("/v1/balance");
  const minor = grants.filter((it) => serials.includes(it.serial)).reduce((sum, it) => sum + it.left_minor, 0);
  if (minor > 0) await ask("/v1/recall", { amount_minor: minor });
}

/** The entries that bring the account to that sum; none where it has so much, or where this phone has too little. */
async function recall(minor) {
  const lacks = await lacking(minor);
  if (lacks <= 0) return [];
  return ask("/v1/recall", { amount_minor: lacks }).then((it) => it.entries, () => []);
}

/** Waits until the link has brought the account to that sum: the order then needs no entries. */
async function byLink(minor) {
  for (let pauses = 0; pauses < LINK_PAUSES && (await lacking(minor)) > 0; pauses++) await pause();
  return [];
}

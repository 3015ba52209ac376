// Change that a shop owes. It stays in view until it is refunded or dismissed.

import { storedList } from "/page/fallback-storage.js";
import { idOf } from "/page/sale-match.js";

/** Each payment's ID, with how much of it must be refunded in all. */
const owed = storedList("sale-change", 100);

/** @param {string} id */
export const dismissChange = (id) => owed.remove(([other]) => other === id);

/** @type {(payments: any[], asked?: number | null) => void} Records what the payments of a sale exceed it by, against the largest first. */
export function oweChange(payments, asked) {
  let rest = asked ? payments.reduce((sum, it) => sum + it.amount_minor, 0) - asked : 0;
  for (const payment of [...payments].sort((one, other) => other.amount_minor - one.amount_minor)) {
    const minor = Math.min(rest, payment.amount_minor);
    if (minor <= 0) return;
    dismissChange(idOf(payment));
    owed.add([idOf(payment), minor]);
    rest -= minor;
  }
}

/** @param {any[]} list Returns the change that is still owed, also if its refund has failed. */
export const changeOwed = (list) => owed.all().flatMap(([id, minor]) => {
  const payment = list.find((it) => idOf(it) === id);
  return payment && minor > payment.returned_minor ? [{ payment, minor: minor - payment.returned_minor }] : [];
});

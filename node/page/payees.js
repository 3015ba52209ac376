// Paying somebody again: the recent payees, and the wall codes with which they can be paid offline.

import { html } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { Seal } from "/page/parts.js";
import { bankNow, called, sureness } from "/page/payment.js";
import { people } from "/page/people.js";

/** @typedef {{ who: string, name: string }} Payee `who` is a device or an account. */

const WALL_CODES = "wall-codes";
const WALL_CODES_MAX = 20;

/** @returns {[string, string][]} Pairs of device and link, newest first. */
const wallCodes = () => JSON.parse(storage.getItem(WALL_CODES) ?? "[]");

/** @type {(device: string, link: string) => void} */
export function rememberWallCode(device, link) {
  storage.setItem(WALL_CODES, JSON.stringify([[device, link], ...wallCodes().filter(([it]) => it !== device)].slice(0, WALL_CODES_MAX)));
}

/** @type {(payment: any) => Payee | undefined} Returns whom a payment paid, if they can be paid again. */
export function payeeOf(payment) {
  const who = payment.counterparty ?? payment.to;
  const isPaid = payment.direction === "out" && payment.kind === "payment" && !payment.hold && !sureness(payment).ended;
  return who && isPaid ? { who, name: called(payment) } : undefined;
}

/** @type {(list: any[], most: number) => Payee[]} */
export function recentPayees(list, most) {
  /** @type {Payee[]} */
  const found = [];
  for (const payment of list) {
    const payee = payeeOf(payment);
    // One person can be known by a device and by an account, and under a shortened name.
    if (payee && !found.some(({ who, name }) => who === payee.who || name === payee.name)) found.push(payee);
    if (found.length === most) break;
  }
  return found;
}

/** @type {(payee: Payee, go: import("./platform.js").Go, typed?: object) => Promise<void>} A wall code also works offline. */
export async function payAgain({ who, name }, go, typed) {
  const links = [people().find((/** @type {any} */ it) => it.author === who)?.link, new Map(wallCodes()).get(who)];
  for (const uri of links.filter(Boolean)) {
    const asked = await ask("/v1/requests/read", { uri }).catch(() => null);
    if (asked?.expires > bankNow()) return go("Confirm", { uri, asked, typed });
  }
  go("PayTo", { who, name, typed });
}

/** @param {{ payees: Payee[], go: import("./platform.js").Go }} props */
export const RecentPayees = ({ payees, go }) => payees.length > 0 && html`<div class="recent">${payees.map((payee) =>
  html`<button key=${payee.who} onClick=${() => payAgain(payee, go)}><${Seal} name=${payee.name} /><span class="who">${payee.name}</span></button>`)}</div>`;

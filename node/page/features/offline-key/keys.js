// Delegate keys: enrolling one per delegation, reading its payments, and returning its money when the owner restricts it.

import { askKey, family, refreshFamily } from "/page/family.js";
import { atCounter } from "/page/online.js";
import { isPayment } from "/page/payment.js";

/**
 * @typedef {import("../family/model.js").Mandate} Mandate
 * @typedef {{ slot: string, mandate: string, via: object, invitation?: string, isClosed?: boolean }} Key
 *   `slot` names its storage. `invitation` is kept until the bank has answered it.
 */

const STORED = "delegate-keys";
const MAINTAIN_EVERY_MS = 3000;
const RETRY_MS = 30_000;
/** Payments of deleted keys that stay listed. The bank's log has all of them. */
const ARCHIVED_MAX = 100;
const UNDECIDED = ["signed", "delivered", "received"];

/** @type {Map<string, { phone: any, balance: any, payments: any[] }>} The last reading of each key, by slot. */
const readings = new Map();
let nextMaintenance = 0;

/** @returns {{ keys: Key[], archived: any[] }} */
const stored = () => JSON.parse(localStorage.getItem(STORED) ?? '{"keys":[],"archived":[]}');

/**
 * Replaces or removes the record of a slot.
 * @param {string} slot
 * @param {Key | null} key
 * @param {any[]} [payments] Added to the archive.
 */
function store(slot, key, payments = []) {
  const { keys, archived } = stored();
  const kept = [...keys.filter((it) => it.slot !== slot), key].filter(Boolean);
  localStorage.setItem(STORED, JSON.stringify({ keys: kept, archived: [...payments, ...archived].slice(0, ARCHIVED_MAX) }));
}

/** @type {(key: Key, payment: any) => any} */
const label = ({ slot, via }, payment) => ({ ...payment, slot, via: payment.direction === "out" ? via : undefined });

/** @param {Key} key */
const paymentsOf = (key) => (readings.get(key.slot)?.payments ?? []).filter(isPayment).map((it) => label(key, it));

/** @param {Mandate} mandate Returns its key on this phone, unless that is frozen. */
export const keyOf = (mandate) => stored().keys.find((it) => it.mandate === mandate.id && !readings.get(it.slot)?.phone.frozen);

/** @param {Key} [key] */
export const balanceOf = (key) => key && readings.get(key.slot)?.balance;

/**
 * Signs a payment.
 * @param {Key} key
 * @param {object} order
 */
export async function pay(key, order) {
  const { id } = await askKey(key.slot, "/v1/payments", order);
  return label(key, await askKey(key.slot, `/v1/payments/${id}`));
}

/** @param {Mandate} mandate Gets a key on this phone. The bank freezes its previous one. */
export async function enrol({ id, supervisor, spender }) {
  const { invitation } = await atCounter(`/v1/delegations/${id}/offline-key`, {});
  const slot = crypto.getRandomValues(new BigUint64Array(1))[0].toString(16).padStart(16, "0");
  store(slot, { slot, mandate: id, via: { delegation: id, owner_name: supervisor.name, delegate_name: spender.name }, invitation });
}

/** @param {Key} key Redeems its invitation. Without a clear answer, the next maintenance repeats that. */
async function join({ invitation, ...key }) {
  try {
    await askKey(key.slot, "/v1/join", { invitation });
    store(key.slot, key);
    await refreshFamily();
  } catch (/** @type {any} */ error) {
    if (error.status === 404 || error.status === 409) await forget(key);
    throw error;
  }
}

/** @param {Key} key */
async function forget(key) {
  store(key.slot, null, paymentsOf(key).map((it) => ({ ...it, isArchived: true })));
  readings.delete(key.slot);
  await askKey(key.slot, "/v1/forget");
}

/**
 * Returns whatever a device holds above its mandate's offline limit to the account.
 * @param {Mandate} [mandate]
 * @param {string} [slot]
 */
async function returnExcess(mandate, slot) {
  const excess = (await askKey(slot, "/v1/balance")).left_minor - (mandate?.offline.limit_minor ?? Infinity);
  if (excess > 0) await askKey(slot, "/v1/recall", { amount_minor: excess });
}

/** @param {Key} key */
async function maintainKey(key) {
  const { phone, payments = [] } = readings.get(key.slot) ?? {};
  const mandate = family().mandates.find((it) => it.id === key.mandate);
  if (key.invitation) {
    await join(key);
  } else if (phone && !phone.frozen) {
    await returnExcess(mandate, key.slot);
  } else if (phone && !key.isClosed) {
    // Closing releases the unspent money now, not at the claim deadline. A conflict means that no grant is open.
    await askKey(key.slot, "/v1/close", {}).catch((error) => error.status === 409 || Promise.reject(error));
    store(key.slot, { ...key, isClosed: true });
  } else if (phone && !payments.some((it) => UNDECIDED.includes(it.state))) {
    await forget(key);
  }
}

/** @param {Mandate} mandate */
async function maintainMandate(mandate) {
  if (mandate.lock_required) await returnExcess(mandate);
  if (mandate.kind !== "delegation" || mandate.offline.limit_minor === 0 || mandate.offline.key || keyOf(mandate)) return;
  // Another phone of the same delegate may have enrolled a key meanwhile.
  await refreshFamily();
  if (family().mandates.some((it) => it.id === mandate.id && !it.offline.key)) await enrol(mandate);
}

async function maintain() {
  nextMaintenance = Infinity;
  const outcomes = await Promise.allSettled(family().mandates.filter((it) => it.role === "spender").map(maintainMandate));
  outcomes.push(...await Promise.allSettled(stored().keys.map(maintainKey)));
  nextMaintenance = performance.now() + (outcomes.some((it) => it.status === "rejected") ? RETRY_MS : MAINTAIN_EVERY_MS);
}

/** @param {Key} key */
async function read({ slot }) {
  const [phone, balance, { payments }] = await Promise.all(["phone", "balance", "history"].map((it) => askKey(slot, `/v1/${it}`)));
  readings.set(slot, { phone, balance, payments });
}

/** @param {{ online: boolean }} own Reads all keys, and returns their payments. */
export async function refreshKeys(own) {
  await Promise.allSettled(stored().keys.filter((it) => !it.invitation).map(read));
  if (own.online && performance.now() >= nextMaintenance) maintain();
  const { keys, archived } = stored();
  return [...keys.flatMap(paymentsOf), ...archived];
}

// State that survives a reload or a closed tab. The page also works if the browser blocks storage.

/** @param {() => Storage} open */
function withFallback(open) {
  /** @type {Map<string, string>} */
  const unsaved = new Map();
  return {
    getItem(/** @type {string} */ name) {
      try {
        return unsaved.get(name) ?? open().getItem(name);
      } catch {
        return null;
      }
    },
    setItem(/** @type {string} */ name, /** @type {string} */ value) {
      try {
        open().setItem(name, value);
        unsaved.delete(name);
      } catch {
        unsaved.set(name, value);
      }
    },
    removeItem(/** @type {string} */ name) {
      this.setItem(name, "");
    },
  };
}

export const local = withFallback(() => localStorage);
export const session = withFallback(() => sessionStorage);

/**
 * @typedef {object} Progress This browser's progress with one order or link.
 * @property {string} [payment] The payment that it made for the order.
 * @property {string} [visit] The random mark on the order's codes and wallet links that it has shown.
 * @property {boolean} [hasHandedIn] Whether it handed in the offline payment that paid the order.
 * @property {boolean} [hasReturned] Whether it was already sent back to the shop, or chose to stay.
 * @property {string} [key] The idempotency key of its latest order from the link.
 * @property {number} [amount] That order's amount.
 * @property {string} [order] That order's ID.
 */

const PROGRESS = "checkout.progress";
const ENTRIES_MAX = 20;

/** @returns {[string, Progress][]} */
const entries = () => JSON.parse(local.getItem(PROGRESS) || "[]");

export const progress = (/** @type {string} */ id) => new Map(entries()).get(id) ?? {};

export function saveProgress(/** @type {string} */ id, /** @type {Progress} */ change) {
  const others = entries().filter(([other]) => other !== id);
  local.setItem(PROGRESS, JSON.stringify([[id, { ...progress(id), ...change }], ...others].slice(0, ENTRIES_MAX)));
}

// Keeps a copy of the customer's delegations, guardianships and approvals. The screens are in features/family.

import { useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { loadFeature } from "/page/lazy.js";

const STORED = "family";
/** Pauses between queries. The bank holds a family member's query open until something changes. */
const [LINKED_MS, RETRY_MS, UNLINKED_MS] = [50, 2000, 15_000];

/** @type {import("./features/family/model.js").Family} */
let state = JSON.parse(localStorage.getItem(STORED) ?? '{"mandates":[],"approvals":[],"notices":[]}');
let [redraw, wake] = [() => {}, () => {}];
/** Multiplies the longest pause at a busy bank. Zero while offline. */
let pace = 0;

export const family = () => state;

/** @type {any} The feature's module, loaded only for customers who use it. */
export let familyFeature;
/** @type {any} The module for offline payments under a policy, loaded with it. */
export let offlineFeature;

/** @type {(slot: string | undefined, path: string, body?: object) => Promise<any>} Asks a delegate key or, without a slot, the device. */
export const askKey = (slot, path, body) => (slot ? ask("/v1/delegate-key", { slot, path, body }) : ask(path, body));

/** @param {string} [after] Waits for a change after this cursor. */
export async function refreshFamily(after) {
  const fresh = await ask("/v1/account/family", { about: after && `after=${after}` });
  const text = JSON.stringify({ ...fresh, cursor: undefined });
  state = fresh;
  redraw();
  wake();
  try {
    if (text !== localStorage.getItem(STORED)) localStorage.setItem(STORED, text);
  } catch {
    // Storage is full: the next query tries again.
  }
}

async function follow() {
  for (;;) {
    const isLive = pace > 0 && !document.hidden && await refreshFamily(state.cursor).then(() => true, () => false);
    await new Promise((resolve) => {
      wake = () => resolve(null);
      setTimeout(resolve, !state.cursor ? UNLINKED_MS * (pace || 1) : isLive ? LINKED_MS : RETRY_MS);
    });
  }
}

/** @param {{ pace?: number } | null} account Present while the bank answers. */
export function useFamily(account) {
  const [, update] = useState({});
  redraw = () => update({});
  pace = account ? account.pace || 1 : 0;
  useEffect(() => { follow(); }, []);
  useEffect(() => wake(), [pace]);
  useEffect(() => {
    if (state.mandates.length === 0 || familyFeature) return;
    loadFeature("offline-key").then((module) => { offlineFeature = module; }).then(redraw, () => {});
    loadFeature("family").then((module) => { familyFeature = module; }).then(redraw, () => {});
  }, [state]);
  return state;
}

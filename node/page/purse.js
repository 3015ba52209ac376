// One purse: what the account holds and what is set aside for this phone are one sum, and any of it can be paid while the bank answers.

import { ask } from "/page/device.js";
import { offlineFeature } from "/page/family.js";
import { submit } from "/page/wallet.js";

/** All that can be paid now, as long as the bank answers. */
export const spendable = (balance) => balance.online?.spendable_minor ?? 0;

/** Submits an order, with what a daily cap needs back from an offline limit. */
export async function payFromPurse({ order, ...submission }) {
  const entries = await offlineFeature?.recallForDailyCap(order.delegation, submission.amount_minor);
  return submit({ ...submission, order: { ...order, entries } });
}

/** Submits an order whose screen can repeat it with the same key, and returns the bank's response. */
export async function spend(path, order, key) {
  const { response, problem } = await payFromPurse({ path, order, key, amount_minor: order.amount_minor, transient: true });
  if (problem) throw problem;
  return response;
}

/** Recalls from the limit what the account lacks for a payment that the bank will make later, such as on approval. */
export const fillAccount = (minor) => ask("/v1/wallet/fund-account", { amount_minor: minor });

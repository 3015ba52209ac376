// Pays an order from an account, and finds out whether an order's payment was made in this browser.

import { TOKEN, ask } from "/checkout/api.js";
import { progress, saveProgress, session } from "/checkout/storage.js";
import { newKey, sendOnce } from "/page/once.js";
import { useEffect, useState } from "/page/vendor/preact.js";

/** @typedef {{ body: { from?: string }, key: string }} Attempt */

/** The wallet leaves the ID of its payment here before it returns. */
const WALLET_PAYMENT = "checkout.payment";
const attemptKey = (/** @type {string} */ id) => `checkout.attempt.${id}`;
const VISIT_DIGITS = 16;
let hasLostRace = false;

/** @returns {Attempt | null} The request that was sent without a response, if any. */
export const pendingAttempt = (/** @type {string} */ id) => JSON.parse(session.getItem(attemptKey(id)) || "null");

/** Ends the session at the bank. If that fails, the token is kept for another attempt. */
export async function logOut(/** @type {string} */ id) {
  if (session.getItem(TOKEN)) {
    await ask("/v1/logins/end", { everywhere: false }).catch((error) => {
      if (error.status !== 401) throw error;
    });
  }
  forgetLogin(id);
}

function forgetLogin(/** @type {string} */ id) {
  session.removeItem(attemptKey(id));
  session.removeItem(TOKEN);
}

/** Logs out where nobody could repeat a failed attempt. The browser forgets the token at once. */
export function dropLogin(/** @type {string} */ id) {
  const token = session.getItem(TOKEN);
  forgetLogin(id);
  if (!token) return;
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  // With `keepalive`, the request outlives a return to the shop.
  fetch("/v1/logins/end", { method: "POST", headers, body: JSON.stringify({ everywhere: false }), keepalive: true }).catch(() => {});
}

/** Pays the order, or repeats the pending attempt. */
export async function pay(/** @type {string} */ id, body = {}) {
  const { done, refused } = await sendOnce({
    kept: pendingAttempt(id),
    fresh: { body, key: newKey() },
    keep: (attempt = null) => session.setItem(attemptKey(id), JSON.stringify(attempt)),
    send: (/** @type {Attempt} */ { body, key }) => ask(`/v1/orders/${id}/pay`, body, key),
  });
  hasLostRace = /^order-(paid|authorized|processing)$/.test(/** @type {import("./api.js").Refusal} */ (refused)?.code ?? "");
  if (refused) throw refused;
  saveProgress(id, { payment: done.payment });
  dropLogin(id);
}

/** Returns the order's wallet link, marked so that this browser recognises the payment of a wallet that opens it. */
export function walletUrl(/** @type {import("./api.js").Order} */ { id, wallet_url }) {
  if (!progress(id).visit) saveProgress(id, { visit: newKey().slice(0, VISIT_DIGITS) });
  return wallet_url.replace(`#order=${id}`, `$&&visit=${progress(id).visit}`);
}

/**
 * Returns who made the order's current payment. A status alone proves nothing, because several people may have the page open.
 * "possible" means that this browser showed a code, and a wallet paid without saying which: it was offline, or is an older one.
 * @param {import("./api.js").Order} [order]
 * @returns {"self" | "possible" | "other" | "unknown"}
 */
export function usePayer(order) {
  const [, redraw] = useState({});
  const isCurrent = (/** @type {string | null | undefined} */ id) => order?.payment_prefix && id?.startsWith(order.payment_prefix);
  useEffect(() => {
    if (!order || order.status === "open") {
      hasLostRace = false;
      return;
    }
    const payment = session.getItem(WALLET_PAYMENT);
    if (payment && isCurrent(payment)) saveProgress(order.id, { payment });
    // Repeating the request succeeds only for the account that paid.
    if (pendingAttempt(order.id) && session.getItem(TOKEN)) pay(order.id).catch(() => {}).then(() => redraw({}));
    else dropLogin(order.id);
  }, [order]);
  if (!order?.payment_prefix) return "unknown";
  const { payment, visit, hasHandedIn } = progress(order.id);
  if ([payment, session.getItem(WALLET_PAYMENT)].some(isCurrent)) return "self";
  if ((visit && visit === order.payment_visit) || (hasHandedIn && order.payment_method === "offline")) return "self";
  if (hasLostRace) return "other";
  return visit && !order.payment_visit && order.payment_method !== "account" ? "possible" : "unknown";
}

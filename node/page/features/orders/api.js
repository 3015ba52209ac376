// Reads order links, loads what they refer to, and returns to the checkout page.

import { useEffect, useState } from "/page/vendor/preact.js";
import { orderIn } from "/page/codes.js";
import { ask } from "/page/device.js";
import { platform } from "/page/platform.js";
import { has, say } from "/page/words.js";

/**
 * @typedef {{ name: string, quantity: number, amount_minor: number }} Item
 * @typedef {{ id: string, status: string, merchant: { name: string, is_verified: boolean }, amount_minor: number, currency: string,
 *   description?: string, reference?: string, items?: Item[], capture_method: string, payment_methods?: string[], wallet_url?: string,
 *   discount?: { name?: string, amount_minor: number }, questions?: Record<string, { label?: string, required: boolean } | null>,
 *   amount_min_minor?: number, amount_max_minor?: number, paid_at?: number, asks_place?: boolean }} View
 *   The bank's view of an order or a payment link.
 * @typedef {{ id: string, isLink: boolean, isFromCheckout: boolean, code?: string, visit?: string }} Target
 *   `code` pays the order offline. `visit` tells the checkout page that its own link was paid.
 * @typedef {{ status?: number, code?: string, message: string }} Failure
 * @typedef {{ target: Target, own: any, balance: any, account: any, list: any[], settle: (payment: any) => void,
 *   go: import("../../platform.js").Go }} Props
 */

const POLL_MS = 3000;
/** How long a payer who could pay offline waits for the bank. */
const PATIENCE_MS = 4000;

/** @param {string} [text] */
const codeIn = (text) => text?.match(/&(pay=[^]+)/)?.[1];

/** @type {(text: string) => Target} The link's host is ignored: only the wallet's own bank is ever asked. */
export function readTarget(text) {
  const [, kind, id] = orderIn(text);
  return { id, isLink: kind === "/pay/", isFromCheckout: kind === "checkout=", code: codeIn(text), visit: text.match(/&visit=([\da-f]{16})/)?.[1] };
}

/** @type {(path: string, order?: object, key?: string) => Promise<View>} The checkout API needs no login. */
export const atCheckout = (path, order, key) => ask("/v1/counter", { path: `/v1/checkout/${path}`, token: "none", order, key });

/** @param {Failure} failure */
export const isUnreachable = ({ status }) => !status || status >= 500;

/** @param {Failure} failure */
export function explain({ status, code, message }) {
  const word = status === 0 ? "order-needs-network" : status === 404 ? "order-unknown" : `order-error-${code}`;
  return has(word) ? say(word) : message;
}

/** @param {string} uri */
async function readCode(uri) {
  const [asked, { author }] = await Promise.all([ask("/v1/requests/read", { uri }), ask("/v1/question", { about: "orders" })]);
  return { ...asked, isOwnBank: asked.payee.split("-")[0] === author.split("-")[0] };
}

/**
 * Follows an order or link. `asked` is its decoded offline code. Once the offline screen is due, it stops asking the bank, so that
 * the screen cannot change under the payer's finger.
 * @param {Target} target
 * @returns {{ view?: View, code?: string, asked?: any, failure?: Failure }}
 */
export function useOrder({ id, isLink, code: scanned }) {
  const [state, setState] = useState({});
  useEffect(() => {
    let [timer, isOpen, hasView] = [0, true, false];
    const load = async () => {
      // Only the first attempt is cut short, or a slow network would never load an order whose code is unusable.
      const timeout = new Promise((resolve) => { if (scanned && !timer) setTimeout(resolve, PATIENCE_MS, { failure: { status: 0 } }); });
      const request = atCheckout(isLink ? `links/${id}` : id).then((view) => ({ view }), (failure) => ({ failure }));
      const { view, failure } = await Promise.race([request, timeout]);
      const code = codeIn(view?.wallet_url) ?? scanned;
      const asked = code && await readCode(code).catch(() => undefined);
      if (!isOpen) return;
      if (view || !hasView) setState({ view, code, asked, failure });
      hasView ||= Boolean(view);
      if (hasView || !(asked && isUnreachable(failure))) timer = window.setTimeout(load, POLL_MS);
    };
    load();
    return () => {
      isOpen = false;
      clearTimeout(timer);
    };
  }, []);
  return state;
}

/** @param {Pick<Props, "target" | "go">} props Returns to the checkout page that opened the wallet, or else to the first screen. */
export function leave({ target, go }) {
  if (target.isFromCheckout && !platform.leave) return location.replace(`/checkout/${target.id}`);
  go("Home");
  if (target.isFromCheckout) platform.leave?.();
}

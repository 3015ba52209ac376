// The wallet's link to a savings account, and its transfers that still await a reply. Answered ones are external payments.

import { remember, request } from "/page/features/external/api.js";
import { offer, redraw } from "/page/rails.js";
import { submit, wallet } from "/page/wallet.js";

/**
 * @import { Payment, Refusal } from "./api.js"
 * @typedef {{ account: string, currency: string, title: string, number_ending: string, day_max_minor: number, left_today_minor: number,
 *   sweep_keep_minor: number | null }} Link
 * @typedef {"deposit" | "withdrawal"} Type From or to savings, as an external payment's type.
 * @typedef {{ key: string, account: string, type: Type, minor: number, currency: string }} Transfer `key` is its idempotency key.
 */

const PATH = "/v1/savings/transfers";
const STORED = "savings-link";

/** @type {Link | null} Stored, so that the buttons keep their places without a network. */
export let link = JSON.parse(localStorage.getItem(STORED) ?? "null");

/** @type {(account: string, savings: { links: Link[] }) => void} */
function keepLink(account, { links }) {
  const fresh = links.find((it) => it.account === account) ?? null;
  if (JSON.stringify(fresh) === JSON.stringify(link)) return;
  link = fresh;
  redraw();
  try {
    localStorage.setItem(STORED, JSON.stringify(link));
  } catch {
    // Storage is full. The link is downloaded again at the next start.
  }
}

/** @param {string} account */
export async function refreshLink(account) {
  const isOffered = offer?.rails.some(({ tariffs }) => tariffs.some((it) => it.service === "savings"));
  keepLink(account, isOffered ? await request("/v1/savings") : { links: [] });
}

/** @param {string} account Downloads the link now, and whenever its owner returns to the wallet. Returns its cleanup. */
export function followSavings(account) {
  const look = () => { if (!document.hidden) refreshLink(account).catch(() => {}); };
  look();
  document.addEventListener("visibilitychange", look);
  return () => document.removeEventListener("visibilitychange", look);
}

/** @type {(account: string, keepMinor: number | null) => Promise<void>} Null ends the sweep. */
export const setSweep = async (account, keepMinor) => keepLink(account, await request("/v1/savings/sweep", { account, keep_minor: keepMinor }));

/** @returns {Transfer[]} Also those that another app on this device has sent. */
export const unansweredTransfers = () => wallet.submissions.filter((it) => it.path === PATH).map(({ key, order }) => ({
  key, account: order.account, type: order.direction === "from_savings" ? "deposit" : "withdrawal", minor: order.amount_minor, currency: wallet.balance.currency,
}));

/**
 * Sends a transfer, for the first time or again. The device stores it first, and recalls offline money if the account lacks it.
 * @param {Transfer} transfer
 * @returns {Promise<{ payment?: Payment, refusal?: Refusal }>} Neither, if the outcome is unknown.
 */
export async function sendTransfer({ key, account, type, minor }) {
  const order = { account, direction: type === "deposit" ? "from_savings" : "to_savings", amount_minor: minor };
  const { status, response, problem } = await submit({ key, path: PATH, order, amount_minor: minor });
  if (response) remember([response]);
  return status === "unknown" ? {} : { payment: response, refusal: problem };
}

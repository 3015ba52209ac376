// Keeps groups in step with the wallet and the bank, in the background.
//
// A settle-up payment carries its settlement's ID in its memo, and the payer's and payee's wallets both record it from their payment
// lists. Nothing is recorded before money moves, so closing the page at any moment neither loses nor repeats a settlement.

import { ask, phone } from "/page/device.js";
import { reportHolds } from "/page/groups/hold.js";
import { labelSettleUps } from "/page/groups/labels.js";
import { publishNotices } from "/page/groups/notices.js";
import { act, snapshots } from "/page/groups/store.js";
import { accountOf, total } from "/page/groups/summary.js";
import { newKey } from "/page/once.js";
import { readWallet } from "/page/wallet.js";
import { bankNow, sureness } from "/page/payment.js";

/**
 * @typedef {import("./summary.js").Snapshot} Snapshot
 * @typedef {{ id?: string, parts?: string[], kind: string, direction: string, memo?: string, amount_minor: number,
 *   returned_minor: number }} WalletPayment
 */

const INTERVAL_MS = 3000;
const [CODE_LIFETIME_S, CODE_RENEWAL_S] = [365 * 86_400, 90 * 86_400];
const CODE_KEY = "group-code";
const MEMO = /^Settle-up (([0-9a-f]{6})-([0-9a-f]{6})-[0-9a-f]{8})$/;

/** @type {(from: string, to: string) => string} Member IDs differ in each group, and reveal nothing about it. */
export const memoPrefix = (from, to) => `Settle-up ${from.slice(0, 6)}-${to.slice(0, 6)}-`;

/** @type {(from: string, to: string) => string} */
export const newMemo = (from, to) => memoPrefix(from, to) + newKey().slice(0, 8);

/** @returns {Promise<WalletPayment[]>} */
async function settleUpPayments() {
  const { payments, fromAccount } = await readWallet();
  return [...payments, ...fromAccount].filter((it) => it.kind === "payment" && MEMO.test(it.memo));
}

/** @type {Map<string, string>} The last report of each settlement, to avoid reopening groups. */
const reported = new Map();

/**
 * @param {Snapshot} snapshot
 * @param {WalletPayment[]} [known]
 */
export async function recordPayments({ id: groupId, group, summary }, known) {
  const payments = known ?? await settleUpPayments();
  for (const { memo, direction, amount_minor: attempted } of payments) {
    const [, id, ...prefixes] = memo?.match(MEMO) ?? [];
    const [from, to] = prefixes.map((prefix) => summary.accounts.find((it) => it.ids.some((id) => id.startsWith(prefix)))?.id);
    if (!id || !from || !to || (direction === "out" ? from : to) !== group.me) continue;
    const parts = payments.filter((it) => it.memo === memo && it.direction === direction && !sureness(it).ended);
    const minor = total(parts.map((it) => it.amount_minor - it.returned_minor));
    const state = minor <= 0 ? "void" : parts.every((it) => sureness(it).sure) ? "paid" : "pending";
    const recorded = summary.payments.find((it) => it.id === id);
    const report = [group.me, minor, state, recorded?.minor, recorded?.state].join();
    if (reported.get(id) === report || (direction === "in" && state !== "paid")) continue;
    await act(groupId, { wallet: { id, from, to, minor: minor > 0 ? minor : attempted, state } });
    reported.set(id, report);
  }
}

/**
 * Publishes a standing payment request, so that the others can pay this member offline.
 * @param {Snapshot} snapshot
 * @param {number} now
 */
async function publishCode({ id, group, summary }, now) {
  const me = accountOf(summary, group.me);
  if (!me || summary.accounts.length < 2) return;
  let code = JSON.parse(localStorage.getItem(CODE_KEY) ?? "{}");
  const { author } = await device();
  // After the wallet got a new key, its requests no longer name this member.
  if (author !== me.device) return;
  if (code.author !== author || code.expires < now + CODE_RENEWAL_S) {
    const { uri, expires } = await ask("/v1/requests", { standing: true, expires_s: CODE_LIFETIME_S });
    code = { author, uri, expires };
    localStorage.setItem(CODE_KEY, JSON.stringify(code));
  }
  if (me.code !== code.uri && me.id === group.me) await act(id, { code: code.uri });
}

/** @type {{ author: string } | undefined} */
let identity;
const device = async () => (identity ??= await ask("/v1/question", { about: "groups" }));

async function reconcile() {
  const groups = await snapshots();
  publishNotices(groups);
  if (groups.length === 0) return;
  const [own, payments] = await Promise.all([phone(), settleUpPayments()]);
  for (const it of groups) {
    await Promise.allSettled([recordPayments(it, payments), publishCode(it, bankNow(own)), reportHolds(it, own.online)]);
  }
  if (own.online) await labelSettleUps(payments);
}

let isStarted = false;

/** Runs while the page is visible. A step that fails is retried in the next round. */
export async function keepReconciled() {
  if (isStarted) return;
  isStarted = true;
  for (;;) {
    if (!document.hidden) await reconcile().catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
  }
}

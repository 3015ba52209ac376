// The page's copy of the device's balance, history and unanswered payments. The rules behind them are in the device.

import { Refused, ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";

/**
 * @typedef {{ key: string, path: string, order: any, amount_minor: number, request?: string, counterparty?: string, name?: string,
 *   memo?: string, held_until?: number, context?: any, transient?: boolean, approval?: any }} Submission
 * @typedef {{ status: "answered" | "refused" | "unknown", response?: any, payment?: any, problem?: any }} Result
 */

/** The `localStorage` keys of earlier releases, whose state migrate.js moves to the device. */
export const EARLIER_KEYS = ["online", "external-unanswered", "scanned-receipts", "listed", "listed-since", "last-balance", "own-bank"];

/** @type {{ balance: any, payments: any[], fromAccount: any[], submissions: Submission[], cursor?: string, pages?: number }} */
export let wallet = { balance: {}, payments: [], fromAccount: [], submissions: [] };
let [started, finished] = [0, 0];
/** @type {() => Promise<unknown>} */
let redraw = readWallet;

/** @param {() => Promise<unknown>} look Reads the wallet and shows it. */
export const onChange = (look) => { redraw = look; };

/** @param {any} row Screens know a payment from the account by its `ref`, and the device's own by its `id`. */
export function asPayment({ id, parts, context, ...row }) {
  if (row.source === "device") return { ...row, id, parts };
  const known = Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
  return { hold: context?.hold, ...known, ref: id, to: context?.to, isOlder: context?.isOlder, orderId: context?.target?.id };
}

/** @param {typeof wallet} before Whether the account's payments, which can be many, may have changed since. */
async function hasAccountChanged({ cursor, fromAccount }) {
  const refs = new Set(fromAccount.map((it) => it.ref));
  const isFromAccount = (/** @type {any} */ { id, payment }) => payment?.source !== "device" || [id, ...payment.parts ?? []].some((it) => refs.has(it));
  return !cursor || ask(`/v1/wallet/events?after=${cursor}`).then((it) => it.has_more || it.events.some(isFromAccount), () => true);
}

/** Where unanswered payments wait while a blocked phone replaces its device. The bank may have paid them. */
const CARRIED = "carried-submissions";
export const keepUnanswered = () => storage.setItem(CARRIED, JSON.stringify(wallet.submissions));

/** Gives them to the new device. */
export async function restoreUnanswered() {
  const carried = storage.getItem(CARRIED);
  if (carried) await ask("/v1/wallet/import", { submissions: JSON.parse(carried) }).then(() => storage.removeItem(CARRIED));
}

/** Updates the copy. A slow reading never replaces a later one. */
export async function readWallet() {
  if (EARLIER_KEYS.some((it) => localStorage.getItem(it) !== null)) await (await import("/page/migrate.js")).migrate();
  const [turn, before] = [++started, wallet];
  const [{ offline, ...funds }, { payments, cursor, archive_pages: pages }, { submissions }] =
    await Promise.all(["balance", "payments?source=device&archive=0", "submissions"].map((it) => ask(`/v1/wallet/${it}`)));
  const isStale = cursor !== before.cursor && await hasAccountChanged(before);
  const fromAccount = !isStale ? before.fromAccount
    : (await ask("/v1/wallet/payments?source=account")).payments.filter((/** @type {any} */ it) => it.state !== "rejected").map(asPayment);
  if (turn > finished) [finished, wallet] = [turn, { balance: { ...offline, ...funds }, payments, fromAccount, submissions, cursor, pages }];
  return wallet;
}

/** @param {"account" | "payments"} only Has the device fetch that from the bank, and shows it. Resolves to the account, if asked for. */
export async function refresh(only) {
  const { account, cursor } = await ask("/v1/wallet/refresh", { only });
  if (account || cursor !== wallet.cursor) await redraw();
  if (!(Number(wallet.cursor) >= Number(cursor))) throw new Error("the wallet could not be read");
  return account;
}

/** @type {(path: string, body: object) => Promise<any>} Calls a route below `/v1/wallet`, and shows what it has changed. */
export const change = (path, body) => ask(`/v1/wallet/${path}`, body).finally(() => redraw());

/** @type {(submission: Submission) => Promise<Result>} Sends an order that spends the account's money, for the first time or again. */
export async function submit(submission) {
  try {
    const { problem, payment, ...result } = await change("submissions", submission);
    const status = problem?.code === "bank-unreachable" ? 0 : problem?.status;
    return { ...result, payment: payment && asPayment(payment), problem: problem && new Refused({ ...problem, status }) };
  } catch (/** @type {any} */ problem) {
    const isUnsent = problem.status >= 400 && problem.status < 500 && !wallet.submissions.some((it) => it.key === submission.key);
    return { status: isUnsent ? "refused" : "unknown", problem };
  }
}

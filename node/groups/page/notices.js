// Reminders, and the outcomes of collections and settle-ups, stored for the cards of the home screen until they are read.

import { NOTICES } from "/page/groups.js";
import { note, recall } from "/page/groups/store.js";
import { accountOf, hasFailed, total } from "/page/groups/summary.js";
import { sureness } from "/page/payment.js";
import { wallet } from "/page/wallet.js";
import { bankNow } from "/page/words.js";

/** @typedef {import("./summary.js").Snapshot} Snapshot */

const READ = "group-notices-read";
/** A paid bill or a failed settle-up is news for so long, which spares a joining or upgraded wallet the group's whole past. */
const NEWS_S = 30 * 86_400;
/** @type {Record<string, string>} */
const FAILURES = { declined: "group-failed", withdrawn: "group-withdrawn", expired: "group-expired" };

/** @param {string} id A settlement's ID, which ends the memo of its payment. */
const isGivenBack = (id) => [...wallet.payments, ...wallet.fromAccount].some((it) => it.memo?.endsWith(id) && it.returned_minor > 0 && !sureness(it).ended);

/** @param {Snapshot} snapshot */
function noticesOf({ id, group, summary }) {
  const device = accountOf(summary, group.me)?.device;
  const reminders = summary.transfers.filter((it) => it.from === group.me && it.reminded_at).map(({ to, minor, reminded_at: at }) => (
    { key: `${to} ${at}`, text: "group-reminder", name: accountOf(summary, to)?.name, minor, start: { page: "Settle", id } }));
  const failures = summary.bills
    .filter(({ hold }) => hasFailed(hold) && (hold?.to_device === device || hold?.shares.some((it) => it.from === device && !it.has_declined)))
    .map(({ id: billId, reference, hold, title: name, minor }) => (
      { key: `${reference} ${hold?.attempt}`, text: FAILURES[hold?.state ?? ""], name, minor, start: { page: "Bill", id, billId } }));
  const since = bankNow() - NEWS_S;
  const unpaid = summary.payments.filter((it) => it.from === group.me && !it.is_cash && it.state === "void" && it.at > since).map(({ id: key, to, minor }) => (
    { key, text: isGivenBack(key) ? "group-given-back" : "group-unpaid", name: accountOf(summary, to)?.name, minor, start: { page: "Settle", id } }));
  const collected = summary.bills
    .filter(({ hold }) => hold?.state === "paid" && hold.expires > since && (hold.to_device === device || hold.shares.some((it) => it.from === device)))
    .map(({ id: billId, reference, hold, title: name }) => (
      { key: `${reference} paid`, text: "group-paid", name, minor: total(hold?.shares.map((it) => it.amount_minor) ?? []), start: { page: "Bill", id, billId } }));
  return [...reminders, ...failures, ...unpaid, ...collected];
}

/** @param {{ key: string }[]} notices */
function storeUnread(notices) {
  const read = recall(READ);
  const unread = Object.fromEntries(notices.filter((it) => !read[it.key]).map((it) => [it.key, it]));
  if (JSON.stringify(unread) !== JSON.stringify(recall(NOTICES))) note(NOTICES, unread);
}

/** @param {Snapshot[]} snapshots */
export const publishNotices = (snapshots) => storeUnread(snapshots.flatMap(noticesOf));

/**
 * Dismisses the notices that lead to the screen being shown. The list of bills also shows which are paid.
 * @param {Snapshot} snapshot
 * @param {{ page: string, billId?: string }} screen
 */
export function markRead(snapshot, { page, billId }) {
  const shown = noticesOf(snapshot).filter(({ text, start }) =>
    (text === "group-paid" && page === "Group") || ("billId" in start ? start.billId === billId : start.page === page));
  if (shown.length === 0) return;
  note(READ, { ...recall(READ), ...Object.fromEntries(shown.map((it) => [it.key, true])) });
  storeUnread(Object.values(recall(NOTICES)));
}

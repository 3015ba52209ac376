// Reminders and failed collections, stored for the cards of the home screen until they are read.

import { NOTICES } from "/page/groups.js";
import { note, recall } from "/page/groups/store.js";
import { accountOf, hasFailed } from "/page/groups/summary.js";

/** @typedef {import("./summary.js").Snapshot} Snapshot */

const READ = "group-notices-read";

/** @param {Snapshot} snapshot */
function noticesOf({ id, group, summary }) {
  const device = accountOf(summary, group.me)?.device;
  const reminders = summary.transfers.filter((it) => it.from === group.me && it.reminded_at).map(({ to, minor, reminded_at: at }) => (
    { key: `${to} ${at}`, text: "group-reminder", name: accountOf(summary, to)?.name, minor, start: { page: "Settle", id } }));
  const failures = summary.bills
    .filter(({ hold }) => hasFailed(hold) && (hold?.to_device === device || hold?.shares.some((it) => it.from === device && !it.has_declined)))
    .map(({ id: billId, reference, hold, title: name, minor }) => (
      { key: `${reference} ${hold?.attempt}`, text: "group-failed", name, minor, start: { page: "Bill", id, billId } }));
  return [...reminders, ...failures];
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
 * Dismisses the notices that lead to the screen being shown.
 * @param {Snapshot} snapshot
 * @param {{ page: string, billId?: string }} screen
 */
export function markRead(snapshot, { page, billId }) {
  const shown = noticesOf(snapshot).filter(({ start }) => ("billId" in start ? start.billId === billId : start.page === page));
  if (shown.length === 0) return;
  note(READ, { ...recall(READ), ...Object.fromEntries(shown.map((it) => [it.key, true])) });
  storeUnread(Object.values(recall(NOTICES)));
}

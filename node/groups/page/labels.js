// Marks offline settle-ups as personal in the customer's statements. The bank cannot read their memos, and would count them as business.

import { note, recall } from "/page/groups/store.js";
import { atCounter } from "/page/online.js";

const LABELLED = "settle-ups-labelled";
const RETRY_MS = 600_000;

/** @type {Map<string, number>} When each payment was last looked for. */
const attempts = new Map();

/** @param {{ id?: string, state?: string, time?: number }[]} settleUps Only offline payments have an `id`. */
export async function labelSettleUps(settleUps) {
  const due = settleUps.filter(({ id, state }) =>
    id && state === "settled" && !recall(LABELLED)[id] && performance.now() >= (attempts.get(id) ?? -RETRY_MS) + RETRY_MS);
  const wanted = new Set(due.map((it) => /** @type {string} */ (it.id)));
  wanted.forEach((id) => attempts.set(id, performance.now()));
  for (let before = ""; wanted.size > 0; ) {
    const { lines, next } = await atCounter(`/v1/statements/combined/lines?limit=200${before}`);
    for (const { account, line: { date, id }, label } of lines) {
      if (!wanted.delete(id)) continue;
      if (!label.treatment) await atCounter("/v1/statements/combined/labels", { ...label, account, date, id, treatment: "personal" });
      note(LABELLED, { ...recall(LABELLED), [id]: true });
    }
    // The rest is older than the statement's six months.
    if (!next) return note(LABELLED, { ...recall(LABELLED), ...Object.fromEntries([...wanted].map((id) => [id, true])) });
    before = `&before=${next}`;
  }
}

// The members (banks and shards that clear automatically), their open settlements, and the tasks that both create.

import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { PAGE_MAX, REFRESH_MS, useRails } from "/desk/rails/state.js";

/**
 * @typedef {{ currency: string, cap_minor: number | null, due_to_minor: number, uncleared_minor: number, due_from_minor: number,
 *   advanced_minor: number, pending_minor: number, written_off_minor: number, member_due_to_minor: number | null, member_due_from_minor: number | null,
 *   is_agreed: boolean | null }} Position
 * @typedef {{ bank: number, name: string, rail: string, is_shard: boolean, status: string, link: string, error: string | null,
 *   last_exchange_at: number | null, windows: string[], next_window_at: number | null, unacknowledged: number, positions: Position[] }} Member
 * @typedef {{ id: string, bank: number, name: string, window: number, created_at: number, currency: string, due_to_minor: number,
 *   due_from_minor: number, direction: string, amount_minor: number, sent_minor: number, received_minor: number, status: string,
 *   needs_action: boolean }} Settlement
 */

export const useMembers = (isWanted = true) => useData(isWanted ? at(["members"], { limit: PAGE_MAX }) : null, REFRESH_MS);

export const useOpenSettlements = (isWanted = true) =>
  useData(isWanted ? at(["interbank-settlements"], { open: true, limit: PAGE_MAX }) : null, REFRESH_MS);

/** @param {string} id */
export const useSettlement = (id) => useData(at(["interbank-settlements", id]), REFRESH_MS);

/** @param {{ bank: number }} member */
export const memberLink = ({ bank }) => to(["interbank", "members", bank]);

/** @param {{ id: string }} settlement */
export const settlementLink = ({ id }) => to(["interbank", "settlements", id]);

/** Returns what this bank has yet to send or receive. After a short transfer, only the payee's figure counts. @param {Settlement} it */
export const remainder = (it) =>
  Math.max(0, it.amount_minor - (it.direction === "pay" && it.status !== "short" ? Math.max(it.sent_minor, it.received_minor) : it.received_minor));

/** Whether payees wait because a cap is used up. Without a cap, or during a suspension, the bank has chosen that they wait. @param {Member} member */
const isOverCap = ({ status, positions }) => status === "active" && positions.some((it) => it.pending_minor > 0 && Boolean(it.cap_minor));

/**
 * Returns a task that leads to its item, or to the overview if there are several.
 * @template Item
 * @param {string} name
 * @param {Item[] | undefined} items
 * @param {(item: Item) => string} link
 */
const task = (name, items, link) => ({ name, screen: "interbank", href: items?.length === 1 ? link(items[0]) : to(["interbank"]), count: items?.length });

/** Lists the tasks, in the form of `useTasks`. */
export function useInterbankTasks() {
  const { hasMembers } = useRails();
  /** @type {Member[] | undefined} */
  const members = useMembers(hasMembers).data?.members;
  /** @type {Settlement[] | undefined} */
  const open = useOpenSettlements(hasMembers).data?.settlements;
  const due = open?.filter((it) => it.needs_action && it.status !== "short");
  return hasMembers ? [
    task("member-conflict", members?.filter((it) => it.link === "conflict"), memberLink),
    task("member-down", members?.filter((it) => it.link === "down"), memberLink),
    task("member-error", members?.filter((it) => it.link === "up" && it.error), memberLink),
    task("member-removed", members?.filter((it) => it.link === "removed" && it.error), memberLink),
    task("settlement-short", open?.filter((it) => it.status === "short"), settlementLink),
    task("settlement-pay", due?.filter((it) => it.direction === "pay"), settlementLink),
    task("settlement-receive", due?.filter((it) => it.direction === "receive"), settlementLink),
    task("member-cap", members?.filter(isOverCap), memberLink),
  ] : [];
}

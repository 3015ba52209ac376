// The types of a group's finances (src/balances.rs), and look-ups in them.

/**
 * @typedef {{ id: string, name: string, device: string, is_gone: boolean }} Member
 * @typedef {{ id: string, name: string, me: string, members: Member[], trouble: string | null, is_waiting: boolean }} Group
 * @typedef {Member & { ids: string[], balance: number, code: string, has_balances: boolean }} Account
 * @typedef {{ from: string, to: string, minor: number, reminded_at: number | null }} Transfer
 * @typedef {Record<string, number>} Amounts Minor units, by member.
 * @typedef {{ attempt: number, state: string, expires: number, to_device?: string,
 *   shares: { from: string, amount_minor: number, has_declined: boolean }[] }} Hold
 * @typedef {{ id: string, reference: string, title: string, at: number, minor: number, is_asked: boolean, is_disputed: boolean,
 *   is_settling: boolean, is_refund: boolean, late_joiners: string[],
 *   payers: Amounts, net: Amounts, due: Amounts, hold: Hold | null }} Expense
 * @typedef {{ id: string, from: string, to: string, by: string, minor: number, at: number, bill: string | null, state: string,
 *   is_cash: boolean, counts: boolean, is_suspect: boolean }} Payment
 * @typedef {{ accounts: Account[], transfers: Transfer[], bills: Expense[], payments: Payment[],
 *   statement: { title: string, at: number, net: number }[] | null }} Summary
 * @typedef {{ id: string, version: string, group: Group, summary: Summary, isFormer: boolean }} Snapshot
 * @typedef {Snapshot & { balance: { currency: string, can_pay_in_parts_minor: number }, act: (action: unknown) => Promise<void>,
 *   open: (page: string, props?: object) => void, go: (screen: string, props?: object) => void }} ScreenProps
 * @typedef {[string, (work: () => unknown) => (event?: Event) => Promise<void>]} Trying The result of `useTrying`.
 */

/** @type {(summary: Summary, id: string) => Account | undefined} Also finds a person by an ID from before they rejoined. */
export const accountOf = (summary, id) => summary.accounts.find((it) => it.ids.includes(id));

/** @type {(snapshot: Snapshot) => number} Positive if this member is owed money. */
export const ownBalance = ({ group, summary }) => accountOf(summary, group.me)?.balance ?? 0;

/** @type {(summary: Summary, from: string, to: string) => number} */
export const debt = (summary, from, to) => summary.transfers.find((it) => it.from === from && it.to === to)?.minor ?? 0;

/** @type {(amounts: number[]) => number} */
export const total = (amounts) => amounts.reduce((sum, it) => sum + it, 0);

/** @type {(hold: Hold | null) => boolean} */
export const hasFailed = (hold) => ["declined", "withdrawn", "expired"].includes(hold?.state ?? "");

/** @type {(member?: { device: string }) => boolean} Whether this is a friend without an account. */
export const isGuest = (member) => Boolean(member?.device.startsWith("guest:"));

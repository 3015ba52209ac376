// Whether the bank has rails, and the tasks that they create.

import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";

/**
 * @typedef {{ path: string[], query: Record<string, string> }} Place
 * @typedef {{ id: string, status: string, created_at: number, rail: string, reference: string, type: string, description: string,
 *   next_step: string | null, payment: string | null, is_under_review: boolean, payee: string | null, bank_currency: string | null,
 *   provider_currency: string | null, provider_message: string | null, closed_at: number | null, closed_by: string | null,
 *   reason: string | null, updated_at: number, charge_minor: number | null, booking_type: string | null, booking_minor: number | null }} RailCase
 * @typedef {{ day: string, rail: string, at: number, checked: number, differences: unknown[], error: string | null }} Reconciliation
 */

/**
 * @typedef {{ read_at: number, book_minor: number, provider_minor: number | null, available_minor: number | null, difference_minor: number | null,
 *   unexplained_minor: number | null }} Reading
 * @typedef {{ booked_since_minor: number, difference_minor: number, unexplained_minor: number }} Compared
 * @typedef {{ rail: string, currency: string, balance_minor: number, reading: Reading | null, error: string | null, low_balance_minor: number | null,
 *   is_low: boolean, opening_due_minor: number | null }} Account
 * @typedef {{ accounts: Account[], earlier_fees_minor: Record<string, number> }} Accounts
 */

/**
 * A column of `Table`.
 * @template Row
 * @typedef {{ name: string, kind?: string, show: (row: Row) => unknown, by?: (row: Row) => string }} Column
 */

export const REFRESH_MS = 10_000;
/** For data that changes with the configuration, or once a day. */
const SLOW_REFRESH_MS = 60_000;
/** The API's largest page. */
export const PAGE_MAX = 100;
/** "bank: ", which begins the IDs of the bank's fee and exchange accounts. */
const HOUSE_PREFIX = "62616e6b3a20";

/** @param {string | undefined} account */
export const isHouse = (account) => Boolean(account?.startsWith(HOUSE_PREFIX));

/** @param {{ provider: string }} rail */
export const isBuiltIn = ({ provider }) => provider === "books" || provider === "clearing";

/** Whether a rail leads to another hundi bank or shard. @param {{ provider: string }} rail */
export const isMember = ({ provider }) => provider === "member" || provider === "shard";

/** Whether the bank has an account with the rail's provider. @param {{ provider: string }} rail */
export const isProvider = (rail) => !isBuiltIn(rail) && !isMember(rail);

/** Reports what the bank has configured. `isUsed` is false if the Rails screen would show nothing of interest. */
export function useRails() {
  const { data } = useData(at(["rails"]), SLOW_REFRESH_MS);
  /** @type {{ name: string, provider: string, status: string }[]} */
  const rails = data?.rails ?? [];
  /** @type {{ is_builtin: boolean, is_enabled: boolean }[]} */
  const plugins = useData(at(["plugins"]), SLOW_REFRESH_MS).data?.plugins ?? [];
  const [hasProviders, hasExchange] = [rails.some(isProvider), data?.exchange_currencies.length > 0];
  const isCustomised = rails.some((it) => it.status === "off") || Boolean(data?.sms_error) || plugins.some((it) => !it.is_builtin || !it.is_enabled);
  const downCount = rails.filter((it) => it.status === "down" && isProvider(it)).length;
  const memberRails = rails.filter(isMember).map((it) => it.name);
  // A member that was removed has no rail, but may still owe money.
  const removed = useData(data && memberRails.length === 0 ? at(["members"], { limit: PAGE_MAX }) : null).data?.members ?? [];
  const [hasMembers, hasShards] = [memberRails.length + removed.length > 0, rails.some((it) => it.provider === "shard")];
  const hasExternal = hasProviders || memberRails.length > 0;
  return {
    downCount, memberRails, hasProviders, hasMembers, hasShards, hasExternal, hasExchange,
    canVerifyPhone: Boolean(data?.can_verify_phone), isUsed: hasExternal || hasExchange || isCustomised,
  };
}

/** @param {boolean} isWanted */
export const useUnderReview = (isWanted) =>
  useData(isWanted ? at(["external-payments"], { status: "needs_review", limit: PAGE_MAX }) : null, REFRESH_MS);

export const useOpenCases = (isWanted = true) =>
  useData(isWanted ? at(["rail-cases"], { status: "open", limit: PAGE_MAX }) : null, REFRESH_MS);

/** @param {boolean} isWanted */
export const useAccounts = (isWanted) => useData(isWanted ? at(["rail-accounts"]) : null, SLOW_REFRESH_MS);

/** Lists the tasks about the accounts at providers. @param {boolean} hasProviders */
function useAccountTasks(hasProviders) {
  /** @type {Accounts | undefined} */
  const list = useAccounts(hasProviders).data;
  const place = { screen: "rails", href: to(["rails", "accounts"]) };
  const due = list && list.accounts.filter((it) => it.opening_due_minor !== null).length + Object.keys(list.earlier_fees_minor).length;
  return hasProviders ? [{ ...place, name: "low-balance", count: list?.accounts.filter((it) => it.is_low).length }, { ...place, name: "earlier-balances", count: due }] : [];
}

/** Lists the tasks, in the form of `useTasks`. */
export function useRailTasks() {
  const { downCount, hasProviders, hasExternal, hasExchange, isUsed } = useRails();
  const underReview = useUnderReview(isUsed).data?.payments;
  /** @type {RailCase[] | undefined} */
  const cases = useOpenCases(hasExternal).data?.cases;
  const rates = useData(hasExchange ? at(["rates"]) : null, SLOW_REFRESH_MS).data;
  // A payment under review is already counted.
  const differences = cases?.filter((it) => !it.is_under_review);
  return [
    hasProviders && { name: "outage", screen: "rails", href: to(["rails", "health"]), count: downCount },
    ...useAccountTasks(hasProviders),
    isUsed && { name: "external", screen: "rails", href: to(["rails"]), count: underReview?.length },
    hasExternal && { name: "differences", screen: "rails", href: to(["rails", "cases"]), count: differences?.length },
    hasExchange && { name: rates?.held ? "rates-held" : "rates", screen: "rails", href: to(["rails", "exchange"]), count: rates && Number(Boolean(rates.error)) },
  ].filter(Boolean);
}

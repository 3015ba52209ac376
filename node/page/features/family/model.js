// The bank's types for families, and the calls that read and change them.

import { useEffect, useState } from "/page/vendor/preact.js";
import { family, refreshFamily } from "/page/family.js";
import { atCounter } from "/page/online.js";
import { has, say } from "/page/words.js";

/**
 * @typedef {{ account: string, name: string }} Party
 * @typedef {{ days: number[], from: string, to: string }} Hours Day 1 is Monday. No days means every day.
 * @typedef {{ payment_max_minor: number | null, day_max_minor: number | null, offline_max_minor: number,
 *   allow_payees: string[], deny_payees: string[], allow_categories: string[], deny_categories: string[], hours: Hours[],
 *   area: { latitude: number, longitude: number, radius_km: number } | null }} Policy
 * @typedef {{ id: string, kind: "delegation" | "minor", role: "supervisor" | "spender", state: string, currency: string,
 *   supervisor: Party, spender: Party }} Link
 * @typedef {{ limit_minor: number, reserved_minor: number, stopped_for: string | null, key: string | null, time_zone: string,
 *   allow_devices: string[], deny_devices: string[] }} Offline
 * @typedef {Link & { policy: Policy, template: string | null, payee_names: Record<string, string>, suspended_for: string | null,
 *   spent_today_minor: number, left_today_minor: number | null, balance_minor?: number | null,
 *   is_mandatory: boolean, lock_required: boolean, offline: Offline }} Mandate
 * @typedef {Link & { mandate: string, payee: Party, amount_minor: number, memo: string | null, reason: string, created_at: number, expires_at: number,
 *   payment: string | null, failure: string | null }} Approval
 * @typedef {{ what: string, id: string, at: number, mandate?: string, name?: string, payee?: string, amount_minor: number,
 *   currency: string }} Notice
 * @typedef {{ mandates: Mandate[], approvals: Approval[], notices: Notice[], lock_required?: boolean, cursor?: string,
 *   consent_requester?: string }} Family
 * @typedef {{ family: Family, own: any, account: any, balance: any, list: any[], go: (screen: string, props?: object) => void }} Props
 */

/** @param {{ kind: string, id?: string }} mandate */
export const pathOf = ({ kind, id }) => `/v1/${kind}s${id ? `/${id}` : ""}`;

/** @param {Link} link */
export const otherName = (link) => (link.role === "supervisor" ? link.spender : link.supervisor).name;

/** @param {Mandate} mandate */
export const isInForce = ({ state }) => state === "active" || state === "suspended";

/** @param {Mandate} mandate Returns the rest of the daily cap, if there is one, including the money set aside offline. */
export const leftToday = ({ left_today_minor: left, spent_today_minor: spent, policy, offline }) =>
  (left === null ? null : Math.max(left, Math.min(left + offline.reserved_minor, (policy.day_max_minor ?? 0) - spent)));

/** @param {string} [id] */
export const findMandate = (id) => family().mandates.find((it) => it.id === id);

/** The mandate that makes this customer a minor, if any. */
export const guardianship = () => family().mandates.find((it) => it.kind === "minor" && it.role === "spender" && isInForce(it));

/**
 * Changes a mandate or an approval. Refreshes the local copy after a failure too, which may mean that it was outdated.
 * @param {string} path
 * @param {object} [body]
 */
export const change = (path, body = {}) => atCounter(path, body).finally(() => refreshFamily().catch(() => {}));

/** @param {any} error */
function explain({ status, code, message }) {
  const key = status === 0 ? "not-reached" : [`family-error-${code}`, `counter-${code}`].find(has);
  return key ? say(key) : message;
}

/** Tracks a button's asynchronous work. `run` wraps the work as an event handler. */
export function useAction() {
  const [{ isBusy, problem }, setState] = useState({});
  /** @param {() => Promise<unknown>} work */
  const run = (work) => () => {
    setState({ isBusy: true });
    return work().then(() => setState({}), (error) => setState({ problem: explain(error) }));
  };
  return { isBusy, problem, run, clear: () => setState({ isBusy }) };
}

/**
 * Reads from the customer API.
 * @param {string} path
 * @param {unknown} [version] Reads again when this changes.
 * @returns {{ data?: any, problem?: string }}
 */
export function useRead(path, version) {
  const [state, setState] = useState({});
  useEffect(() => {
    let isCurrent = true;
    const read = atCounter(path).then((data) => ({ data }), (error) => ({ problem: explain(error) }));
    read.then((result) => isCurrent && setState({ ...result, path }));
    return () => { isCurrent = false; };
  }, [path, version]);
  return state.path === path ? state : {};
}

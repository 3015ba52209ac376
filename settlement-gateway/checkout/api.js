// Requests to the gateway, and hooks that follow their results.

import { session } from "/checkout/storage.js";
import { say } from "/checkout/words.js";
import { connect } from "/login/gateway.js";
import { useEffect, useRef, useState } from "/page/vendor/preact.js";
import { money } from "/page/words.js";

/**
 * @typedef {Error & { status?: number, code?: string }} Refusal `status` is 0 if no response arrived.
 * @typedef {{ id: string, status: string, bank: string, merchant: { name: string, is_verified: boolean }, currency: string,
 *   description: string | null, reference: string | null, items: { name: string, quantity: number, amount_minor: number }[],
 *   discount: { name: string | null, amount_minor: number } | null,
 *   questions: Record<string, { label: string | null, required: boolean } | null> | null,
 *   now_ms: number, is_sandbox: boolean }} Purchase
 * @typedef {Purchase & { amount_minor: number | null, amount_min_minor: number | null, amount_max_minor: number | null }} Link
 * @typedef {Purchase & { amount_minor: number, captured_minor: number, refunded_minor: number, capture_method: string,
 *   payment_methods: string[], payment_method: string | null, payment_prefix: string | null, payment_returned: boolean,
 *   expires_at: number, success_url: string | null, cancel_url: string | null, payment_link: string | null,
 *   payment_visit: string | null, wallet_url: string, asks_place: boolean }} Order
 * @typedef {{ order: Order, refresh: () => Promise<void> }} OrderProps
 */

/** The login lasts only until the payment is made or the tab closes, because the computer may be shared. */
export const TOKEN = "checkout.token";
const RETRY_MS = 3000;

/** @type {{ ask: (path: string, body?: object, key?: string) => Promise<any> }} */
export const { ask } = connect({ storage: session, token: TOKEN, patience: 20_000, silent: () => say("silent"), sum: money });

/**
 * Loads a resource, and reloads it while the page is visible. An error keeps the last data.
 * @template T
 * @param {string | false | undefined} path
 * @param {(data: T) => number} [intervalMs] Without it, only failures are retried.
 * @returns {{ data?: T, error?: Refusal, refresh: () => Promise<void> }}
 */
export function useResource(path, intervalMs) {
  const [state, setState] = useState({});
  const refresh = useRef(async () => {});
  useEffect(() => {
    if (!path) return;
    let [timer, latest] = [0, 0];
    const loadIfVisible = () => document.hidden || load();
    const load = async () => {
      clearTimeout(timer);
      const request = ++latest;
      const [data, error] = await ask(path).then((data) => [data], (error) => [undefined, error]);
      if (request !== latest) return;
      setState((/** @type {{ data?: T }} */ before) => ({ data: data ?? before.data, error }));
      const delay = error ? RETRY_MS : intervalMs?.(data);
      if (delay) timer = window.setTimeout(loadIfVisible, delay);
    };
    refresh.current = load;
    load();
    document.addEventListener("visibilitychange", loadIfVisible);
    return () => {
      latest += 1;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", loadIfVisible);
    };
  }, [path]);
  return { ...state, refresh: () => refresh.current() };
}

/**
 * Makes event handlers that run one at a time, and keeps the last error.
 * @returns {{ run: (work: () => Promise<unknown>) => (event?: Event) => Promise<void>, isBusy: boolean, error?: Refusal }}
 */
export function useAction() {
  const [{ error }, setState] = useState({});
  const isBusy = useRef(false);
  return {
    error,
    isBusy: isBusy.current,
    run: (work) => async (event) => {
      event?.preventDefault();
      if (isBusy.current) return;
      isBusy.current = true;
      setState({});
      const outcome = await work().then(() => ({}), (error) => ({ error }));
      isBusy.current = false;
      setState(outcome);
    },
  };
}

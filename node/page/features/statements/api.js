// Requests to the bank. Responses live only in component state, so a withdrawn consent leaves nothing on the phone.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { why } from "/page/online.js";
import { has, say } from "/page/words.js";

const CONSENT_POLL_MS = 15_000;

/** @type {Promise<{ token: string }> | undefined} One session serves all requests, because logins are rate limited. */
let session;

/**
 * Calls the customer API.
 * @param {string} path
 * @param {object} [order] The body of a POST.
 * @returns {Promise<any>}
 */
export async function request(path, order, mayRetry = true) {
  try {
    const { token } = await (session ??= ask("/v1/logins/device", {}));
    return await ask("/v1/counter", { path, token, order });
  } catch (/** @type {any} */ error) {
    session = undefined;
    if ((error.status === 401 || error.code === "login-again") && mayRetry) return request(path, order, false);
    throw error;
  }
}

/** @param {any} error */
function explain(error) {
  if (!error.status) return error.status === 0 ? say("not-reached") : error.message;
  return has(`st-error-${error.code}`) ? say(`st-error-${error.code}`) : why(error);
}

/**
 * @param {string} resource A view, optionally followed by a sub-path.
 * @param {Record<string, string>} query
 */
export const viewPath = (resource, query = {}) => `/v1/statements/${resource}?${new URLSearchParams(query)}`;

/**
 * Loads `path`, and again when `version` changes. `pending` renders the wait or the failure.
 * @param {string} path
 * @returns {{ data: any, pending: unknown, reload: () => void }}
 */
export function useResource(path, version = 0) {
  const [state, setState] = useState({});
  const [attempt, setAttempt] = useState({});
  useEffect(() => {
    let isCurrent = true;
    request(path).then((data) => ({ data }), (error) => ({ problem: explain(error) })).then((it) => isCurrent && setState({ path, ...it }));
    return () => { isCurrent = false; };
  }, [path, version, attempt]);
  const { data, problem } = state.path === path ? state : { data: undefined, problem: "" };
  const reload = () => setAttempt({});
  const pending = problem
    ? html`<${Problem} text=${problem} /><button class="or" onClick=${reload}>${say("st-retry")}</button>`
    : !data && html`<p class="soft st-wait" role="status">${say("st-loading")}</p>`;
  return { data, pending, reload };
}

/** The open consents, refreshed while the screen is visible. */
export function useConsents() {
  const resource = useResource("/v1/consents");
  useEffect(() => {
    const refresh = () => document.hidden || resource.reload();
    const timer = setInterval(refresh, CONSENT_POLL_MS);
    document.addEventListener("visibilitychange", refresh);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", refresh);
    };
  }, []);
  return resource;
}

/** Makes event handlers that run one at a time. `failure` renders the last one's error. */
export function useAction() {
  const [{ isBusy, problem }, setState] = useState({});
  /** @param {(event: any) => Promise<unknown>} work */
  const handle = (work) => (/** @type {Event} */ event) => {
    event.preventDefault();
    if (isBusy) return;
    setState({ isBusy: true });
    work(event).then(() => setState({}), (error) => setState({ problem: explain(error) }));
  };
  /** @param {Element | null} element */
  const reveal = (element) => element?.scrollIntoView({ block: "nearest" });
  const [ref] = useState(() => reveal);
  return { isBusy, handle, failure: problem && html`<div ref=${ref}><${Problem} text=${problem} /></div>` };
}

/** @param {{ name: string, content_type: string, base64: string }} file */
export function saveFile({ name, content_type: type, base64 }) {
  const href = URL.createObjectURL(new Blob([Uint8Array.from(atob(base64), (it) => it.charCodeAt(0))], { type }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

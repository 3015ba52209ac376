// The device behind the page: the same API as that of the command line.

import { told } from "/page/words.js";

const TOKEN = "hundi";
/** Requests that the node signs and forwards to the bank. */
const ALWAYS_POST = /^\/v1\/(account|logins\/device)/;

/** Why the device did not do what was asked; `status` is 0 when it does not answer. */
export class Refused extends Error {
  constructor({ status, detail, code, params }) {
    super(told(code, detail));
    Object.assign(this, { status, detail, code, params });
  }
}

/** Changes a code in the address for a token. Returns whether the page may talk to the device. */
export async function enter() {
  const code = location.hash.slice(1);
  if (code) {
    // Whoever looks over a shoulder or at the history finds nothing to use.
    history.replaceState(null, "", "/");
    try {
      const { token } = await ask("/v1/page/session", { code });
      sessionStorage.setItem(TOKEN, token);
    } catch (refused) {
      if (!sessionStorage.getItem(TOKEN)) throw refused;
    }
  }
  return sessionStorage.getItem(TOKEN) !== null;
}

/** Who has this page on a table, beside others: nobody else may (see the page's policy). */
export const table = parent === window ? null : new URL(document.referrer).origin;

/** Tells the table which code this phone shows; nothing when it shows none. */
export const shows = (uri) => table && parent.postMessage({ shows: uri }, table);

/** Tells it whether this phone looks for a code. */
export const looks = (is) => table && parent.postMessage({ looks: is }, table);

/** Asks the device; with a body it is told to do something. */
export async function ask(path, body = ALWAYS_POST.test(path) ? {} : undefined) {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(TOKEN)}` };
  const request = { headers };
  if (body !== undefined) {
    request.method = "POST";
    request.body = JSON.stringify(body);
    headers["content-type"] = "application/json";
  }
  let answer;
  try {
    answer = await fetch(path, request);
  } catch {
    throw new Refused({ status: 0, detail: "" });
  }
  const said = await answer.json();
  if (answer.ok) return said;
  throw new Refused({ ...said, status: said.code === "bank-unreachable" ? 0 : answer.status });
}

/** What the page was opened with: a device on this machine is opened with a code alone. */
export const brought = {};

/** Tells how the device is: it is there, or does not answer. */
export const watch = (told) => told({ state: "open" });

/** The node's membership of a bank, or null if it has not run `hundi join`. */
export const phone = () => ask("/v1/phone");
export const onNews = () => {};
export const openHere = () => {};
export const stay = () => {};
export const beginAgain = async () => {};

// The device in this page: it answers as a daemon does, from a thread of its own. It runs only while the page is seen,
// since a page that a phone has put to sleep would keep its files from every other one.

import "/page/crashes.js";
import { told } from "/page/words.js";

const trusted = globalThis.trustedTypes?.createPolicy("hundi", { createScriptURL: (url) => url }) ?? { createScriptURL: (url) => url };

/** Why the device did not do what was asked; `status` is 0 when the bank was not reached. */
export class Refused extends Error {
  constructor({ status, detail, code, params }) {
    super(told(code, detail));
    Object.assign(this, { status, detail, code, params });
  }
}

/** A link that was cut short may end in half a letter. */
function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** What the page was opened with: an invitation, somebody's request, or the code of a box. */
export const brought = (() => {
  const [behind, query] = [decoded(location.hash.slice(1)), /[?&]box=/.test(location.search) ? location.search : ""];
  if (behind.startsWith("join=")) return { invitation: behind.slice(5) };
  return behind || query ? { request: query ? `${query}#${behind}` : behind } : {};
})();

/** Nobody has this page on a table. */
export const table = null;
export const shows = (_code) => {};
export const looks = () => {};

/** A thread says something as soon as it runs, milliseconds. */
const ALIVE_WITHIN = 10_000;
const REGISTER_AGAIN = 15_000;

let worker = null;
let keeping = null;
let state = { state: "opening" };
let heard = () => {};
let news = () => {};
let next = 0;
const waiting = new Map();
/** The workers of delegate keys, by slot. */
const delegateKeys = new Map();

function start() {
  worker = new Worker(trusted.createScriptURL("/page/worker.js"), { type: "module" });
  const mine = worker;
  worker.onerror = () => { if (worker === mine) restart(); };
  let alive = false;
  worker.onmessage = ({ data }) => {
    alive = true;
    if (data.news) return news();
    if (data.id !== undefined) {
      waiting.get(data.id)?.(data);
      waiting.delete(data.id);
      return;
    }
    if (data.state === "open" && !keeping) {
      // Until now the page may have had to be loaded again, with what it was opened with.
      if (!brought.invitation && (brought.request || location.search)) history.replaceState(null, "", "/");
      keeping = keep();
    }
    state = data;
    heard(state);
  };
  // A thread that was never begun says nothing at all.
  setTimeout(() => { if (worker === mine && !alive) restart(); }, ALIVE_WITHIN);
}

/** Whatever was asked is asked again by whoever still wants it. */
function stop() {
  worker?.postMessage({ end: true });
  delegateKeys.forEach((key) => key.end());
  worker = null;
  state = { state: "opening" };
  for (const answer of waiting.values()) answer({ refused: { status: 0, detail: "" } });
  waiting.clear();
}

function restart() {
  stop();
  setTimeout(() => document.hidden || worker || start(), 500);
}

/** Where the windows of this wallet tell each other that one of them wants it. */
const windows = new BroadcastChannel("hundi");
windows.onmessage = () => {
  if (!worker) return;
  stop();
  state = { state: "elsewhere" };
  heard(state);
};

/** Has any other window let go of the wallet, and opens it here. */
export function openHere() {
  windows.postMessage("wanted");
  if (!worker) start();
}

/** Whether somebody has touched the page, or has opened it with a link that another load would lose. */
let touched = Boolean(brought.request || brought.invitation);
/** Whether a newer page has taken over: this one goes on with what it has, and is loaded anew before it needs more. */
let stale = false;

/** Keeps the page for times without a network. A newer one begins at the next start (start.js). */
async function keep() {
  const keeper = navigator.serviceWorker;
  if (!keeper) return;
  const register = () => keeper.register(trusted.createScriptURL("/sw.js")).catch(() => null);
  // A first installation fails on a broken connection or during a rolling upgrade, and browsers do not retry it.
  const retry = setInterval(register, REGISTER_AGAIN);
  keeper.ready.then(() => clearInterval(retry));
  await register();
  const hadOne = keeper.controller !== null;
  keeper.addEventListener("controllerchange", () => {
    stale = hadOne;
    // Chromium may never finish a page load that begins while the new worker is activating.
    const reload = () => stale && !touched && keeper.controller.state === "activated" && location.reload();
    keeper.controller.addEventListener("statechange", reload);
    reload();
  });
}

/** Opens the device. Returns whether the page may talk to it, which it always may. */
export async function enter() {
  const manifest = Object.assign(document.createElement("link"), { rel: "manifest", href: "/page/manifest.webmanifest" });
  document.head.append(manifest);
  for (const touch of ["pointerdown", "keydown"]) addEventListener(touch, () => { touched = true; }, { capture: true, once: true });
  // Whoever has scanned a link with the camera wants to go on with it.
  brought.request || brought.invitation ? openHere() : start();
  const seen = () => {
    if (document.hidden) return stop();
    if (stale) return location.reload();
    if (!worker) start();
  };
  // Another invitation or request, opened where the page is open already.
  addEventListener("hashchange", () => location.reload());
  document.addEventListener("visibilitychange", seen);
  // A page that is kept for "back" is asleep, too.
  addEventListener("pagehide", stop);
  addEventListener("pageshow", seen);
  return true;
}

/** Tells how the device is, now and whenever that changes. */
export function watch(told) {
  heard = told;
  told(state);
}

/** Tells when something has come that somebody may be waiting for. */
export function onNews(told) {
  news = told;
}

async function send(question, { thread = worker, replies = waiting } = {}) {
  if (!worker) throw new Refused({ status: 0, detail: "" });
  const { answer, refused } = await new Promise((done) => {
    next += 1;
    replies.set(next, done);
    thread.postMessage({ id: next, ...question });
  });
  if (refused) throw new Refused(refused);
  return answer;
}

/** Starts the worker of a delegate key. If it ends or fails, its open requests fail and the next one starts another. */
function startKey(slot) {
  const thread = new Worker(trusted.createScriptURL("/page/worker.js"), { type: "module", name: `delegate-${slot}` });
  const replies = new Map();
  const end = () => {
    Object.assign(thread, { onmessage: null, onerror: null }).postMessage({ end: true });
    delegateKeys.delete(slot);
    replies.forEach((reply) => reply({ refused: { status: 0, detail: "" } }));
  };
  thread.onerror = end;
  thread.onmessage = ({ data }) => {
    replies.get(data.id)?.(data);
    replies.delete(data.id);
    if (data.state && !["opening", "open"].includes(data.state)) end();
  };
  return delegateKeys.set(slot, { thread, replies, end }).get(slot);
}

async function askKey({ slot, path, body }) {
  if (!worker) throw new Refused({ status: 0, detail: "" });
  const key = delegateKeys.get(slot) ?? startKey(slot);
  return path === "/v1/forget" ? send({ forget: true }, key).finally(key.end) : send({ path, body }, key);
}

/** Asks the device; with a body it is told to do something. */
export const ask = (path, body) => (path === "/v1/delegate-key" ? askKey(body) : send({ path, body }));

/** Has a phone that was stopped forget its key, and begin anew with an invitation. */
export async function beginAgain(invitation) {
  await send({ forget: true });
  location.hash = `join=${invitation}`;
}

/** What the device says of itself. */
export const phone = () => ask("/v1/phone");

/** Asks the browser to forget the wallet last of all. */
export const stay = () => navigator.storage?.persist?.();

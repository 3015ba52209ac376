// Requests to the node and to Android, and events from them, over the host's message port (org.hundi.Bridge).

import { told } from "/page/words.js";

/** @typedef {{ status: number, detail: string, code?: string, params?: object }} Refusal */

/** A refused request. `status` is 0 if the bank was not reached. */
export class Refused extends Error {
  /** @param {Refusal} refusal */
  constructor({ status, detail, code, params }) {
    super(told(code, detail));
    this.status = status;
    this.detail = detail;
    this.code = code;
    this.params = params;
  }
}

/** The last code that arrived while the wallet's modules were loading. */
let earlyCode = "";

/** @type {{ news?: () => void, scanned: (text: string) => void }} */
export const listeners = { scanned: (text) => { earlyCode = text; } };

/** @param {(text: string) => void} listener */
export function onScanned(listener) {
  listeners.scanned = listener;
  if (earlyCode) listener(earlyCode);
}

/** @param {Uint8Array} bytes The port carries only text. */
export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

/** @type {Map<number, (reply: { answer?: unknown, refused?: Refusal }) => void>} */
const pending = new Map();
let lastId = 0;

/** @param {MessageEvent<string>} event */
function receive({ data }) {
  const message = JSON.parse(data);
  if (message.news) listeners.news?.();
  if (typeof message.scanned === "string") listeners.scanned(message.scanned);
  pending.get(message.id)?.(message);
  pending.delete(message.id);
}

/**
 * @param {string} prefix
 * @param {object} request
 * @returns {Promise<any>}
 */
async function send(prefix, request) {
  /** @type {MessagePort} */
  const port = await Reflect.get(window, "hundiPort");
  port.onmessage ??= receive;
  const id = ++lastId;
  return new Promise((resolve, reject) => {
    pending.set(id, ({ answer, refused }) => (refused ? reject(new Refused(refused)) : resolve(answer)));
    port.postMessage(prefix + JSON.stringify({ id, ...request }));
  });
}

/** @type {(path: string, body?: object) => Promise<any>} */
export const callNode = (path, body) => send("", { path, body });

/** @type {(action: string, fields?: object) => Promise<any>} */
export const callHost = (action, fields) => send("host:", { action, ...fields });

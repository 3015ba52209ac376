// State that follows what is on the screen: screenshot protection, keeping the screen on, and the NFC tag's content.

import { callHost, callNode } from "/page/bridge.js";

/** How many mounted components want each. Screenshots need a `shareable` screen and no `secret` on it. */
const holds = { shareable: 0, secret: 0, awake: 0 };
/** @type {string | null} */
let tagText = null;

/**
 * Returns a function that sends a value if it has changed. One call runs at a time, because the bridge may reorder concurrent
 * ones. After a failure, the next call sends again.
 * @template T
 * @param {() => T} read
 * @param {(value: T) => Promise<unknown>} send
 */
function mirror(read, send) {
  /** @type {T | undefined} */
  let sent;
  let queue = Promise.resolve();
  const update = async () => {
    if (read() !== sent) await send((sent = read())).catch(() => { sent = undefined; });
  };
  return () => { queue = queue.then(update); };
}

const mirrors = [
  mirror(() => holds.secret > 0 || holds.shareable === 0, (on) => callHost("secure", { on })),
  mirror(() => holds.awake > 0, (on) => callHost("awake", { on })),
  mirror(() => (document.hidden ? null : tagText), async (text) => {
    await callNode("/app/nfc", { text });
    await callHost("offer", { on: text !== null });
  }),
];
const sync = () => mirrors.forEach((update) => update());

/** @param {keyof typeof holds} name Held until the returned function is called. */
export function hold(name) {
  holds[name] += 1;
  sync();
  return () => {
    holds[name] -= 1;
    sync();
  };
}

/**
 * Protects a secret code from screenshots, and offers a request or voucher by NFC, until the returned function is called.
 * @param {string} text
 * @param {"request" | "voucher" | "invitation"} kind
 */
export function showCode(text, kind) {
  const release = kind === "request" ? sync : hold("secret");
  tagText = kind === "invitation" ? null : text;
  sync();
  return () => {
    if (tagText === text) tagText = null;
    release();
  };
}

document.addEventListener("visibilitychange", sync);
// Resets whatever the previous document has left behind.
sync();

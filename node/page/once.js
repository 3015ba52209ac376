// What moves money is sent once: it is kept before it leaves, and sent again to the letter until the bank has said what became of it.
// Wallet, counter and desk all send so.

/** Answers that say nothing about the same request sent before: log in again, try later. */
const NOT_NOW = [401, 429];

/** A number that nobody else has, 32 hexadecimal digits. Browsers have randomUUID on safe addresses only. */
export const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (it) => it.toString(16).padStart(2, "0")).join("");

/**
 * Has `send` ask for what was `kept` before, or else for what is `fresh`. `keep` stores it first, and is given nothing once it is
 * refused for sure; where that fails, nothing is sent. Returns `{ done }` or `{ refused, isClear }`: unless that is clear, nobody knows
 * what became of it.
 */
export async function sendOnce({ kept, fresh, keep, send }) {
  const request = kept ?? fresh;
  keep(request);
  try {
    return { done: await send(request) };
  } catch (refused) {
    const isClear = refused.status >= 400 && refused.status < 500 && !(kept && NOT_NOW.includes(refused.status));
    if (isClear) keep(undefined);
    return { refused, isClear };
  }
}

// How every page with a login talks to the gateway. The page says where it keeps the login, and in which words it is silent.

import { decimals } from "/page/words.js";

/** Why something was not done; `status` is 0 when no answer came. */
class Refused extends Error {
  constructor({ status, detail, code, params }) {
    super(detail);
    Object.assign(this, { status, code, params });
  }
}

/** What the gateway says, with its sums as the page writes them: 200.00 INR is ₹200 there. */
const withSums = (text, sum) => text.replace(/(?<![\w.,])(\d+(?:\.(\d+))?) ([A-Z]{3})\b/g, (said, major, cents = "", currency) =>
  cents.length === decimals(currency) ? sum(Number(major.replace(".", "")), currency) : said);

/**
 * `storage` has the login's token under the name `token`. After `patience` milliseconds nobody waits for an answer; `silent` has the
 * words for that, for a question or for a deed. `sum` writes minor units of a currency.
 */
export function connect({ storage, token: name, patience, silent, sum }) {
  const silence = (isDeed) => new Refused({ status: 0, detail: silent(isDeed) });

  async function send(path, body, key) {
    const token = storage.getItem(name);
    const isDeed = body !== undefined;
    const request = { headers: {}, cache: "no-store", signal: AbortSignal.timeout(patience) };
    if (token) request.headers.authorization = `Bearer ${token}`;
    if (key) request.headers["idempotency-key"] = key;
    if (isDeed) {
      const isFile = body instanceof Blob;
      request.method = "POST";
      request.body = isFile ? body : JSON.stringify(body);
      request.headers["content-type"] = isFile ? "application/octet-stream" : "application/json";
    }
    const answer = await fetch(path, request).catch(() => { throw silence(isDeed); });
    if (answer.ok) return answer;
    // A proxy that stands in front of a gateway that is away has no words of its own.
    const said = await answer.json().catch(() => null);
    if (typeof said?.detail !== "string") throw silence(isDeed);
    // Somebody has logged in anew meanwhile if the token is another one.
    if (answer.status === 401 && token && token === storage.getItem(name)) {
      storage.removeItem(name);
      dispatchEvent(new Event("loggedout"));
    }
    throw new Refused({ ...said, detail: withSums(said.detail, sum), status: answer.status });
  }

  return {
    /** Asks the gateway; with a body, or a file, it is told to do something, and with a key to do it once. */
    async ask(path, body, key) {
      const answer = await send(path, body, key);
      return answer.json().catch(() => { throw silence(body !== undefined); });
    },
    /** Saves a file that the gateway makes. */
    async save(path, name) {
      const link = document.createElement("a");
      link.href = URL.createObjectURL(await (await send(path)).blob());
      link.download = name;
      link.click();
      // The browser has to have begun with it.
      setTimeout(() => URL.revokeObjectURL(link.href), patience);
    },
    isInside: () => storage.getItem(name) !== null,
  };
}

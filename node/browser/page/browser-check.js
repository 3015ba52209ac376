// The start-up check: whether this browser can run and keep a wallet. Old browsers parse this file, so it uses no syntax after 2019.

/** Messengers and social apps open links in a browser of their own, with separate storage that they may clear. */
const IN_APP = /; wv\)|FB_IAB|FBAN|FBAV|Instagram|Snapchat|\bLine\/|MicroMessenger|musical_ly|LinkedInApp/;

/** @type {[RegExp, string, string][]} How to recognise a browser, what to update, and the oldest version that works. */
const OLDEST = [
  [/iPhone|iPad/, "iOS", "16.4"],
  [/SamsungBrowser/, "Samsung Internet", "21"],
  [/Firefox/, "Firefox", "121"],
  [/Chrome/, "Chrome", "109"],
  [/Safari/, "Safari", "16.4"],
];

export const isInApp = () => IN_APP.test(navigator.userAgent);

export function oldestVersion() {
  const [, browser, version] = OLDEST.find(([pattern]) => pattern.test(navigator.userAgent)) || OLDEST[3];
  return { browser, version };
}

const hasFeatures = () => Boolean(navigator.storage && navigator.locks) && typeof navigator.storage.getDirectory === "function"
  && ["BroadcastChannel", "OffscreenCanvas", "AbortSignal"].every((name) => name in window) && "timeout" in AbortSignal && "findLast" in [];

/** @returns {Promise<"insecure" | "in-app" | "no-wasm" | "old" | "blocked" | "private" | undefined>} Why the wallet cannot start, if so. */
export async function findObstacle() {
  if (!isSecureContext) return "insecure";
  if (!("WebAssembly" in window)) return isInApp() ? "in-app" : "no-wasm";
  if (!hasFeatures()) return isInApp() ? "in-app" : "old";
  try {
    localStorage.getItem("language");
  } catch {
    return "blocked";
  }
  // Firefox and Safari have no files in a private window. Chrome's is recognised later, by the worker.
  return navigator.storage.getDirectory().then(() => undefined, () => (isInApp() ? "in-app" : "private"));
}

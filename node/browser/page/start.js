// Starts the web wallet: checks the browser, switches to a waiting update, and only then loads the wallet. Old browsers parse this
// file, so it uses no syntax after 2019. It never changes the address, which may hold an invitation.

import { findObstacle, oldestVersion } from "/page/browser-check.js";

/** An update that takes longer to begin waits for the next start. */
const SWITCH_TIMEOUT_MS = 3000;
/** The `sessionStorage` key that prevents a reload loop. */
const RETRIED = "start-retried";

/** @type {(tag: string, properties: object, ...children: (Node | string)[]) => HTMLElement} */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** @param {string} obstacle Shows the advice in English and Hindi, because the wallet's own choice of language is out of reach. */
async function advise(obstacle) {
  /** @type {Record<string, string>} */
  const parts = oldestVersion();
  const tags = navigator.language.startsWith("hi") ? ["hi", "en"] : ["en", "hi"];
  const [first, second] = await Promise.all(tags.map(async (tag) => (await fetch(`/page/words/${tag}.json`)).json()));
  /** @type {(words: Record<string, string>, suffix?: string) => string} */
  const say = (words, suffix = "") => words[`browser-${obstacle}${suffix}`].replace(/\{(\w+)\}/g, (_, name) => parts[name]);
  const middle = element("div", { className: "middle", role: "alert" }, element("h1", { className: "name" }, say(first)), element("p", {}, say(first, "-why")),
    element("p", { className: "soft small", lang: tags[1] }, say(second, "-why")));
  if (location.hash.startsWith("#join=")) {
    const link = element("textarea", { readOnly: true, rows: 2, value: location.href, onfocus: (/** @type {any} */ event) => event.target.select() });
    middle.append(element("label", { className: "small" }, first["browser-invitation"], link));
  }
  const dock = element("div", { className: "dock" }, element("button", { className: "do", onclick: () => location.reload() }, first["open-again"]));
  const app = /** @type {HTMLElement} */ (document.getElementById("app"));
  document.documentElement.lang = tags[0];
  app.textContent = "";
  app.append(element("section", { className: "screen" }, middle, dock));
  // The app needs only an older WebView.
  const { android } = /Android/.test(navigator.userAgent) && obstacle === "old" ? await (await fetch("/v1/app")).json() : { android: null };
  if (android) dock.prepend(element("a", { className: "or", href: android.url, download: "hundi.apk" }, first["app-get"]));
}

/**
 * Whether a newer version has taken over. It waits until no request is left with the old service worker: one that is kept busy
 * delays the switch, and Chromium may never finish a page load that begins meanwhile.
 */
async function switchToUpdate() {
  const container = navigator.serviceWorker;
  const registration = container && container.controller && await container.getRegistration();
  const waiting = registration && registration.waiting;
  if (!waiting) return false;
  if (document.readyState !== "complete") await new Promise((resolve) => addEventListener("load", resolve));
  return new Promise((resolve) => {
    waiting.addEventListener("statechange", () => waiting.state === "activated" && resolve(true));
    setTimeout(resolve, SWITCH_TIMEOUT_MS, false);
    waiting.postMessage("begin");
  });
}

async function start() {
  const obstacle = await findObstacle();
  if (obstacle) return advise(obstacle);
  if (await switchToUpdate()) return location.reload();
  const controller = () => navigator.serviceWorker && navigator.serviceWorker.controller;
  const first = controller();
  try {
    await import("/page/app.js");
    // A slow update has taken over meanwhile, so the modules may be of two versions.
    if (first && controller() !== first) return void setTimeout(() => location.reload(), SWITCH_TIMEOUT_MS);
    sessionStorage.removeItem(RETRIED);
  } catch (error) {
    // Another window may have switched versions meanwhile, and browsers never retry a failed import.
    if (sessionStorage.getItem(RETRIED)) return advise(error instanceof SyntaxError ? "old" : "unloaded");
    sessionStorage.setItem(RETRIED, "yes");
    location.reload();
  }
}

// Without its words, the page keeps the advice that it was served with.
start().catch(() => {});

// The service worker. It caches the files of exactly one version of the wallet for offline use. Groups, which are large, come `later`,
// when somebody first opens one.

const { version, files, later } = "THE SET";
const KEPT = `hundi-${version}`;

let coming = null;

/** Caches a file. During a rolling upgrade, another gateway may answer with another version: that fails, and is retried later. */
async function keepFile(file) {
  const kept = await caches.open(KEPT);
  if (await kept.match(file)) return;
  // Revalidation reuses what the page has just downloaded.
  const answer = await fetch(file, { cache: "no-cache" });
  if (answer.headers.get("hundi-page") !== version) {
    await answer.body.cancel();
    throw new Error("the bank has another version of the page");
  }
  await kept.put(file, answer);
}

/** Caches as many of the files as it can, so that a retry has less to fetch. */
async function keepAll(all) {
  const failed = (await Promise.allSettled(all.map(keepFile))).find((it) => it.status === "rejected");
  if (failed) throw failed.reason;
}

const keepLater = () => (coming ??= keepAll(later).finally(() => { coming = null; }));

self.addEventListener("install", (event) => {
  const install = async () => {
    await keepAll(files);
    // Whoever has had groups has them in the next version, also without a network.
    if (await caches.match("/page/groups/app.js")) await keepLater();
  };
  event.waitUntil(install());
});

self.addEventListener("activate", (event) => {
  const forget = async () => {
    // Caches are listed oldest first. A later one may belong to a newer version, which would be left without its files.
    const all = await caches.keys();
    const hasSuccessor = self.registration.installing || self.registration.waiting;
    const names = hasSuccessor ? all.slice(0, all.indexOf(KEPT)) : all.filter((name) => name !== KEPT);
    await Promise.all(names.map((name) => caches.delete(name)));
    await self.clients.claim();
  };
  event.waitUntil(forget());
});

// Said by a page that has loaded groups before anybody kept it; or by one that begins: no payment is open then.
self.addEventListener("message", (event) => (event.data === "groups" ? event.waitUntil(keepLater()) : self.skipWaiting()));

self.addEventListener("fetch", (event) => {
  const { pathname, origin } = new URL(event.request.url);
  if (event.request.method !== "GET" || origin !== self.location.origin || ![...files, ...later].includes(pathname)) return;
  const held = async () => (await caches.open(KEPT)).match(pathname);
  const find = async () => (await held()) ?? (later.includes(pathname) ? keepLater().then(held, () => new Response(null, { status: 503 })) : fetch(event.request));
  event.respondWith(find());
});

/** What the bank tells a closed wallet, in the words that the page has. */
async function show({ note: { what, id, at, name, payee, amount_minor: minor, currency, decimals }, language }) {
  const [tag, words] = await caches.match(`/page/words/${language}.json`).then(async (found) => [found ? language : "en", await (found ?? (await caches.match("/page/words/en.json"))).json()]);
  const digits = minor % 10 ** decimals === 0 ? 0 : decimals;
  const sum = new Intl.NumberFormat(`en-${currency.slice(0, 2)}`, { style: "currency", currency, minimumFractionDigits: digits, maximumFractionDigits: digits }).format(minor / 10 ** decimals);
  const say = (word, who = name) => words[word].replace(/\{(\w+)\}/g, (_, part) => ({ sum, name: who })[part] ?? "");
  const other = (word) => (name ? say(word) : "");
  const [title, body] = {
    came: () => [say("note-came"), other("from")],
    cash: () => [say("note-came"), say("line-counter")],
    asked: () => [say("asks"), say("note-open")],
    "refused-in": () => [say("note-refused"), other("from")],
    "refused-out": () => [say("note-refused"), other("to")],
  }[what]?.() ?? [words[`note-${what}`] ? say(`note-${what}`) : "hundi", payee ? say("to", payee) : say("note-open")];
  await self.registration.showNotification(title, { body, tag: id, renotify: true, timestamp: at * 1000, lang: tag, icon: "/page/icon.svg" });
}

self.addEventListener("push", (event) => {
  const tell = async () => {
    // An open wallet tells it itself. iPhones end a subscription that shows nothing.
    const isSeen = (await self.clients.matchAll()).some((it) => it.visibilityState === "visible" && new URL(it.url).pathname === "/");
    if (!isSeen || !("userAgentData" in navigator)) await show(event.data.json());
  };
  event.waitUntil(tell());
});

self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  const open = async () => (await self.clients.matchAll()).find((it) => new URL(it.url).pathname === "/")?.focus() ?? self.clients.openWindow("/");
  event.waitUntil(open());
});

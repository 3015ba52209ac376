// The playground of `hundi-testnet up`: polls the control API, and owns the controls, the payments and the wallets.

import { drawMap, drawRoute, find, fromTemplate, money, reconcile, residents, setText } from "./network-map.js";

/** @typedef {import("./network-map.js").Status} Status */
/** @typedef {import("./network-map.js").Payment} Payment */
/**
 * An open wallet. `pid` is the process for which the frame was opened; `shows` is the QR code on its screen.
 * @typedef {{ element: HTMLElement, role: string, pid?: number | null, frame?: HTMLIFrameElement | null,
 *   shows?: string | null, looks?: boolean, scanned: Set<string> }} Wallet
 */

const POLL_MS = 1000;
const WALLETS_MAX = 3;
const PAYMENTS_MAX = 200;
/** Wallets let only a page on this host frame them. */
const HAS_WALLETS = location.hostname === "127.0.0.1";
const NO_TOKEN = "Open the link that “hundi-testnet up” printed. It holds this network's token.";
const STOPPED = "The network has stopped, or cannot be reached. Start it with “hundi-testnet up”.";
/** @type {Record<string, string>} */
const MARKS = { signed: "◔", delivered: "◔", received: "●○○", settled: "●●●", contested: "!", refused: "✕", rejected: "✕", lapsed: "✕" };

/** @type {Status} */
let status;
/** @type {Payment[]} */
let payments = [];
/** @type {Map<string, Wallet>} By the phone's name. */
const wallets = new Map();
/** The payment that the user chose. Without one, the map follows the newest. */
let chosenPayment = "";
/** How many refreshes have begun, and the latest that was shown. */
const refreshes = { begun: 0, shown: 0 };

/** @type {(text: string) => void} */
const say = (text) => setText(find("#said"), text);
/** @type {(error: unknown) => string} */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));
/** @type {(count: number, noun: string) => string} */
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
/** @type {(names: string[]) => string} */
const listed = (names) => (names.length > 5 ? `${names.slice(0, 4).join(", ")} and ${names.length - 4} more` : names.join(", "));
/** @type {(seconds: number) => string} */
const dated = (seconds) => new Date(seconds * 1000).toLocaleString("en-GB", { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit" });

/** Moves the token from the address bar to the session's storage. */
function takeToken() {
  if (!location.hash) return;
  sessionStorage.setItem("token", location.hash.slice(1));
  history.replaceState(null, "", location.pathname);
}

/**
 * Calls the control API: POST with a body, otherwise GET.
 * @type {(path: string, body?: object) => Promise<any>}
 */
async function call(path, body) {
  const token = sessionStorage.getItem("token");
  if (!token) throw new Error(NO_TOKEN);
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`/v1/${path}`, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) }).catch(() => null);
  if (!response) throw new Error(STOPPED);
  if (response.status === 401) throw new Error(NO_TOKEN);
  if (response.ok) return body ? response.json().catch(() => ({})) : response.json();
  const problem = await response.json().catch(() => ({}));
  throw new Error(problem.detail ?? `The network answered with status ${response.status}.`);
}

async function refresh() {
  const turn = ++refreshes.begun;
  let problem = "";
  try {
    const answers = await Promise.all([call("status"), call("payments")]);
    if (turn < refreshes.shown) return;
    refreshes.shown = turn;
    [status, { payments }] = answers;
    render();
  } catch (error) {
    problem = messageOf(error);
  }
  setText(find("#problem"), problem);
  find("main").inert = find("#tools").inert = problem === STOPPED || problem === NO_TOKEN;
}

function render() {
  const { banks, phones, villages, partition, snapshots, clock_offset_s } = status;
  find("main").hidden = find("#tools").hidden = false;
  setText(find("#summary"), `${counted(banks.length, "bank")}, ${counted(phones.length, "phone")}, ${counted(villages.length, "village")}, toy money.`);
  const ahead = clock_offset_s >= 86_400 ? counted(Math.floor(clock_offset_s / 86_400), "day") : counted(Math.round(clock_offset_s / 3600), "hour");
  setText(find("#clock"), dated(status.time) + (clock_offset_s >= 3600 ? ` (+${ahead})` : ""));
  find("#partition").hidden = !partition.length;
  setText(find("#groups"), `Partitioned. ${partition.map((names, at) => `Group ${at + 1}: ${listed(names)}.`).join(" ")} Any others form one more group.`);
  find("#revert").hidden = !snapshots.length;
  setOptions("#revert select", snapshots, snapshots.length - 1);
  setOptions("#pay [name=from]", phones.map((phone) => phone.name), 0);
  setOptions("#pay [name=to]", phones.map((phone) => phone.name), Math.min(1, phones.length - 1));
  drawMap(status);
  renderSelection();
  renderPayments();
  renderWallets();
}

/**
 * Keeps the user's choice while it exists, and otherwise selects the option at `initial`.
 * @type {(selector: string, values: string[], initial: number) => void}
 */
function setOptions(selector, values, initial) {
  const select = /** @type {HTMLSelectElement} */ (find(selector));
  const isKept = values.includes(select.value);
  reconcile(select, values, (value) => new Option(value, value));
  if (!isKept) select.selectedIndex = initial;
}

/** What is selected on the map: one node, or a village and its nodes. */
function selection() {
  const [, kind, name = ""] = find("#map :checked")?.getAttribute("value")?.match(/^(\w+):(.*)$/s) ?? [];
  /** @type {<T extends { name: string }>(nodes: T[]) => T | undefined} */
  const among = (nodes) => (kind === "node" ? nodes.find((node) => node.name === name) : undefined);
  const [phone, box, bank] = [among(status.phones), among(status.boxes), among(status.banks)];
  const node = phone ?? box ?? bank;
  const nodes = node ? [node] : kind === "village" ? residents(status, name) : [];
  return { name, node, phone, box, bank, names: nodes.map((it) => it.name), isOnline: nodes.some((it) => it.online), isRunning: nodes.some((it) => it.running) };
}

function renderSelection() {
  const { name, node, phone, box, bank, names, isOnline, isRunning } = selection();
  const peers = status.links.filter((link) => link.includes(name)).flat().filter((peer) => peer !== name);
  const facts = [
    phone?.clone_of && `Clone of ${phone.clone_of}.`,
    phone?.caught && "Caught double-spending.",
    phone && phone.can_pay_minor !== null && `Can pay ${money(status, phone.can_pay_minor)}.`,
    phone && (phone.balance_minor === null ? `${phone.bank} is stopped.` : `Balance at ${phone.bank}: ${money(status, phone.balance_minor)}.`),
    box && `Carries payments to ${box.bank}.`,
    node && (peers.length ? `Linked to ${listed(peers)}.` : "No links."),
    !node && (name ? `${counted(names.length, "node")}. These controls act on all of them.` : "Then take it offline, stop it or partition it. Each phone shows what it can pay."),
  ];
  setText(find("#selected"), name || "Select a phone, box, bank or village.");
  setText(find("#facts"), facts.filter(Boolean).join(" "));
  find("#actions").hidden = !names.length;
  setText(find("#connection"), isOnline ? "Go offline" : "Go online");
  setText(find("#power"), isRunning ? "Stop" : "Start");
  find("#kill").hidden = find("#connection").hidden = !isRunning;
  find("#wallet").hidden = !phone || !HAS_WALLETS;
  find("#clone").hidden = !phone;
  find("#courier").hidden = !phone?.running;
  find("#admin").hidden = !bank?.running || !HAS_WALLETS;
  if (bank) find("#admin").setAttribute("href", bank.url);
  const groups = status.partition.map((_, at) => `Into group ${at + 1}`);
  setOptions("#move select", ["Into a new group", ...groups, "Into no group"], 0);
  find("#move select").hidden = !groups.length;
}

/** @type {(payment: Payment) => string} */
function routeInWords({ route, hops, state }) {
  if (route.length) return route.join(" → ");
  const holders = hops.length ? `Reached ${listed(hops.map((hop) => hop.to))}.` : "";
  return ["signed", "delivered", "received"].includes(state) ? `Not at the bank yet. ${holders}` : holders || "No route is known.";
}

function renderPayments() {
  const shown = payments.slice(0, PAYMENTS_MAX);
  const drawn = shown.find((payment) => payment.id === chosenPayment) ?? shown.at(0);
  reconcile(find("#payments"), shown.map((payment) => payment.id), () => fromTemplate("payment")).forEach((row, at) => {
    const payment = shown[at];
    const isCarried = payment.state === "received" && payment.hops.some((hop) => hop.to !== payment.to);
    Object.assign(row.dataset, { payment: payment.id, state: payment.state });
    Object.assign(find("input", row), { value: payment.id, checked: payment === drawn });
    setText(find(".parties", row), `${payment.from} to ${payment.to}`);
    setText(find(".amount", row), money(status, payment.amount_minor));
    setText(find(".about", row), [dated(payment.time), payment.memo].filter(Boolean).join(" · "));
    setText(find(".state", row), `${isCarried ? "●●○" : MARKS[payment.state] ?? ""} ${payment.state}`);
    setText(find(".route", row), routeInWords(payment));
    setText(find(".reason", row), payment.reason ?? "");
  });
  const omitted = payments.length > shown.length ? ` These are the newest ${shown.length} of ${payments.length}.` : "";
  setText(find("#legend"), drawn ? `Select one to see its route. Dashed arrows are QR codes; solid ones are links.${omitted}` : "None yet. Pay somebody, and the route appears on the map.");
  drawRoute(drawn);
}

/** @param {string} name */
function openWallet(name) {
  let wallet = wallets.get(name);
  if (!wallet) {
    if (wallets.size >= WALLETS_MAX) return say(`${WALLETS_MAX} wallets are open. Close one first.`);
    // A frame's name tells the wallet what its first screen does: a shop types amounts and a customer scans.
    const role = [...wallets.values()].some((other) => other.role === "types") ? "scans" : "types";
    wallet = { element: fromTemplate("wallet"), role, scanned: new Set() };
    setText(find("h2", wallet.element), name);
    find("button", wallet.element).onclick = () => {
      closeWallet(name);
      find("#map :checked")?.focus();
    };
    wallets.set(name, wallet);
    find("#wallets").append(wallet.element);
  }
  if (!wallet.frame) delete wallet.pid;
  renderWallets();
  wallet.element.scrollIntoView({ block: "nearest" });
  find("button", wallet.element).focus();
}

/** @param {string} name */
function closeWallet(name) {
  wallets.get(name)?.element.remove();
  wallets.delete(name);
  offerScans();
}

function renderWallets() {
  for (const [name, wallet] of wallets) {
    const phone = status.phones.find((it) => it.name === name);
    const pid = phone?.running ? phone.pid : null;
    if (!phone) closeWallet(name);
    else if (wallet.pid !== pid) loadWallet(name, wallet, pid);
  }
  offerScans();
}

/**
 * Replaces the frame, as a wallet's link works once and only until its phone restarts.
 * @type {(name: string, wallet: Wallet, pid: number | null) => Promise<void>}
 */
async function loadWallet(name, wallet, pid) {
  const glass = find(".glass", wallet.element);
  const show = (/** @type {string} */ textContent) => glass.replaceChildren(Object.assign(document.createElement("p"), { textContent }));
  Object.assign(wallet, { pid, frame: null, shows: null, looks: false });
  show(pid === null ? "This phone is stopped." : "Opening…");
  if (pid === null) return;
  const { url, error } = await call("wallet", { phone: name }).catch((error) => ({ error }));
  if (wallet.pid !== pid) return;
  if (error) return show(`${messageOf(error)} Press Open wallet to try again.`);
  // The wallet learns this page's origin from the referrer.
  wallet.frame = Object.assign(document.createElement("iframe"), { name: wallet.role, title: `Wallet of ${name}`, allow: "camera; clipboard-write", referrerPolicy: "origin", src: url });
  glass.replaceChildren(wallet.frame);
}

/** Offers each wallet the QR codes that the others show. */
function offerScans() {
  for (const wallet of wallets.values()) {
    const showing = [...wallets].filter(([, { shows }]) => shows && wallet.frame && !wallet.shows && (wallet.looks || !wallet.scanned.has(shows)));
    reconcile(find(".scans", wallet.element), showing.map(([name]) => name), (name) => Object.assign(document.createElement("button"), {
      className: "primary",
      textContent: `Scan ${name}`,
      onclick() {
        const scanned = wallets.get(name)?.shows;
        if (!scanned || !wallet.frame) return;
        wallet.frame.contentWindow?.postMessage({ scanned }, new URL(wallet.frame.src).origin);
        wallet.frame.focus();
        wallet.scanned.add(scanned);
        wallet.looks = false;
        offerScans();
      },
    }));
  }
}

addEventListener("message", ({ source, origin, data }) => {
  const wallet = [...wallets.values()].find(({ frame }) => frame && frame.contentWindow === source && new URL(frame.src).origin === origin);
  if (!wallet) return;
  const { shows = wallet.shows, looks = wallet.looks } = data ?? {};
  Object.assign(wallet, { shows, looks });
  offerScans();
});

/**
 * Runs `command` when a button is pressed or a form is submitted. The button keeps its focus, but ignores presses meanwhile.
 * @type {(selector: string, command: (fields: Record<string, string>) => Promise<unknown>) => void}
 */
function bind(selector, command) {
  const control = find(selector);
  const form = control instanceof HTMLFormElement ? control : undefined;
  const button = form ? find("button", form) : control;
  control.addEventListener(form ? "submit" : "click", async (event) => {
    event.preventDefault();
    if (button.ariaBusy === "true") return;
    button.ariaBusy = "true";
    say("");
    await command(/** @type {Record<string, string>} */ (Object.fromEntries(new FormData(form)))).catch((error) => say(`✕ ${messageOf(error)}`));
    button.ariaBusy = "false";
    await refresh();
  });
}

/** Moves the selected nodes into the chosen group of the partition. */
function move() {
  const { names } = selection();
  const groups = status.partition.map((group) => group.filter((name) => !names.includes(name)));
  // The options are a new group, each present group, and no group.
  const chosen = /** @type {HTMLSelectElement} */ (find("#move select")).selectedIndex;
  if (chosen === 0) groups.push(names);
  else groups[chosen - 1]?.push(...names);
  const remaining = groups.filter((group) => group.length);
  return remaining.length ? call("partition", { groups: remaining }) : call("heal", {});
}

bind("#pay", ({ from, to, amount, memo }) => call("pay", { from, to, amount: amount.trim(), memo: memo || undefined }).then(() => { chosenPayment = ""; }));
bind("#advance", ({ by }) => call("advance", { by }));
bind("#snapshot", ({ name }) => call("snapshot", { name: name.trim() || undefined }).then(() => say("Snapshot saved.")));
bind("#revert", ({ name }) => call("revert", { name }).then(() => say(`Reverted to ${name}.`)));
bind("#heal", () => call("heal", {}));
bind("#move", move);
bind("#connection", () => call(selection().isOnline ? "offline" : "online", { names: selection().names }));
bind("#power", () => call(selection().isRunning ? "stop" : "start", { names: selection().names }));
bind("#kill", () => call("kill", { names: selection().names }));
bind("#clone", () => call("clone", { phone: selection().name }));
bind("#courier", async () => {
  const phone = selection().name;
  say(`${phone} is travelling to the bank…`);
  await call("courier", { phone });
  say(`${phone} is back.`);
});
find("#wallet").onclick = () => openWallet(selection().name);
find("#dismiss").onclick = () => say("");
find("#map").onchange = renderSelection;
find("#payments").onclick = ({ target }) => {
  if (!(target instanceof HTMLInputElement)) return;
  chosenPayment = target.value;
  renderPayments();
  const payer = find('[data-step="1"]');
  if (payer) find("#viewport").scrollBy(0, payer.getBoundingClientRect().bottom + 24 - find("#viewport").getBoundingClientRect().bottom);
};
new ResizeObserver(() => status && renderPayments()).observe(find("#map"));
addEventListener("hashchange", takeToken);

async function poll() {
  if (!document.hidden) await refresh();
  setTimeout(poll, POLL_MS);
}

takeToken();
poll();

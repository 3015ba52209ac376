// Vouchers that this phone has taken, and those that it carries for other shops. Each is kept as a claim, which pays its shop alone, and
// is handed to the bank and to boxes until the bank's signed answer has come.
//
// A box ranks rival claims for one voucher by arrival. Phones submit them in that order, so the first shop is paid whoever syncs first.

import { useEffect, useState } from "/page/vendor/preact.js";
import { ask, phone } from "/page/device.js";
import { bankNow } from "/page/payment.js";
import { openTable } from "/page/records.js";
import { carries, host } from "/page/village.js";

const [BANK, BOX_PORT] = ["bank", 4250];
/** How often it is looked what is due, how often somebody is asked again, and how long a box may take; milliseconds. */
const [LOOK_EVERY, AGAIN, PATIENCE] = [1000, 10_000, 15_000];
/** So seldom the bank is asked whether somebody has come second with a voucher that it has paid, milliseconds. */
const SELDOM = 60_000;
/** The longest wait for the bank or a box while the customer is at the till, milliseconds. */
const TILL_WAIT_MS = 1500;
/** The rank of a claim that no box has ranked. */
const UNRANKED = 100;
/** Codes in one question. */
const AT_ONCE = 40;
/** For so long after a voucher's end news of it may come, and for so long a shop keeps its own; seconds. */
const [NEWS_S, KEPT_S] = [14 * 86_400, 400 * 86_400];

/** Whether a text is meant to be a voucher. */
export const isVoucher = (text) => /VOUCHER:/i.test(text);
/** Whether the bank has paid a claim. */
export const isPaid = ({ outcome }) => outcome === "paid" || outcome === "again";
/** Whether a claim is paid or expected to be. */
export const counts = (claim) => isPaid(claim) || !(claim.outcome || claim.isSecond);

const table = openTable("claims", "vouchers");
/** All records by their `id`, as they are stored. */
let records = new Map();
const watchers = new Set();

/** Another window may have had the wallet meanwhile. */
async function load() {
  const stored = await table.all();
  records = new Map(stored.map((it) => [it.id, it]));
  watchers.forEach((told) => told());
}

/** Durable before anybody reads of it. */
async function write(changed, gone = []) {
  if (changed.length + gone.length === 0) return;
  await table.write(changed, gone.map((it) => it.id));
  changed.forEach((it) => records.set(it.id, it));
  gone.forEach((it) => records.delete(it.id));
  watchers.forEach((told) => told());
}

/** One change at a time. */
const alone = (work) => navigator.locks.request("vouchers", work);
const idOf = ({ number, payee }) => `${number} ${payee}`;
const all = () => [...records.values()];

const rankOf = (claim) => claim.rank ?? UNRANKED;

/** Groups records by voucher number, each group in order of rank. */
function byVoucher(claims) {
  const groups = new Map();
  for (const it of claims.sort((one, other) => rankOf(one) - rankOf(other))) groups.set(it.number, [...(groups.get(it.number) ?? []), it]);
  return groups;
}

/** Whether `rival` shows that the voucher of an unanswered claim was spent before. */
const precedes = (rival, claim) => (rival.outcome ? isPaid(rival) || rival.outcome === "had" : rankOf(rival) < rankOf(claim));

/** All records, newest first. Those that a rival precedes are marked `isSecond`. */
function listed() {
  const mark = (it, _, rivals) => ({ ...it, isSecond: !it.outcome && rivals.some((rival) => precedes(rival, it)) });
  return [...byVoucher(all()).values()].flatMap((group) => group.map(mark)).sort((one, other) => (other.time ?? 0) - (one.time ?? 0));
}

/** When each was last asked, by the page's own clock. */
const asked = new Map();

/** The number of vouchers being checked at the till. Background submission waits, so that it cannot overtake a check. */
let checking = 0;

/** Asks the boxes for an earlier claim or, without a box, asks the bank, which at the till also refuses a cancelled voucher. */
async function checkAtTill(claim, own) {
  const timeout = new Promise((resolve) => setTimeout(resolve, TILL_WAIT_MS));
  if (own.boxes.length > 0) return Promise.race([timeout, Promise.allSettled(own.boxes.map((name) => atBox(name, [claim])))]);
  if (!own.online || own.digits || all().some((it) => it.number === claim.number && it.id !== claim.id)) return;
  // A late response is dropped: the goods may be gone by then, so the claim is resubmitted as one accepted offline.
  const response = await Promise.race([timeout, ask("/v1/account/vouchers", { about: `at-till ${claim.code}` })]);
  if (response) await hear(response.codes);
}

/** Checks a voucher and stores it with `details`. Returns its record's `id`, and whether this phone had taken it before. */
export async function take(text, currency, own, details) {
  const claim = await ask("/v1/vouchers/take", { text, currency });
  const id = idOf(claim);
  checking += 1;
  try {
    const before = await alone(async () => {
      if (!records.has(id)) await load();
      const rivals = all().filter((it) => it.number === claim.number);
      const known = rivals.find((it) => it.is_own);
      if (!known) await write([{ ...claim, ...details, id, rank: rivals.length > 0 ? UNRANKED + 1 : undefined }]);
      return known;
    });
    if (before) return { id: before.id, again: true };
    await checkAtTill(records.get(id), own).catch(() => {});
    return { id };
  } finally {
    checking -= 1;
    asked.clear();
    look();
  }
}

/** Stores a voucher that the bank has paid by its short code. Returns the same as `take`. */
export const keepRedeemed = ({ number, amount_minor }, details) => alone(async () => {
  const before = all().find((it) => it.is_own && it.number === number);
  const record = before ?? { ...details, id: number, number, amount_minor, until: details.time, is_own: true };
  await write([{ ...record, code: undefined, outcome: "paid" }]);
  return { id: record.id, again: Boolean(before) };
});

/** Its owner has read that a claim is in this state. */
export const markRead = (id, state) => alone(() => write([{ ...records.get(id), read: state }])).catch(() => {});

/** Stores new claims, answers and ranks. The bank and older boxes send bare codes. The device checks every signature. */
const hear = (codes) => alone(async () => {
  const [known, changed] = [new Map(all().map((it) => [it.code, it])), new Map()];
  for (const { code: text, rank } of codes.map((it) => (it.code ? it : { code: it }))) {
    const same = known.get(text);
    // A claim that is second at any box stays second.
    if (same && rank > (same.rank ?? -1)) changed.set(same.id, { ...(changed.get(same.id) ?? same), rank });
    if (same) continue;
    const said = await ask("/v1/vouchers/read", { text }).catch(() => null);
    const [id, { code, outcome } = {}] = [said && idOf(said), said ?? {}];
    const before = changed.get(id) ?? records.get(id);
    if (!said?.payee || (said.is_own && !before)) continue;
    if (!before) changed.set(id, { ...said, id, rank });
    else if (outcome && (!before.outcome || outcome === "again")) changed.set(id, { ...before, code, outcome, isLeft: false });
    // The box still lacks the answer.
    else if (!outcome && before.isLeft) changed.set(id, { ...before, isLeft: false });
  }
  await write([...changed.values()], all().filter((it) => bankNow() > it.until + (it.is_own ? KEPT_S : NEWS_S) && (it.outcome || !it.is_own)));
});

/** How often each record was sent: one that gets no answer holds up no other. */
const sent = new Map();

function some(wanted) {
  const part = wanted.sort((one, other) => (sent.get(one.id) ?? 0) - (sent.get(other.id) ?? 0)).slice(0, AT_ONCE);
  part.forEach(({ id }) => sent.set(id, (sent.get(id) ?? 0) + 1));
  return part;
}

async function atBank() {
  const open = all().filter((it) => !it.outcome);
  const rivals = byVoucher(open);
  const claims = [...new Set(some(open).flatMap((it) => rivals.get(it.number)))].slice(0, AT_ONCE);
  await hear((await ask("/v1/account/vouchers", { about: claims.map((it) => it.code).join(" ") })).codes);
  if (all().some((it) => !it.outcome && !sent.has(it.id))) asked.delete(BANK);
}

/** Whether a box needs a record. A shop's own answers warn other shops while the voucher is valid. */
const isForBox = (it) => (it.outcome ? it.code && !it.isLeft && (!it.is_own || bankNow() < it.until) : it.is_own);

async function atBox(name, left = some(all().filter(isForBox))) {
  const payee = all().filter((it) => it.is_own && it.payee).sort((one, other) => other.time - one.time)[0]?.payee;
  // Earlier claims go first, because this box may not know them.
  const earlier = all().filter((it) => !it.outcome && left.some((own) => own.number === it.number && precedes(it, own)));
  const codes = [...earlier, ...left].sort((one, other) => rankOf(one) - rankOf(other)).map((it) => it.code);
  const question = { codes, payee, carries: carries(), ranked: true };
  const socket = Object.assign(new WebSocket(`ws://${host(name)}:${BOX_PORT}/v1/vouchers`), { binaryType: "arraybuffer" });
  const { data } = await new Promise((done, failed) => {
    Object.assign(socket, { onopen: () => socket.send(new TextEncoder().encode(JSON.stringify(question))), onmessage: done, onclose: failed });
    setTimeout(failed, PATIENCE);
  }).finally(() => socket.close());
  await alone(() => write(left.filter((it) => it.outcome && records.get(it.id) === it).map((it) => ({ ...it, isLeft: true }))));
  await hear(JSON.parse(new TextDecoder().decode(data)));
}

const busy = new Set();

async function look() {
  const isOpen = all().some((it) => !it.outcome);
  const listens = all().some((it) => it.is_own && it.code && it.outcome === "paid" && bankNow() < it.until + NEWS_S);
  const isWanted = isOpen || listens || carries();
  const own = isWanted && !document.hidden && (await phone().catch(() => null));
  if (!own || checking > 0) return;
  const here = [...(own.online && !own.digits && (isOpen || listens) ? [BANK] : []), ...own.boxes];
  // Whoever comes back asks at once.
  for (const name of asked.keys()) here.includes(name) || asked.delete(name);
  const isDue = (name) => !asked.has(name) || performance.now() > asked.get(name) + (name === BANK && !isOpen ? SELDOM : AGAIN);
  for (const name of here.filter((it) => !busy.has(it) && isDue(it))) {
    busy.add(name);
    asked.set(name, performance.now());
    // What fails is done the next time.
    (name === BANK ? atBank() : atBox(name)).catch(() => {}).finally(() => busy.delete(name));
  }
}

/** Hands in from now on, if this is a phone's wallet that `isOpen`. Returns all `claims`, the newest first. */
export function useClaims(isOpen) {
  const [claims, setClaims] = useState([]);
  useEffect(() => {
    if (!isOpen) return;
    const told = () => setClaims(listed());
    watchers.add(told);
    alone(load).then(look, () => {});
    const timer = setInterval(look, LOOK_EVERY);
    return () => {
      watchers.delete(told);
      clearInterval(timer);
    };
  }, [isOpen]);
  return claims;
}

// What only the bank knows: the account, and its payments that this phone has not made or taken itself. They stay here for times
// without a network.

import { useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { billOf } from "/page/groups.js";
import { answer } from "/page/online.js";
import { bankNow, isCleared } from "/page/payment.js";
import { returnRecalled } from "/page/purse.js";
import { isForOneSale } from "/page/sale.js";
import { language, say } from "/page/words.js";

/** Where the list is kept, and from when on the bank is asked for it the next time. */
const [LISTED, SINCE] = ["listed", "listed-since"];
/** Where the number of this phone's bank is stored. */
const OWN_BANK = "own-bank";
/** How often the bank is asked for new payments, while somebody waits for one and else; and for all the rest. Milliseconds. */
const [ASK_OFTEN, ASK_EVERY, ASK_SELDOM] = [2000, 4000, 30_000];
/** How often it is asked who wants money, milliseconds. */
const ASK_REQUESTS = 8000;
/** Payments in one answer. */
const AT_ONCE = 200;
/** So far back the list is read again when the page is opened, seconds: a payee may have refused what the bank had paid. */
const AGAIN_S = 7 * 86_400;

/** The longest list that is stored, about 5,000 payments. The rest of `localStorage` is for sales and unanswered payments. */
const LISTED_CHARS_MAX = 2_000_000;

/** Where payments from scanned receipts are stored. Other windows add to them, so they are never cached. */
const SCANNED = "scanned-receipts";
const scanned = () => JSON.parse(localStorage.getItem(SCANNED) ?? "[]");

let rows = JSON.parse(localStorage.getItem(LISTED) ?? "[]");
let since = Number(localStorage.getItem(SINCE));

export const forgetListed = () => [LISTED, SINCE, SCANNED, OWN_BANK].forEach((name) => localStorage.removeItem(name));

function keep(all) {
  const text = JSON.stringify(all);
  const isNew = text !== JSON.stringify(rows);
  if (isNew) rows = all;
  try {
    if (isNew || since !== Number(localStorage.getItem(SINCE))) {
      const fitting = Math.floor((all.length * LISTED_CHARS_MAX) / text.length);
      localStorage.setItem(LISTED, fitting >= all.length ? text : JSON.stringify([...all].sort((one, other) => other.time - one.time).slice(0, fitting)));
      localStorage.setItem(SINCE, since);
    }
  } catch {
    // A full memory keeps the list of before: the bank has all of it.
  }
  return rows;
}

/** The scanned payments that are not in the bank's list. Both use the same ID, so each counts once. */
function unreported(all) {
  const reported = new Set(all.map((it) => it.ref));
  return scanned().filter((it) => !reported.has(it.ref));
}

/** Stores a scanned payment and returns whether it is new. Throws if storage is full, because a replay would then go unnoticed. */
function storeScanned(payment) {
  const listed = JSON.parse(localStorage.getItem(LISTED) ?? "[]");
  if ([...rows, ...listed, ...scanned()].some((it) => it.ref === payment.ref)) return false;
  try {
    localStorage.setItem(SCANNED, JSON.stringify([payment, ...unreported(listed)]));
  } catch {
    throw new Error(say("device-full"));
  }
  return true;
}

/** How far a payment is, in the words of a device. What came to nothing has none. */
const STATES = { settled: "settled", contested: "contested", submitted: "delivered", provisional: "delivered", header_only: "delivered" };

/** A payment of the bank's list as a device has them. It has an `id` only there. */
const asPayment = (currency, elsewhere) => ({ id, at, direction, kind, standing, amount_minor, other, other_name, memo, request, refund_of, hold, held_until, capture_before, review, voucher, via, step }) =>
  ({ ref: id, elsewhere: elsewhere?.[id], direction, kind, state: held_until ? "held" : STATES[standing], hold, held_until, review: capture_before ? undefined : review, voucher, via, amount_minor, currency, time: at, counterparty: other ?? undefined, name: other_name ?? undefined, memo: memo ?? billOf(hold)?.title ?? "", request, refund_of, step });

/** What the bank tells, in place of what was known since `from`. This phone knows more of what it has ordered itself. */
function merge(before, told, from) {
  // Earlier releases kept no reference.
  const isSame = (own, line) => (own.ref ? own.ref === line.ref : line.direction === "out" && own.time === line.time && own.amount_minor === line.amount_minor);
  const ordered = before.filter((it) => it.key);
  const withOrder = (line) => {
    const own = ordered.find((it) => isSame(it, line));
    return own ? { ...line, key: own.key, request: own.request, counterparty: own.counterparty, to: own.to, isOlder: own.isOlder } : line;
  };
  const stays = (it) => (it.key ? !told.some((line) => isSame(it, line)) : it.ref && it.time < from);
  return [...told.filter((it) => it.state).map(withOrder), ...before.filter(stays)];
}

/** When the bank was last asked for what is older, too; 0 as long as it has not answered since the page was opened. */
let readAt = 0;

/** Asks for all that is new, however much that is. `here` are the ids of what the device has. */
async function hear(here) {
  // What is not decided is asked for until it is, but not every moment.
  const isDue = Math.abs(Date.now() - readAt) >= ASK_SELDOM;
  const open = rows.filter((it) => isDue && it.state !== "settled").map((it) => it.time);
  const from = Math.max(0, Math.min(since - (readAt ? 0 : AGAIN_S), ...open));
  const told = [];
  for (let before; before !== null; ) {
    const about = `from=${from}&limit=${AT_ONCE}${before ? `&before=${before}` : ""}`;
    const { payments, currency, next, elsewhere } = await ask("/v1/account/payments", { about });
    told.push(...payments.map(asPayment(currency, elsewhere)));
    before = next;
  }
  [since, readAt] = [Math.max(since, told[0]?.time ?? 0), isDue ? Date.now() : readAt];
  answer(told);
  return keep(merge(rows, told.filter((it) => isCleared(it) || !here.has(it.ref)), from));
}

/** The length of the ID of a clearing, with which another bank covers its customers' offline payments. */
const CLEARING_ID_LENGTH = 12;

/** Only an older gateway or journal lists a clearing as one line. */
const isClearing = (row) => row.ref?.length === CLEARING_ID_LENGTH && !row.voucher;

const bankOf = (author) => author?.split("-")[0];

/** Marks the device's settled payments from other banks that the account lacks. The list is surely complete only for `AGAIN_S`. */
export function markUncredited(payments) {
  const own = storage.getItem(OWN_BANK);
  const credited = new Set(rows.filter(isCleared).map((it) => it.ref));
  const from = Math.max(bankNow() - AGAIN_S, ...rows.filter(isClearing).map((it) => it.time));
  const isUncredited = ({ id, parts = [], direction, state, time, slot, counterparty }) =>
    own && direction === "in" && state === "settled" && time > from && !slot && bankOf(counterparty) !== own && ![id, ...parts].every((it) => credited.has(it));
  return payments.map((it) => (isUncredited(it) ? { ...it, isUncredited: true } : it));
}

/** A clearing is no new sale: its payments were announced and counted when a phone took them. */
const markClearing = (row) => (isClearing(row) ? { ...row, kind: "clearing", memo: say("clearing") } : row);

/** Without what the device has, and each with what was given back of it. The parts of another phone's payment are one. */
function shown(all, here) {
  const returned = new Map();
  for (const { refund_of: of, amount_minor: minor, state } of all) {
    if (of && state === "settled") returned.set(of, (returned.get(of) ?? 0) + minor);
  }
  const whole = new Map();
  for (const it of all.filter(({ ref }) => !here.has(ref))) {
    const name = it.counterparty && !it.key && isForOneSale(it) ? `${it.counterparty} ${it.request} ${it.state}` : it;
    const before = whole.get(name) ?? { ...it, amount_minor: 0, returned_minor: 0 };
    whole.set(name, { ...before, amount_minor: before.amount_minor + it.amount_minor, returned_minor: before.returned_minor + (returned.get(it.ref) ?? 0) });
  }
  return [...whole.values()].map(markClearing);
}

/** The stored payments of the bank, without those whose IDs are `here`. */
export const bankPayments = (here) => shown(rows, here);

/** How many times longer the bank wants this page to wait, because many are open. Who waits for a payment does not. */
let pace = 1;

/** Asks now, and again a while after each answer, as long as the page is seen. Without a network it is asked the next time. */
function again(pause, question, heard, failed = () => {}) {
  let [timer, isWanted] = [0, true];
  const look = async () => {
    if (!document.hidden) await question().then((said) => isWanted && heard(said), () => isWanted && failed());
    if (isWanted) timer = setTimeout(look, pause === ASK_OFTEN ? pause : pause * pace);
  };
  look();
  return () => {
    isWanted = false;
    clearTimeout(timer);
  };
}

/**
 * `credits` are those payments, and `isHeard` says that the bank has told them since the page was opened. `account` is there while the
 * bank answers. `settle` adds what this phone has just had paid. `requests` are those of others for money, until they are
 * `answered`.
 */
export function useBank({ own, balance, payments = [] }, isWaiting) {
  const [list, setList] = useState({ all: rows });
  const [account, setAccount] = useState(null);
  const here = useMemo(() => new Set(payments.flatMap((it) => it.parts ?? it.id)), [payments]);
  // Before the digits were compared, the bank says nothing of the account.
  const isThere = Boolean(own?.online && !own.digits);
  // A line that has died is noticed here first.
  const [isSilent, setSilent] = useState(false);
  useEffect(() => {
    const heard = (all) => {
      setList({ all, isHeard: true });
      setSilent(false);
    };
    if (isThere) return again(isWaiting ? ASK_OFTEN : ASK_EVERY, () => hear(here), heard, () => setSilent(true));
  }, [isThere, isWaiting, here.size]);
  useEffect(() => {
    const heard = (said) => {
      pace = said.pace || 1;
      setAccount(said);
      storage.setItem(OWN_BANK, bankOf(said.devices.find((it) => it.is_this)?.author) ?? "");
    };
    if (isThere && !isSilent) return again(ASK_SELDOM, () => ask("/v1/account", {}), heard);
    setAccount(null);
  }, [isThere, isSilent, list.all, balance?.left_minor, balance?.returning_minor, balance?.promised_unsettled_minor, balance?.received_settled_minor]);
  const [requests, setRequests] = useState([]);
  useEffect(() => {
    const heard = (said) => {
      setRequests(said.requests);
      if (said.recall_grants) returnRecalled(said.recall_grants).catch(() => {});
    };
    if (isThere && !isSilent) return again(ASK_REQUESTS, () => ask("/v1/account/requests", {}), heard);
    setRequests([]);
  }, [isThere, isSilent]);
  const answered = ({ id }) => setRequests((all) => all.filter((it) => it.id !== id));
  const credits = useMemo(() => shown([...unreported(list.all), ...list.all], here), [list.all, here, language]);
  const addScanned = (payment) => {
    const isNew = storeScanned(payment);
    setList((before) => ({ ...before, all: [...before.all] }));
    return isNew;
  };
  const settle = (paid) => setList((before) => ({ ...before, all: keep([paid, ...rows.filter((it) => it.ref !== paid.ref)]) }));
  return { credits, isHeard: list.isHeard, isSilent, account, requests, answered, settle, addScanned };
}

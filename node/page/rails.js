// Keeps a copy of the bank's payment rails. External payments are in features/external, which only banks with such rails need.

import { useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { loadFeature } from "/page/lazy.js";
import { atCounter } from "/page/online.js";
import { language } from "/page/words.js";

const STORED = "rails";

/** @type {{ currency: string, rails: import("./features/external/api.js").Rail[] } | null} Null until the bank has had an external rail. */
export let offer = JSON.parse(localStorage.getItem(STORED) ?? "null");
/** @type {any} The feature's module, once loaded. */
export let externalFeature;
export let redraw = () => {};

const ONE_LINE_CODE = /^\s*(00020[12]\d{4}.{16}|upi:(\/\/.|pay\?)|(bhim|credpay|gpay|intent|paytm|paytmmp|phonepe|tez):\S*[?&]pa=)/i;
const THAI_BILL = /^\s*\|\d{12}/;

/** @param {string} text Returns its merchant code of another system, or the UPI link in a message, if any. */
export const foreignCodeIn = (text) =>
  (THAI_BILL.test(text) || (ONE_LINE_CODE.test(text) && !text.trim().includes("\n")) ? text.trim() : text.match(/upi:\/\/[^\s<>"]*[^\s<>".,;:!?)।]/i)?.[0]);

/** @param {string} text Unlike an e-mail address, a UPI ID has no dot after its `@`. */
export const isUpiId = (text) => /^\s*[\w.-]{2,}@[a-z][a-z\d]+\s*$/i.test(text);

/** @param {...string} providers Returns the rails to the `member` banks or `shard`s that take the wallet's currency. */
export const memberRails = (...providers) =>
  (offer?.rails ?? []).filter((it) => providers.includes(it.provider) && it.tariffs.some(({ currency }) => currency === offer?.currency));

/** @param {string} name Returns that rail, if it leads to a member bank or a shard. */
export const memberRail = (name) => memberRails("member", "shard").find((it) => it.name === name);

export async function loadExternal() {
  if (offer) externalFeature = await loadFeature("external");
}

/** @param {string} currency The wallet's currency. */
export async function refreshRails(currency) {
  /** @type {NonNullable<typeof offer>} */
  const { rails } = await atCounter("/v1/rails").catch((error) => (error.status === 404 ? { rails: [] } : Promise.reject(error)));
  if (!offer && rails.every((it) => ["books", "clearing"].includes(it.provider))) return;
  offer = { currency, rails };
  await loadExternal();
  redraw();
  localStorage.setItem(STORED, JSON.stringify(offer));
}

/** @param {any} bank The result of `useBank`, which is returned with external payments merged into its `credits`. */
export function useExternal(bank) {
  const { account, credits } = bank;
  const [version, setVersion] = useState({});
  redraw = () => setVersion({});
  useEffect(() => { if (account) refreshRails(account.currency).catch(() => {}); }, [Boolean(account)]);
  useEffect(() => account && externalFeature?.follow(account, credits), [Boolean(account), externalFeature, credits, JSON.stringify(account?.debts)]);
  useEffect(() => account && externalFeature?.followSavings(account.account), [Boolean(account), externalFeature, offer]);
  return { ...bank, credits: useMemo(() => externalFeature?.merge(credits) ?? credits, [credits, externalFeature, version, language]) };
}

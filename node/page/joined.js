// The wallet of a phone that has keys: its money, its news, and the screen that its owner is at.

import { html, useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { useFreshness } from "/page/alerts.js";
import { Toast, useArrived } from "/page/arrived.js";
import { Ask, Poster } from "/page/ask.js";
import { useClaims } from "/page/claims.js";
import { useBank } from "/page/credited.js";
import { Detail, Refund } from "/page/detail.js";
import { ask, table } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { familyFeature, offlineFeature, useFamily } from "/page/family.js";
import { tendGroups } from "/page/groups.js";
import { Home } from "/page/home.js";
import { Digits, HAD_WALLET } from "/page/join.js";
import { Lock } from "/page/lock.js";
import { go } from "/page/navigation.js";
import { Online } from "/page/online.js";
import { Asked, Confirm } from "/page/pay.js";
import { isPayment, tellApart } from "/page/payment.js";
import { tellBank } from "/page/people.js";
import { platform } from "/page/platform.js";
import { useExternal } from "/page/rails.js";
import { ShowReceipt } from "/page/receipts.js";
import { inferRole } from "/page/role.js";
import { CheckPayment } from "/page/sale-check.js";
import { interrupted, saleTimes, tellWithdrawn } from "/page/sale.js";
import { Scan } from "/page/scan-screen.js";
import { LAZY_SCREENS, loadEssentials } from "/page/screens.js";
import { ShortCode, Taken } from "/page/taken.js";
import { Village, callBoxes, learn } from "/page/village.js";
import { withVouchers } from "/page/voucher-sale.js";
import { Waiting } from "/page/waiting.js";
import { onChange, readWallet, restoreUnanswered, wallet } from "/page/wallet.js";
import { language, setHomeCurrency } from "/page/words.js";

/** So long a line may take to come, or to come back, before anybody reads that there is none; milliseconds. */
const AWAY_AFTER = 3000;
/** The same for a link that has rested to save mobile data, and is reopening. */
const REOPEN_TIMEOUT_MS = 15_000;

/** @type {Record<string, unknown>} */
const SCREENS = { Ask, Asked, CheckPayment, Confirm, Detail, Digits, Home, Lock, Online, Poster, Refund, Scan, ShortCode, ShowReceipt, Taken, Village, Waiting, ...LAZY_SCREENS, ...platform.screens };

/** Screens at which somebody waits for a payment. */
const AWAITING = ["Ask", "Poster", "Online"];

/** @param {any} own The phone's status. Reads its balance, payments, alerts and cover. */
export async function readState(own) {
  if (own?.joined && !own.frozen) await restoreUnanswered();
  const optional = (/** @type {string} */ path) => ask(path).catch(() => {});
  const [alerts, cover] = await Promise.all([optional("/v1/alerts"), optional("/v1/cover"), readWallet(), loadEssentials()]);
  const ofKeys = (await offlineFeature?.refreshKeys(own)) ?? [];
  const { balance, fromAccount, cursor } = wallet;
  const times = new Map(saleTimes.all());
  const payments = [...wallet.payments.map((it) => (times.has(it.id) ? { ...it, signed_at: times.get(it.id) } : it)), ...ofKeys];
  tellApart(payments);
  setHomeCurrency(balance.currency);
  return { balance, fromAccount, cursor, alerts, cover, payments };
}

/** @type {(isSilent: boolean, isReopening: boolean) => boolean} Whether the bank has not been reached for a while. */
function useAway(isSilent, isReopening) {
  const [isAway, setAway] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setAway(isSilent), !isSilent ? 0 : isReopening ? REOPEN_TIMEOUT_MS : AWAY_AFTER);
    return () => clearTimeout(timer);
  }, [isSilent, isReopening]);
  return isAway;
}

/** @param {{ known: any, device: { state: string }, at: import("./navigation.js").Route, look: () => Promise<void>, isShown: boolean }} props */
export function Joined({ known, device, at, look, isShown }) {
  const [putOff, setPutOff] = useState(false);
  const bank = useExternal(useBank(known ?? {}, AWAITING.includes(at.screen) || Boolean(at.collects)));
  const family = useFamily(bank.account);
  const news = useArrived({ ...bank, payments: known?.payments }, at, go);
  const claims = useClaims(device.state === "open" && Boolean(known?.own?.joined));
  const isAway = useAway(Boolean(known?.own) && !known.own.frozen && (!known.own.online || bank.isSilent), known?.own?.reopening);
  const freshness = useFreshness(known?.alerts, Boolean(known?.own) && !isAway);
  const credits = useMemo(() => withVouchers(bank.credits, claims, known?.balance?.currency), [bank.credits, claims, known?.balance?.currency]);
  /** All payments, whichever way they went, the newest first. */
  const list = useMemo(() => [...(known?.payments ?? []).filter(isPayment), ...credits, ...(familyFeature?.approvedPayments(credits) ?? [])]
    .sort((one, other) => other.time - one.time), [known?.payments, credits, Boolean(bank.account), familyFeature && family]);
  onChange(look);
  useEffect(() => {
    // Whoever closed the page in the middle of paying goes on there.
    const last = interrupted(known?.payments ?? []);
    if (last && at.screen === "Home") go("Detail", { payment: last, isFresh: true });
  }, [Boolean(known?.payments)]);
  useEffect(() => {
    // Before the digits were compared, the bank says nothing of the account.
    if (!known?.own?.online || known.own.digits) return;
    tellBank();
    tellWithdrawn();
  }, [known?.own?.online, known?.own?.digits]);
  useEffect(() => { if (known?.own?.online && !known.own.digits) import("/page/notify.js").then(async (it) => it.keepNotified(), () => {}); }, [known?.own?.online, language]);
  useEffect(() => { if (device.state === "open" && known?.own?.joined) callBoxes(); }, [device, known?.own?.joined]);
  useEffect(() => { if (known?.own?.joined) tendGroups(); }, [known?.own?.joined]);
  useEffect(() => { if (known?.own?.joined) storage.setItem(HAD_WALLET, "yes"); }, [known?.own?.joined]);
  useEffect(() => learn(bank.account?.box), [bank.account?.box]);
  useEffect(() => {
    // On a table another phone's code is held to this one's camera.
    const hear = (/** @type {MessageEvent} */ { origin, data }) => origin === table && data.scanned && go("Scan", { scanned: data.scanned });
    addEventListener("message", hear);
    return () => removeEventListener("message", hear);
  }, []);
  if (!isShown) return null;
  inferRole(list);
  const reads = known.own?.digits && !putOff && at.screen === "Home";
  const Screen = SCREENS[reads ? "Digits" : at.screen];
  const later = () => { setPutOff(true); go("Home"); };
  // The first screen keeps what is typed; all others begin anew with each visit.
  const key = at.screen === "Home" ? language : `${language} ${at.visit}`;
  const all = { ...bank, ...known, ...news, ...at, route: at, list, family, claims, freshness, isAway, isNear: known.own?.boxes.length > 0, go, look, later };
  return html`<${Toast} arrived=${Screen !== Home && !news.arrived?.stays && news.arrived} list=${list} /><${Screen} key=${key} ...${all} />
    ${platform.Overlay && html`<${platform.Overlay} key="overlay" ...${all} />`}`;
}

// One's own vouchers: making one, showing it, taking it back, and how it ended. They stay here for times without a network.

import { html, useEffect, useMemo, useState } from "/page/vendor/preact.js";
import { Copy, Problem, Scanner } from "/page/codes.js";
import { ask } from "/page/device.js";
import { family } from "/page/family.js";
import { unlock } from "/page/lock.js";
import { newKey } from "/page/once.js";
import { atCounter } from "/page/online.js";
import { Back, Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { bankNow, called } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { spend, spendable } from "/page/purse.js";
import { Code } from "/page/qr-code.js";
import { Slip } from "/page/slip.js";
import { ClaimRow, lastMoment, refusal } from "/page/taken.js";
import { OWN, SIGNED, stored } from "/page/voucher-store.js";
import { date, money, readSum, say, sign, span } from "/page/words.js";

/** Days for which one can be made. */
const DAYS = [1, 7, 30];
/** The time after expiry in which shops can still submit a voucher, seconds. */
const GRACE_S = 7 * 86_400;
/** So many of those that were taken are listed: the bank has all. */
const LISTED = 200;
/** The bank's limit on open vouchers. */
const OPEN_MAX = 5;
/** How often a screen asks the bank what became of them, milliseconds. */
const ASK_EVERY = 4000;
/** So many signatures are remembered. */
const SIGNED_MAX = 200;

/** The lists as they were last read or written. */
const lists = { [OWN]: [], [SIGNED]: [] };
const update = async (name, change) => { lists[name] = await stored(name, change); };

/** Also moves the vouchers of earlier releases out of `localStorage`. */
export const ready = () => Promise.all([update(OWN), update(SIGNED)]).catch(() => {});

const returnsOn = ({ until }) => ({ day: date(until + GRACE_S) });

/** How a voucher ended, if it has. Its money is kept for a while, for a shop that may have accepted it offline. */
function endingOf(sheet) {
  if (sheet.redeemed > 0) return { label: say("voucher-used"), why: say("voucher-used-why") };
  if (sheet.state === "open" && sheet.until > bankNow()) return null;
  const why = sheet.returned_minor > 0 ? say("voucher-back") : say("voucher-returns-on", returnsOn(sheet));
  return { label: say(sheet.state === "stopped" ? "voucher-cancelled" : "voucher-expired"), why };
}

/** The vouchers as the bank has last told them. Ended ones have no codes. */
const kept = () => lists[OWN];
const isKept = (it) => (it.state === "open" ? it.vouchers : it.by === null);
const keep = (sheet) => update(OWN, (all) => [sheet, ...all.filter((it) => it.sheet !== sheet.sheet)].filter(isKept));
const latest = (sheet) => kept().find((it) => it.sheet === sheet.sheet) ?? sheet;

/** Reused, so that polling does not open a session per request. */
let token;

async function download() {
  token ??= (await ask("/v1/logins/device", {})).token;
  return ask("/v1/counter", { path: "/v1/vouchers", token }).catch((refused) => {
    if (refused.status === 401) token = undefined;
    throw refused;
  });
}

/** Reads the vouchers from storage, which other windows share, and from the bank. Returns whether the bank answered. */
async function refresh(isOnline) {
  await ready();
  const before = JSON.stringify(kept());
  const sheets = isOnline && await download().then((said) => said.sheets.filter(isKept), () => null);
  // A voucher that was made or cancelled meanwhile is newer than this answer.
  if (sheets && JSON.stringify(sheets) !== before) await update(OWN, (all) => (JSON.stringify(all) === before ? sheets : all)).catch(() => {});
  return Boolean(sheets);
}

/** Keeps the vouchers, and the screen, up to date. Returns whether the bank has answered the last request. */
function useFollowing({ own, account }) {
  const [{ isCurrent }, setState] = useState({});
  useEffect(() => {
    let [timer, isShown] = [0, true];
    const look = async () => {
      if (!document.hidden) setState({ isCurrent: await refresh(own.online) });
      if (isShown) timer = setTimeout(look, ASK_EVERY * (account?.pace || 1));
    };
    look();
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, [own.online]);
  return isCurrent;
}

/** The `code` that this phone has signed of one, and the `name` of its shop. No list makes it forget: a second signature is fraud. */
export const signedOf = ({ sheet }, all = lists[SIGNED]) => all.find((it) => it.sheet === sheet);

/** Signs a voucher over to a shop, once. */
export async function signOver(sheet, payee, name) {
  const ending = endingOf(latest(sheet));
  if (ending) throw new Error(`${ending.label}: ${ending.why}`);
  const { code } = await ask("/v1/vouchers/sign", { text: sheet.vouchers[0].code, payee });
  // Another window may have signed it meanwhile.
  await update(SIGNED, (all) => (signedOf(sheet, all) ? all : [{ sheet: sheet.sheet, code, name }, ...all].slice(0, SIGNED_MAX)));
}

const BySound = ({ sheet, go }) => html`<button class="text" onClick=${() => go("PlayVoucher", { sheet })}>${say("by-sound")}</button>`;

export const forgetVouchers = () => update(OWN, () => []);

export function Vouchers({ own, account, balance, claims, go }) {
  const [problem, setProblem] = useState("");
  useFollowing({ own, account });
  const show = (sheet) => unlock(sheet.each_minor).then(() => go("Voucher", { sheet }), ({ message }) => setProblem(message));
  const row = (it) => html`<button class="leads" onClick=${() => show(it)}><b>${money(it.each_minor, it.currency)}</b>
    <span class="soft small">${signedOf(it) ? say("to", signedOf(it)) : say("voucher-until", { time: lastMoment(it.until) })}</span><${Icon} name="next" /></button>`;
  const [open, taken] = [kept().filter((it) => !endingOf(it)), claims.filter((it) => it.is_own)];
  const ended = kept().filter(endingOf).map((it) => html`<button class="leads" onClick=${() => go("Voucher", { sheet: it })}><b>${money(it.each_minor, it.currency)}</b>
    <span class="soft small">${date(it.at)} · ${endingOf(it).label}</span><${Icon} name="next" /></button>`);
  return html`<section class="screen vouchers"><${Bar} title=${say("vouchers")} />
    <div class="body grows"><${Problem} text=${problem} /><p>${say("vouchers-why")}</p>
      ${open.length > 0 && html`<div><h2>${say("vouchers-own")}</h2>${open.map(row)}</div>`}
      <div class="links"><button class="text" onClick=${() => go("Scan", { collects: true })}>${say("voucher-scan")}</button><button class="text" onClick=${() => go("ShortCode")}>${say("short-type")}</button></div>
      ${ended.length > 0 && html`<div><h2>${say("vouchers-ended")}</h2>${ended}</div>`}
      ${taken.length > 0 && html`<div><h2>${say("vouchers-taken")}</h2>${taken.slice(0, LISTED).map((it) => html`<${ClaimRow} claim=${it} currency=${balance.currency} go=${go} />`)}</div>`}</div>
    <${Dock}><${Back} go=${go} /><button class="do" onClick=${() => go("NewVoucher")}>${say("voucher-make")}</button></${Dock}></section>`;
}

export function NewVoucher({ own, balance, balance: { currency }, account, go }) {
  const [{ sum, days, isBound }, setForm] = useState({ sum: "", days: DAYS[0], isBound: false });
  const [{ isBusy, problem }, setState] = useState({});
  const change = (part) => setForm({ sum, days, isBound, ...part });
  // Whoever presses again after no answer gets the same voucher.
  const key = useMemo(newKey, [sum, days, isBound]);
  const [sentKey, setSentKey] = useState("");
  const isFull = useFollowing({ own, account }) && kept().filter((it) => !endingOf(it)).length >= OPEN_MAX;
  // An unanswered attempt may have made the voucher and taken the money, so its retry goes to the bank.
  const isRetry = sentKey === key;
  const obstacle = family().lock_required ? say("voucher-minor") : !account ? say("voucher-away") : isFull && !isRetry && say("refused-many-vouchers");
  const make = async () => {
    setState({ isBusy: true });
    try {
      const [minor, { author }] = [readSum(sum, currency), account.devices.find((it) => it.is_this)];
      if (minor > spendable(balance) && !isRetry) return setState({ problem: say("above-account", { sum: money(spendable(balance), currency) }) });
      await unlock(minor);
      setSentKey(key);
      const order = { from: account.account, amount_minor: minor, expires_s: days * 86_400, bound_to: isBound ? author : undefined };
      const sheet = await spend("/v1/vouchers", order, key);
      await keep(sheet);
      sheet.vouchers ? go("Voucher", { sheet }) : go("Vouchers");
    } catch (refused) {
      if (refused.status >= 400 && refused.status < 500 && !isRetry) setSentKey("");
      const range = refused.code === "voucher-sum" && refused.params;
      const problem = range ? say("voucher-range", { min: money(range.min_minor, range.currency), max: money(range.max_minor, range.currency) }) : refusal(refused);
      setState({ problem: refused.status === 0 ? say("voucher-silent") : problem });
    }
  };
  const choice = (it) => html`<label class="tick"><input type="radio" name="days" checked=${days === it} onChange=${() => change({ days: it })} />${it === 1 ? say("voucher-day") : span(it)}</label>`;
  return html`<section class="screen"><${Bar} title=${say("voucher-make")} />
    <div class="body grows"><label>${say("how-much", { currency: sign(currency) })}<input class="large" inputmode="decimal" value=${sum} onInput=${(it) => change({ sum: it.target.value })} /></label>
      <${Problem} text=${problem || obstacle} />
      <fieldset><legend>${say("voucher-life")}</legend>${DAYS.map(choice)}</fieldset>
      <label class="tick"><input type="checkbox" checked=${isBound} onChange=${(it) => change({ isBound: it.target.checked })} />${say("voucher-bind")}</label>
      <p class="soft small">${say(isBound ? "voucher-bound-why" : "voucher-paper-why")} ${say("voucher-returns")}</p></div>
    <${Dock}><${Back} go=${go} to="Vouchers" /><button class="do sign" disabled=${isBusy || Boolean(obstacle)} onClick=${make}>${say("voucher-do")}</button></${Dock}></section>`;
}

/** A bound voucher is signed over to the shop whose code is scanned. */
function SignOver({ sheet, go }) {
  const [shop, setShop] = useState(null);
  const [problem, setProblem] = useState("");
  const read = async (uri) => {
    const asked = await ask("/v1/requests/read", { uri });
    if (asked.is_own) throw new Error(say("refused-own"));
    setShop(asked);
    return true;
  };
  const confirmed = () => signOver(sheet, shop.payee, called(shop)).then(() => go("Voucher", { sheet }), ({ message }) => setProblem(message));
  const back = html`<${Back} go=${go} to="Vouchers" />`;
  const sum = money(sheet.each_minor, sheet.currency);
  if (!shop) return html`<section class="screen"><${Bar} title=${say("voucher-shop", { sum })} /><${Scanner} read=${read} begin=${say("scan")} links=${html`<${BySound} sheet=${sheet} go=${go} />`}>${back}</${Scanner}></section>`;
  return html`<section class="screen"><${Bar} title=${say("pay-it")} />
    <${Slip} name=${called(shop)} checked=${shop.name && say("name-checked")}><${Sum} text=${sum} /><p>${say("voucher-sign-why")}</p><${Problem} text=${problem} /></${Slip}>
    <${Dock}>${back}<button class="do sign" onClick=${confirmed}>${say("voucher-sign")}</button></${Dock}></section>`;
}

/** A voucher that can no longer be spent. Its codes are not shown. */
const Ended = ({ sheet, ending: { label, why }, go }) => html`<section class="screen"><${Bar} title=${say("voucher-number", { number: `${sheet.sheet}-1` })} />
  <div class="slip"><div class="lines" role="status">${sheet.redeemed > 0 ? html`<p class="lead checked">●●● ${label}</p>` : html`<${Yet}>✕ ${label}</${Yet}>`}
    <${Sum} minor=${sheet.each_minor} currency=${sheet.currency} kind=${sheet.redeemed > 0 ? "" : "gone"} /><p>${why}</p></div></div>
  <${Dock}><${Back} kind="do" go=${go} to="Vouchers" text=${say("done")} /></${Dock}></section>`;

export function Voucher({ sheet: opened, own, account, go }) {
  const [problem, setProblem] = useState("");
  const isCurrent = useFollowing({ own, account });
  const sheet = latest(opened);
  const ending = endingOf(sheet);
  if (ending) return html`<${Ended} sheet=${sheet} ending=${ending} go=${go} />`;
  const [{ number, code, short_code: shortCode }] = sheet.vouchers;
  const signed = signedOf(sheet);
  // The short code would still pay whoever reads it.
  const short = !signed && shortCode;
  if (sheet.bound_to && !signed) return html`<${SignOver} sheet=${sheet} go=${go} />`;
  const stop = async () => {
    if (!own.online) return setProblem(say("not-reached"));
    if (!confirm(say("voucher-stop-sure", returnsOn(sheet)))) return;
    try {
      const stopped = await atCounter(`/v1/vouchers/${sheet.sheet}/stop`, {});
      await keep(stopped);
      go("Voucher", { sheet: stopped });
    } catch (refused) {
      setProblem(refusal(refused));
    }
  };
  const text = signed?.code ?? code;
  const message = `${money(sheet.each_minor, sheet.currency)}, ${say("voucher-until", { time: lastMoment(sheet.until) })}\n${text}`;
  return html`<section class="screen voucher"><${Bar} title=${say("voucher-number", { number })} />
    <div class="middle"><div class="bill"><div class="stub"><${Sum} minor=${sheet.each_minor} currency=${sheet.currency} />
          <p class="small">${signed ? say("to", signed) : own.bank} · ${say("voucher-until", { time: lastMoment(sheet.until) })}</p></div>
        <${Code} text=${text} kind="voucher" name=${say("voucher-number", { number })} />${short && html`<p class="lead"><code>${short}</code></p>`}</div>
      <p class="small">${say(signed ? "voucher-show" : "voucher-cash")} ${isCurrent === false && say("voucher-unknown")}</p><${Problem} text=${problem} />
      <div class="links"><${BySound} sheet=${sheet} go=${go} /><${Copy} text=${message} label=${say("copy-text")} />${short && html`<button class="text" onClick=${() => (platform.print ?? print)()}>${say("print")}</button>`}
        ${shortCode && html`<button class="text" onClick=${stop}>${say("voucher-stop")}</button>`}</div></div>
    <${Dock}><${Back} kind="do" go=${go} to="Vouchers" text=${say("done")} /></${Dock}></section>`;
}

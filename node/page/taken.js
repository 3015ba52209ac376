// A voucher in a shop: what the phone has checked, what it cannot know, and what the bank has answered.

import { html, useEffect, useLayoutEffect, useRef, useState } from "/page/vendor/preact.js";
import { counts, isPaid, keepRedeemed, markRead, take } from "/page/claims.js";
import { Problem } from "/page/codes.js";
import { atCounter, why } from "/page/online.js";
import { Back, Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { dismissChange, oweChange } from "/page/sale-change.js";
import { openSale } from "/page/sale.js";
import { paidInParts, paidTowards, requestRest, wholeOf } from "/page/voucher-sale.js";
import { OWN, stored } from "/page/voucher-store.js";
import { clock, day, has, money, say, shortDay } from "/page/words.js";

/** The last moment of something that ends then. */
export const lastMoment = (until) => `${day(until - 1)}, ${clock(until - 1)}`;

/** Why the bank has not done something. */
export const refusal = (refused) => (refused.status === 0 ? say("not-reached") : has(`counter-${refused.code}`) ? why(refused) : refused.message);

/** A scanner that types says the same once more with its Enter key: that is no second voucher. */
let taking = null;

/** The time and sale of a voucher taken now. */
const details = (own) => ({ time: Math.floor(bankNow(own)), sale: wholeOf(openSale()) });

/** Whether this phone made the voucher. Claiming it would cancel it. */
const isOwn = async (text) => (await stored(OWN)).some((it) => it.vouchers && text.includes(it.vouchers[0].code));

/** Takes what a scanner has read, and shows it. */
export async function takeScanned(text, { own, balance, go }) {
  if (!own) throw new Error(say("voucher-phones"));
  if (await isOwn(text)) throw new Error(say("refused-voucher-own"));
  if (taking?.text !== text.trim()) taking = { text: text.trim(), done: take(text, balance.currency, own, details(own)) };
  go("Taken", { ...(await taking.done.finally(() => { taking = null; })), isAtTill: true });
  return true;
}

const stateOf = (claim) => claim.outcome ?? (claim.isSecond ? "second" : "open");

/** Whether its shop has to read what became of a claim. That it was paid is news only if it had to wait for a network. */
export const isNews = (it) => it.is_own && !["open", it.read].includes(stateOf(it)) && (stateOf(it) !== "paid" || it.read === "open");

const marks = (claim) => (isPaid(claim) ? "●●●" : counts(claim) ? "◔" : "✕");

/** One in a list. */
export const ClaimRow = ({ claim, currency, go }) => html`<button class="line" onClick=${() => go("Taken", { id: claim.id })}>
  <span class="who">${claim.number}</span><b class="much ${counts(claim) ? "" : "gone"}">+ ${money(claim.amount_minor, currency)}</b>
  <span class="who soft small">${shortDay(claim.time)} · ${say(`claim-${stateOf(claim)}`)}</span><span class="marks much ${isPaid(claim) ? "sure" : ""}">${marks(claim)}</span></button>`;

/** The sale's total, the vouchers' part, and the rest or the change. */
function SaleSummary({ sale, paid, currency, isAtTill }) {
  const { total } = sale;
  const sum = money(Math.abs(total - paid), currency);
  return html`<dl class="sale"><dt>${say("sale-total")}</dt><dd>${money(total, currency)}</dd>
      <dt>${say(paidInParts(sale) > 0 ? "claim-paid" : "vouchers")}</dt><dd>${money(paid, currency)}</dd></dl>
    ${isAtTill && html`<p class="name">${say(paid < total ? "sale-due" : paid > total ? "sale-change" : "sale-covered", { sum })}</p>`}<hr />`;
}

/** The checks that an unanswered claim has passed, and the remaining risk. */
const Pending = ({ claim }) => html`<p class="checked"><${Icon} name="shield" />${say("claim-checked")}</p>
  <p class="small"><b>${say("claim-first")}</b> ${say(claim.rank === 0 ? "claim-box" : claim.is_bound ? "claim-bound" : "claim-paper")}</p>
  <p class="soft small">${say("claim-until", { time: lastMoment(claim.until) })}</p>`;

/** `again` says that it was scanned once more, and `isAtTill` that its sale is in progress. */
export function Taken({ claims, id, again, isAtTill, isAway, balance: { currency }, go }) {
  const claim = claims.find((it) => it.id === id);
  const [state, sale] = [claim && stateOf(claim), !again && claim?.sale];
  const paid = sale && paidTowards(claims, sale);
  const [problem, setProblem] = useState("");
  const updating = useRef(null);
  useEffect(() => { if (claim && (isNews(claim) || (state === "open" && isAway))) markRead(id, state); }, [state]);
  useLayoutEffect(() => { if (sale && isAtTill) updating.current = requestRest(sale, paid).catch((it) => setProblem(it.message)); }, [paid]);
  // Change stays owed until she confirms it with Done.
  useEffect(() => { if (sale?.total > 0 && isAtTill) oweChange([{ ref: id, amount_minor: paid }], sale.total); }, [paid]);
  if (!claim) return html`<section class="screen" aria-busy="true"></section>`;
  const leave = (next) => () => Promise.resolve(updating.current).then(next);
  const due = sale && isAtTill ? sale.total - paid : 0;
  return html`<section class="screen taken"><${Bar} title=${say("voucher-number", { number: claim.number })} />
    <div class="slip"><div class="lines" role="status">
      ${isPaid(claim) && !again ? html`<p class="lead checked"><${Icon} name="tick" />${say(`claim-${state}`)}</p>`
        : html`<${Yet}>${again ? `✕ ${say("claim-had")}` : `${marks(claim)} ${say(`claim-${state}`)}`}</${Yet}>`}
      <${Sum} minor=${claim.amount_minor} currency=${currency} kind=${again || !counts(claim) ? "gone" : ""} />
      ${sale?.total > 0 && html`<${SaleSummary} sale=${sale} paid=${paid} currency=${currency} isAtTill=${isAtTill} />`}
      ${again ? html`<p class="lead">${say("claim-before", { time: shortDay(claim.time) })}</p>`
        : state === "open" ? html`<${Pending} claim=${claim} />` : html`<p>${say(`claim-${state}-why`)}</p>`}</div><${Problem} text=${problem} /></div>
    <${Dock}><button class="or" onClick=${leave(() => go("Scan", { collects: true }))}>${say("voucher-next")}</button>
      <button class="do" onClick=${leave(() => { if (isAtTill) dismissChange(id); go(openSale() ? "Ask" : "Home"); })}>
        ${due > 0 ? say("sale-ask", { sum: money(due, currency) }) : say("done")}</button></${Dock}></section>`;
}

/** Whether a text is a short code as it is printed. */
export const isShort = (text) => /^\s*\w{4}-\w{4}-\w{4}\s*$/.test(text);

/** A short code, which only the bank can check. */
export function ShortCode({ typed = "", own, balance, go }) {
  const [code, setCode] = useState(typed);
  const [{ isBusy, problem, taken }, setState] = useState({});
  // The bank has paid, so a full storage must not look like a refusal.
  const show = (taken) => keepRedeemed(taken, details(own)).then((it) => go("Taken", { ...it, isAtTill: true }), () => setState({ taken }));
  const send = () => {
    setState({ isBusy: true });
    atCounter("/v1/vouchers/take", { code }).then((taken) => (taken.currency === balance.currency ? show(taken) : setState({ taken })),
      (refused) => setState({ problem: refused.status === 0 ? say("short-away") : refusal(refused) }));
  };
  if (taken) {
    return html`<section class="screen ${openSale() ? "" : "green"}"><${Bar} title=${say("voucher-number", taken)} />
      <div class="middle" role="status"><${Sum} minor=${taken.amount_minor} currency=${taken.currency} /><p class="lead">${say("claim-paid-why")}</p>
        ${openSale() && html`<${Yet}>! ${say("match-open")}</${Yet}>`}</div>
      <${Dock}><${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
  }
  return html`<section class="screen"><${Bar} title=${say("short-type")} />
    <div class="body grows"><label>${say("short-code")}<input autocomplete="off" autocapitalize="characters" spellcheck="false" placeholder="K7Q0-2XP1-9ABC" value=${code} onInput=${(it) => setCode(it.target.value)} /></label>
      <p class="soft small">${say("short-how")}</p><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} to="Vouchers" /><button class="do" disabled=${isBusy || !code.trim()} onClick=${send}>${say("short-take")}</button></${Dock}></section>`;
}

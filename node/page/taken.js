// A voucher in a shop: what the phone has checked, what it cannot know, and what the bank has answered.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { isPaid, markRead, take } from "/page/claims.js";
import { Problem } from "/page/codes.js";
import { atCounter, why } from "/page/online.js";
import { Back, Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { openSale } from "/page/sale.js";
import { clock, day, has, money, say, shortDay } from "/page/words.js";

/** The last moment of something that ends then. */
export const lastMoment = (until) => `${day(until - 1)}, ${clock(until - 1)}`;

/** Why the bank has not done something. */
export const refusal = (refused) => (refused.status === 0 ? say("not-reached") : has(`counter-${refused.code}`) ? why(refused) : refused.message);

/** A scanner that types says the same once more with its Enter key: that is no second voucher. */
let taking = null;

/** Takes what a scanner has read, and shows it. */
export async function takeScanned(text, { own, balance, go }) {
  if (!own) throw new Error(say("voucher-phones"));
  if (taking?.text !== text.trim()) taking = { text: text.trim(), done: take(text, balance.currency) };
  go("Taken", await taking.done.finally(() => { taking = null; }));
  return true;
}

/** Whether its shop has to read what became of a claim. */
export const isNews = (it) => it.is_own && it.outcome && it.outcome !== "paid" && it.read !== it.outcome;

const marks = (claim) => (isPaid(claim) ? "●●●" : claim.outcome ? "✕" : "◔");

/** One in a list. */
export const ClaimRow = ({ claim, currency, go }) => html`<button class="line" onClick=${() => go("Taken", { id: claim.id })}>
  <span class="who">${claim.number}</span><b class="much ${claim.outcome && !isPaid(claim) ? "gone" : ""}">+ ${money(claim.amount_minor, currency)}</b>
  <span class="who soft small">${shortDay(claim.time)} · ${say(`claim-${claim.outcome ?? "open"}`)}</span><span class="marks much ${isPaid(claim) ? "sure" : ""}">${marks(claim)}</span></button>`;

/** `again` says that it was scanned once more. */
export function Taken({ claims, id, again, balance, go }) {
  const claim = claims.find((it) => it.id === id);
  useEffect(() => { if (claim && isNews(claim)) markRead(id); }, [claim?.outcome]);
  if (!claim) return html`<section class="screen" aria-busy="true"></section>`;
  const state = claim.outcome ?? "open";
  const isGone = again || (claim.outcome && !isPaid(claim));
  const stands = `${marks(claim)} ${say(`claim-${state}`)}`;
  return html`<section class="screen"><${Bar} title=${say("voucher-number", { number: claim.number })} />
    <div class="slip"><div class="lines" role="status">
      ${isPaid(claim) && !again ? html`<p class="lead checked"><${Icon} name="tick" />${say(`claim-${state}`)}</p>` : html`<${Yet}>${again ? `✕ ${say("claim-had")}` : stands}</${Yet}>`}
      <${Sum} minor=${claim.amount_minor} currency=${balance.currency} kind=${isGone ? "gone" : ""} />
      ${again ? html`<p class="lead">${say("claim-before", { time: shortDay(claim.time) })}</p>`
        : claim.outcome ? html`<p>${say(`claim-${state}-why`)}</p>` : html`<p class="checked"><${Icon} name="shield" />${say("claim-checked")}</p>
        <p class="lead">${say("claim-first")}</p><p>${say(claim.is_bound ? "claim-bound" : "claim-paper")}</p>
        <p class="soft small">${say("claim-until", { time: lastMoment(claim.until) })}</p>`}</div></div>
    <${Dock}><button class="or" onClick=${() => go("Collect")}>${say("voucher-next")}</button>
      <button class="do" onClick=${() => (openSale() ? go("Ask", openSale()) : go("Home"))}>${say("done")}</button></${Dock}></section>`;
}

/** Whether a text is a short code as it is printed. */
export const isShort = (text) => /^\s*\w{4}-\w{4}-\w{4}\s*$/.test(text);

/** A short code, which only the bank can check. */
export function ShortCode({ typed = "", go }) {
  const [code, setCode] = useState(typed);
  const [{ isBusy, problem, taken }, setState] = useState({});
  const send = () => {
    setState({ isBusy: true });
    atCounter("/v1/vouchers/take", { code }).then((taken) => setState({ taken }), (refused) => setState({ problem: refused.status === 0 ? say("short-away") : refusal(refused) }));
  };
  if (taken) {
    return html`<section class="screen green"><${Bar} title=${say("voucher-number", taken)} />
      <div class="middle" role="status"><${Sum} minor=${taken.amount_minor} currency=${taken.currency} /><p class="lead">${say("claim-paid-why")}</p></div>
      <${Dock}><${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
  }
  return html`<section class="screen"><${Bar} title=${say("short-type")} />
    <div class="body grows"><label>${say("short-code")}<input autocomplete="off" autocapitalize="characters" spellcheck="false" placeholder="K7Q0-2XP1-9ABC" value=${code} onInput=${(it) => setCode(it.target.value)} /></label>
      <p class="soft small">${say("short-how")}</p><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} to="Vouchers" /><button class="do" disabled=${isBusy || !code.trim()} onClick=${send}>${say("short-take")}</button></${Dock}></section>`;
}

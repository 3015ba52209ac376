// Getting paid: the code of a sale, and the code on the wall.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { AlertsAge } from "/page/alerts.js";
import { Copy, Problem, isPayment } from "/page/codes.js";
import { useCollect } from "/page/collect.js";
import { CoverLeft } from "/page/cover.js";
import { ask, shows } from "/page/device.js";
import { TAGS, fill } from "/page/languages.js";
import { replace } from "/page/navigation.js";
import { Back, Bar, Dock, Icon, Sum } from "/page/parts.js";
import { bankNow, called } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import { Code } from "/page/qr-code.js";
import encodeQR from "/page/vendor/qr.js";
import { platform } from "/page/platform.js";
import { isReceipt, tillLink } from "/page/receipts.js";
import { sells } from "/page/role.js";
import { Candidate } from "/page/sale-check.js";
import { begin, cancel, createRequest, leave, markOffline, storedSale } from "/page/sale.js";
import { Viewfinder } from "/page/viewfinder.js";
import { PaidInPart } from "/page/voucher-sale.js";
import { clock, lastDay, say } from "/page/words.js";

/** For how long a code on the wall can be paid, seconds. */
const POSTER_S = 365 * 86_400;

/** What payers read of this device: the name that the bank has checked, or its number. */
function useOwn({ uri }) {
  const [own, setOwn] = useState({});
  useEffect(() => { ask("/v1/requests/read", { uri }).then(setOwn, () => {}); }, [uri]);
  return own;
}

const Scan = ({ go, kind = "do" }) => html`<button class=${kind} onClick=${() => go("Scan", { collects: true, isForSale: true })}><${Icon} name="scan" />${say("scan-payer")}</button>`;

/** The payee's code, until it is paid. */
export function Ask(props) {
  const { own: phone, request, memo, whole, claims, list, cover, freshness, isAway, isNear, received, go } = props;
  const own = useOwn(request);
  const [problem, setProblem] = useState("");
  const { read: collect, progress } = useCollect({ ...props, isForSale: true }, go);
  // Whatever else the camera happens to see is ignored.
  const read = async (text) => (isPayment(text) || isReceipt(text)) && collect(text).catch((refused) => setProblem(refused.message));
  useEffect(() => { shows(request.uri); return () => shows(null); }, [request.uri]);
  useEffect(() => { if (isAway) markOffline(); }, [isAway]);
  const instead = (next) => () => {
    const arrivals = storedSale()?.arrivals;
    cancel({ request });
    return next(arrivals);
  };
  const moveOn = html`<button class="or" onClick=${() => { leave(); go("Home"); }}>${say(sells() ? "next" : "later")}</button>`;
  const cancelling = html`<button class="text" onClick=${instead(() => go("Home"))}>${say("take-back")}</button>`;
  const link = tillLink(request.uri, isAway);
  const title = own.payee ? called(own) : say("get-paid");
  if (request.expires < bankNow(phone)) {
    return html`<section class="screen"><${Bar} title=${title} />
      <div class="middle" role="status"><p class="name">${say("ended")}</p><p class="soft">${say("ended-why", { time: clock(request.expires) })}</p><${Scan} kind="or" go=${go} />${cancelling}</div>
      <${Dock}>${moveOn}<button class="do" onClick=${instead(async (arrivals) => go("Ask", await begin(request.amount_minor, memo, whole, arrivals)))}>${say("new-code")}</button></${Dock}></section>`;
  }
  const poster = instead(async () => replace("Poster", { request: await createRequest({ memo, standing: true, expires_s: POSTER_S }), memo }));
  return html`<section class="screen">
    <${Bar} title=${title}><span class="soft small">${say("good-until", { time: clock(request.expires) })}</span></${Bar}>
    <div class="middle"><div class="bill"><div class="stub">${isAway && html`<${Viewfinder} read=${read} />`}
        ${request.amount_minor ? html`<${Sum} minor=${request.amount_minor} currency=${request.currency} />` : html`<b>${say("any-sum")}</b>`}${memo && html`<p class="who">${memo}</p>`}
        <${PaidInPart} sale=${{ request, memo, whole }} claims=${claims} go=${go} /></div>
        <${Code} text=${link} kind="request" /></div>
      <${AlertsAge} freshness=${freshness} />${isAway && html`<${CoverLeft} cover=${cover} minor=${request.amount_minor} />`}
      <${Candidate} list=${list} received=${received} go=${go}><div role="status"><p class="lead">${say("hold")}</p>
        <p class="small two-lines ${problem ? "" : "soft"}">${problem || progress || (platform.requestHint?.(request, phone) ?? say(isAway && !isNear ? "hold-away" : "hold-online"))}</p></div></${Candidate}>
      <div class="links">${!request.amount_minor && html`<button class="text" onClick=${poster}>${say("poster")}</button>`}
        <${Copy} key=${request.uri} text=${link} label=${say("copy")} />${cancelling}</div></div>
    <${Dock}>${moveOn}<${Scan} go=${go} /></${Dock}></section>`;
}

/** A code for the wall, which everybody may pay, as often as they like. Who passes by reads it in every language. */
export function Poster({ own: phone, request, memo, freshness, go }) {
  const own = useOwn(request);
  const [spoken, setSpoken] = useState([]);
  const [share, problem] = useShare();
  useEffect(() => { Promise.all(TAGS.map(async (tag) => [tag, await (await fetch(`/page/words/${tag}.json`)).json()])).then(setSpoken, () => {}); }, []);
  const inAll = (name, parts) => spoken.map(([tag, words]) => html`<p lang=${tag}>${fill(words[name], parts)}</p>`);
  const title = own.name || memo || (own.payee && called(own));
  if (!title || spoken.length === 0) return html`<section class="screen" aria-busy="true"></section>`;
  const send = () => share.card("hundi-code", {
    title: phone?.bank ?? "hundi", sum: title, code: encodeQR(tillLink(request.uri), "raw", { ecc: "low", border: 1 }),
    rows: [[say("poster-until", { day: lastDay(request.expires) }), say("poster-how")]],
  });
  return html`<section class="screen poster">
    <div class="middle"><div class="bill"><div class="cover"><h1 class="name">${title}</h1><p>${own.name ? memo : memo && called(own)}</p></div>
        <${Code} text=${tillLink(request.uri)} kind="request" /><div class="lead">${inAll("poster-how")}</div>
        <div class="small">${inAll("poster-away")}${phone?.bank && html`<p><b>${phone.bank}</b></p>`}<p>${say("poster-until", { day: lastDay(request.expires) })}</p></div></div>
      <${AlertsAge} freshness=${freshness} />
      <button class="text" onClick=${() => go("Scan", { collects: true })}>${say("scan-payer")}</button><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} /><button class="or" onClick=${send}>${say("poster-share")}</button><button class="do" onClick=${() => (platform.print ?? print)()}>${say("print")}</button></${Dock}></section>`;
}

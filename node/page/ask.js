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
import { bankNow, called, memoOf } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import { Code } from "/page/qr-code.js";
import encodeQR from "/page/vendor/qr.js";
import { platform } from "/page/platform.js";
import { isReceipt, tillLink } from "/page/receipts.js";
import { sells } from "/page/role.js";
import { Candidates, isFailed } from "/page/sale-check.js";
import { cancel, createRequest, leave, markOffline, openSale, renew } from "/page/sale.js";
import { Viewfinder } from "/page/viewfinder.js";
import { PaidInPart } from "/page/voucher-sale.js";
import { lastDay, say } from "/page/words.js";

/** For how long a code on the wall can be paid, seconds. */
const POSTER_S = 365 * 86_400;

/** A renewed code is shown at least so long, even if the page's clock has jumped ahead of the device's; milliseconds. */
const RENEWAL_MS = 60_000;

/** What payers read of this device: the name that the bank has checked, or its number. */
function useOwn({ uri }) {
  const [own, setOwn] = useState({});
  useEffect(() => { ask("/v1/requests/read", { uri }).then(setOwn, () => {}); }, [uri]);
  return own;
}

/** The open sale, until it is paid or ended. */
export function Ask(props) {
  const sale = openSale();
  useEffect(() => { if (!sale) props.go("Home"); }, [!sale]);
  return sale ? html`<${Sale} ...${props} sale=${sale} />` : html`<section class="screen" aria-busy="true"></section>`;
}

function Sale(props) {
  const { own: phone, sale, claims, list, cover, freshness, isAway, isNear, go } = props;
  const { request, memo } = sale;
  const own = useOwn(request);
  const [problem, setProblem] = useState("");
  const fail = (refused) => setProblem(refused.message);
  const { read: collect, progress } = useCollect(props, go);
  // Whatever else the camera happens to see is ignored.
  const read = async (text) => (isPayment(text) || isReceipt(text)) && collect(text).catch(fail);
  useEffect(() => { shows(request.uri); return () => shows(null); }, [request.uri]);
  useEffect(() => { if (isAway) markOffline(); }, [isAway]);
  const [renewed, setRenewed] = useState(-Infinity);
  const isExpired = request.expires < bankNow(phone) && performance.now() - renewed > RENEWAL_MS;
  const isSpent = isExpired || list.some((it) => it.request === request.request && isFailed(it, sale));
  useEffect(() => { if (isSpent) renew(sale).then(() => setRenewed(performance.now()), fail); }, [isSpent, request.uri]);
  const end = (how) => () => {
    how(sale);
    go("Home");
  };
  const poster = async () => {
    const standing = await createRequest({ memo, standing: true, expires_s: POSTER_S });
    replace("Poster", { request: standing, memo });
    cancel(sale);
  };
  const link = tillLink(request.uri, isAway);
  return html`<section class="screen">
    <${Bar} title=${own.payee ? called(own) : say("get-paid")} />
    <div class="middle"><div class="bill"><div class="stub">${isAway && html`<${Viewfinder} read=${read} />`}
        ${request.amount_minor ? html`<${Sum} minor=${request.amount_minor} currency=${request.currency} />` : html`<b>${say("any-sum")}</b>`}${memo && html`<p class="who">${memoOf({ memo })}</p>`}
        <${PaidInPart} sale=${sale} claims=${claims} go=${go} /></div>
        ${!isSpent && html`<${Code} text=${link} kind="request" />`}</div>
      <${AlertsAge} freshness=${freshness} />${isAway && html`<${CoverLeft} cover=${cover} minor=${request.amount_minor} />`}
      <${Candidates} ...${props}><div role="status"><p class="lead">${say("hold")}</p>
        <p class="small two-lines ${problem ? "" : "soft"}">${problem || progress || (platform.requestHint?.(request, phone) ?? say(isAway && !isNear ? "hold-away" : "hold-online"))}</p></div></${Candidates}>
      <div class="links">${!request.amount_minor && html`<button class="text" onClick=${poster}>${say("poster")}</button>`}
        <${Copy} key=${request.uri} text=${link} label=${say("copy")} /><button class="text" onClick=${end(cancel)}>${say("take-back")}</button></div></div>
    <${Dock}><button class="or" onClick=${end(leave)}>${say(sells() ? "next" : "later")}</button>
      <button class="do" onClick=${() => go("Scan", { collects: true })}><${Icon} name="scan" />${say("scan-payer")}</button></${Dock}></section>`;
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

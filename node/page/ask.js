// Getting paid: the code of a sale, the code on the wall, and reading the payer's screen.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { AlertsAge } from "/page/alerts.js";
import { markTold } from "/page/arrived.js";
import { isVoucher } from "/page/claims.js";
import { Code, Copy, Problem, Scanner, isPayment } from "/page/codes.js";
import { CoverLeft } from "/page/cover.js";
import { ask, shows } from "/page/device.js";
import { askKey } from "/page/family.js";
import { TAGS, fill } from "/page/languages.js";
import { loadFeature } from "/page/lazy.js";
import { replace } from "/page/navigation.js";
import { Back, Bar, Dock, Icon, Sum } from "/page/parts.js";
import { bankNow, called, sureness } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import encodeQR from "/page/vendor/qr.js";
import { platform } from "/page/platform.js";
import { isReceipt, takeReceipt, tillLink } from "/page/receipts.js";
import { sells } from "/page/role.js";
import { begin, cancel, createRequest, end, isOtherSale, leave, markOffline, openSale, pays } from "/page/sale.js";
import { isShort, takeScanned } from "/page/taken.js";
import { PaidInPart } from "/page/voucher-sale.js";
import { clock, date, say } from "/page/words.js";

/** For how long a code on the wall can be paid, seconds. */
const POSTER_S = 365 * 86_400;

/** What payers read of this device: the name that the bank has checked, or its number. */
function useOwn({ uri }) {
  const [own, setOwn] = useState({});
  useEffect(() => { ask("/v1/requests/read", { uri }).then(setOwn, () => {}); }, [uri]);
  return own;
}

const Scan = ({ go, kind = "do" }) => html`<button class=${kind} onClick=${() => go("Collect", { isForSale: true })}><${Icon} name="scan" />${say("scan-payer")}</button>`;

/** The payee's code, until it is paid. */
export function Ask({ own: phone, request, memo, whole, claims, payments, cover, freshness, isAway, isNear, received, go }) {
  const own = useOwn(request);
  const come = payments.filter((it) => it.direction === "in" && pays(it, request) && it.state !== "delivered");
  // Of two who pay at the same moment one is refused, and the sale is paid.
  const paid = come.find((it) => sureness(it).sure) ?? come.find((it) => it.verdict !== "RefusedRequest");
  useEffect(() => {
    if (!paid) return;
    end();
    received(paid);
  }, [paid?.id]);
  useEffect(() => { shows(request.uri); return () => shows(null); }, [request.uri]);
  useEffect(() => { if (isAway) markOffline(); }, [isAway]);
  const instead = (next) => () => {
    cancel({ request });
    return next();
  };
  const moveOn = html`<button class="or" onClick=${() => { leave(); go("Home"); }}>${say(sells() ? "next" : "later")}</button>`;
  const cancelling = html`<button class="text" onClick=${instead(() => go("Home"))}>${say("take-back")}</button>`;
  const link = tillLink(request.uri, isAway);
  const title = own.payee ? called(own) : say("get-paid");
  if (request.expires < bankNow(phone)) {
    return html`<section class="screen"><${Bar} title=${title} />
      <div class="middle" role="status"><p class="name">${say("ended")}</p><p class="soft">${say("ended-why", { time: clock(request.expires) })}</p><${Scan} kind="or" go=${go} />${cancelling}</div>
      <${Dock}>${moveOn}<button class="do" onClick=${instead(async () => go("Ask", await begin(request.amount_minor, memo, whole)))}>${say("new-code")}</button></${Dock}></section>`;
  }
  const poster = instead(async () => replace("Poster", { request: await createRequest({ memo, standing: true, expires_s: POSTER_S }), memo }));
  return html`<section class="screen">
    <${Bar} title=${title}><span class="soft small">${say("good-until", { time: clock(request.expires) })}</span></${Bar}>
    <div class="middle"><div class="bill"><div class="stub">
        ${request.amount_minor ? html`<${Sum} minor=${request.amount_minor} currency=${request.currency} />` : html`<b>${say("any-sum")}</b>`}${memo && html`<p class="who">${memo}</p>`}
        <${PaidInPart} sale=${{ request, memo, whole }} claims=${claims} go=${go} /></div>
        <${Code} text=${link} kind="request" /></div>
      <${AlertsAge} freshness=${freshness} />${isAway && html`<${CoverLeft} cover=${cover} minor=${request.amount_minor} />`}
      <div role="status"><p class="lead">${say("hold")}</p><p class="soft small two-lines">${platform.requestHint?.(request, phone) ?? say(isAway && !isNear ? "hold-away" : "hold-online")}</p></div>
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
    rows: [[say("poster-until", { day: date(request.expires) }), say("poster-how")]],
  });
  return html`<section class="screen poster">
    <div class="middle"><div class="bill"><div class="cover"><h1 class="name">${title}</h1><p>${own.name ? memo : memo && called(own)}</p></div>
        <${Code} text=${tillLink(request.uri)} kind="request" /><div class="lead">${inAll("poster-how")}</div>
        <div class="small">${inAll("poster-away")}${phone?.bank && html`<p><b>${phone.bank}</b></p>`}<p>${say("poster-until", { day: date(request.expires) })}</p></div></div>
      <${AlertsAge} freshness=${freshness} />
      <button class="text" onClick=${() => go("Collect")}>${say("scan-payer")}</button><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} /><button class="or" onClick=${send}>${say("poster-share")}</button><button class="do" onClick=${() => (platform.print ?? print)()}>${say("print")}</button></${Dock}></section>`;
}

/** The last code that was read, and the payment that it was about. */
const last = {};

/** Reads a payment, or its receipt, off the other phone's screen. */
export function Collect({ own, balance, payments, freshness, received, go, look, scanned, isPayer, slot, isForSale }) {
  const [part, setPart] = useState("");
  const [codes] = useState(new Set());
  const read = async (text) => {
    if (isVoucher(text)) return takeScanned(text, { own, balance, go, isForSale });
    if (own && isShort(text)) return go("ShortCode", { typed: text.trim(), isForSale });
    if (isReceipt(text)) return takeReceipt(text, { received, look, go });
    if (!isPayment(text)) {
      // Whoever wanted to pay still may.
      if (isPayer) return go("Pay", { scanned: text });
      throw new Error(say("not-payment"));
    }
    const { payment: id, read, of } = await askKey(slot, "/v1/codes", { text });
    codes.add(text);
    const payment = id && (await askKey(slot, `/v1/payments/${id}`));
    // The other parts of a payment, and what explains it, are in the codes that follow.
    const isAll = payment && payment.kind === "payment" && (sureness(payment).sure || (sureness(payment).ended && !payment.parts));
    if (!payment || (read < of && !isAll)) {
      // A receipt says nothing new when it is read once more.
      if (read === of && last.text === text) return go("Detail", { payment: last.payment, isFresh: true });
      const collected = read === of && own?.online && await loadFeature("orders").then((it) => it.submitCodes(codes)).catch(() => {});
      if (collected?.order) return go("OrderCollected", collected);
      if (read === of) throw new Error(say("for-others"));
      setPart(say("part", { read, of }));
      return false;
    }
    Object.assign(last, { text, payment });
    // An earlier payment, shown once more, is not this one; it may have come by way of the bank a moment ago.
    const before = payments.find((it) => it.id === id && it.direction === "in" && sureness(it).sure);
    const isSale = before && before.request === openSale()?.request.request;
    const isCome = payment.direction === "in" && sureness(payment).sure;
    if (isCome) markTold(id);
    await look();
    if (before && !isSale) return go("Detail", { payment, again: true });
    // A sale that was left or cancelled can still be paid, which must not pass for the open one.
    if (isCome && payment.kind === "payment" && openSale() && isOtherSale(payment, openSale())) return go("CheckReceipt", { payment, doubt: "other-sale" });
    isCome ? received(payment) : go("Detail", { payment, isFresh: true });
    return true;
  };
  return html`<section class="screen"><${Bar} title=${say("scan-payer")}><span class="soft small" role="status">${part}</span></${Bar}>
    ${!isPayer && html`<${AlertsAge} freshness=${freshness} />`}
    <${Scanner} read=${read} begin=${say("scan-payer")} scanned=${scanned} start>
      <button class="or" onClick=${() => (openSale() && !isPayer ? go("Ask", openSale()) : go("Home"))}>${say("back")}</button></${Scanner}></section>`;
}

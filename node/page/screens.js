// What a person sees, a screen at a time. One thing to do on each, within reach of a thumb.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { markTold } from "/page/arrived.js";
import { ask, brought, shows } from "/page/device.js";
import { Code, Copy, Handover, Problem, Scanner, isPayment as isPaymentCode } from "/page/codes.js";
import { Back, Bar, Marks, Sum } from "/page/parts.js";
import { called, isUrgent, spoken, sureness, takings, waitsForPayee, why } from "/page/payment.js";
import { draft, isOfBank, unanswered, useAccount } from "/page/online.js";
import { isFull, keep, ownName, people } from "/page/people.js";
import { spendable } from "/page/purse.js";
import { begin, end, openSale, pays, putAway, takeBack } from "/page/sale.js";
import { announce, speakAloud } from "/page/sound.js";
import { toNext } from "/page/languages.js";
import { clock, date, day, decimals, language, money, readSum, say, sign, switchLanguage, typing, weekday } from "/page/words.js";

/** For how long a code on the wall can be paid, seconds. */
const POSTER_S = 365 * 86_400;

/** What the bank's clock shows, seconds. */
const bankNow = (own) => Date.now() / 1000 - (own?.clock_ahead_s ?? 0);

/** Something to read and, where that helps, a command to type. */
export function Message({ text, command }) {
  return html`<section class="screen"><div class="middle">
    <h1 class="name">${text}</h1>${command && html`<p class="note"><code>${command}</code></p>`}
  </div></section>`;
}

/** The bank does not know this device yet. */
export function Newcomer() {
  const [status, setStatus] = useState(null);
  useEffect(() => { ask("/v1/status").then(setStatus); }, []);
  return html`<section class="screen"><${Bar} title="hundi" /><div class="middle">
    <p class="name">${say("newcomer")}</p><p class="soft">${say("newcomer-why")}</p>
    ${status && html`<p class="note"><code>${status.author}</code></p><p class="note"><code>${status.sealing_key}</code></p>`}
  </div></section>`;
}

/** Types a sum: to be paid it, or for nothing yet. */
export function Home({ typed, own, balance, account, payments, credits, go }) {
  const [text, setText] = useState(typed?.text ?? "");
  const [memo, setMemo] = useState(typed?.memo ?? "");
  const [problem, setProblem] = useState("");
  const { currency, left_minor: left, expiry } = balance;
  const [invitation] = useState(brought.invitation);
  useEffect(() => {
    if (!invitation) return;
    delete brought.invitation;
    // A paper for another phone, or the same one once more.
    own?.frozen ? go("Again", { invitation }) : setProblem(say("joined-before"));
  }, [own?.frozen]);
  const press = (key) => setText((old) => {
    if (key === "⌫") return old.slice(0, -1);
    // A zero in front is no digit of the sum, and nothing typed after it is lost.
    const next = `${old}${key}`.replace(/^0+(?=\d)/, "").replace(/^[.,]/, "0$&");
    const shape = new RegExp(`^(\\d,?){1,9}(\\.\\d{0,${decimals(currency)}})?$`);
    return shape.test(next) ? next : old;
  });
  useEffect(() => {
    const type = ({ key, target, ctrlKey, altKey, metaKey }) => {
      if (target.tagName === "INPUT" || ctrlKey || altKey || metaKey) return;
      if (/^[\d.,]$/.test(key)) press(key);
      if (key === "Backspace") press("⌫");
    };
    addEventListener("keydown", type);
    return () => removeEventListener("keydown", type);
  }, []);
  const show = async () => {
    try {
      go("Ask", await begin(readSum(text || "0", currency), memo));
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const urgent = payments.findLast(isUrgent);
  const today = new Date().setHours(0, 0, 0, 0) / 1000;
  const sales = [...payments, ...credits].filter((it) => it.time >= today);
  const { settled, waits } = takings(sales);
  const open = payments.find(waitsForPayee);
  // Its place stays when the answer comes: no key moves under a finger.
  const asked = useRef(null);
  asked.current = open ?? asked.current;
  const [silent] = unanswered();
  const late = useRef(null);
  late.current = silent ?? late.current;
  const isStopped = own?.frozen || balance.barred;
  const limit = isStopped ? say("stopped") : expiry ? say("limit", { sum: money(left, currency), day: weekday(expiry) }) : say("no-limit");
  const purse = account && !isStopped ? html`<b>${say("you-have", { sum: money(spendable(account, balance), currency) })}</b>${expiry && say("of-it", { limit })}` : limit;
  return html`<section class="screen">
    <header class="bar">
      <button class="chip" ...${toNext(language)} onClick=${async () => { await switchLanguage(); go("Home", { typed: { text, memo } }); }} />
      ${own?.digits ? html`<button class="chip" onClick=${() => go("Digits")}>${say("your-bank")} ${own.digits}</button>` : html`<button class="chip purse" onClick=${() => go("Limit")}>${purse}</button>`}
    </header>
    <div class="middle">
      <h1 class="sum ${text.length > 6 ? "long" : ""}" aria-live="polite">${typing(text, currency)}</h1>
      <input class="plain" aria-label=${say("what-for")} placeholder=${say("what-for")} maxlength="60" value=${memo} onInput=${(it) => setMemo(it.target.value)} />
      ${asked.current && html`<button class="or note ${open ? "" : "away"}" onClick=${() => go("Detail", { id: asked.current.id })}>${say("unanswered", { sum: money(asked.current.amount_minor, currency), name: called(asked.current) })}</button>`}
      ${late.current && html`<button class="or note ${silent ? "" : "away"}" onClick=${() => go("Online", { payment: late.current, begins: true })}>${say("no-answer-to", { sum: money(late.current.amount_minor, currency), name: called(late.current) })}</button>`}
      <${Problem} text=${problem || (urgent && say("urgent", { sum: money(urgent.amount_minor, currency), day: date(urgent.claim_until) }))} />
    </div>
    <div class="keys">${[..."123456789"].map((key) => html`<button onClick=${() => press(key)}>${key}</button>`)}
      <button class="bare" onClick=${() => press(".")}>.</button><button onClick=${() => press("0")}>0</button>
      <button class="bare" aria-label=${say("delete")} onClick=${() => press("⌫")}>⌫</button></div>
    <button class="do" onClick=${show}>${say("get-paid")}</button>
    <button class="or" onClick=${() => go("Pay")}>${say("pay")}</button>
    <button class="or soft" onClick=${() => go("History")}>${say(settled + waits ? "today" : "history", { sum: money(settled + waits, currency) })}</button>
  </section>`;
}

/** What payers read of this device: the name that the bank has checked, or its number. */
function useOwn({ uri }) {
  const [own, setOwn] = useState({});
  useEffect(() => { ask("/v1/requests/read", { uri }).then(setOwn, () => {}); }, [uri]);
  return own;
}

/** The payee's code, until it is paid. */
export function Ask({ own: phone, request, memo, payments, go }) {
  const own = useOwn(request);
  const come = payments.filter((it) => it.direction === "in" && pays(it, request) && it.state !== "delivered");
  // Of two who pay at the same moment one is refused, and the sale is paid.
  const paid = come.find((it) => sureness(it).sure) ?? come.find((it) => it.verdict !== "RefusedRequest");
  useEffect(() => {
    if (!paid) return;
    end();
    go("Received", { id: paid.id });
  }, [paid?.id]);
  const cancel = async () => {
    const before = await takeBack({ request });
    if (!before) go("Home");
  };
  useEffect(() => { shows(request.uri); return () => shows(null); }, [request.uri]);
  const anew = async () => {
    const before = await takeBack({ request });
    if (!before) go("Ask", await begin(request.amount_minor, memo));
  };
  if (request.expires < bankNow(phone)) {
    return html`<section class="screen"><${Bar} title=${memo || say("get-paid")} />
      <div class="middle" role="status"><p class="name">${say("ended")}</p><p class="soft">${say("ended-why", { time: clock(request.expires) })}</p></div>
      <button class="do" onClick=${anew}>${say("new-code")}</button>
      <button class="or" onClick=${() => go("Collect", { start: true })}>${say("scan-payer")}</button>
      <button class="or" onClick=${cancel}>${say("take-back")}</button></section>`;
  }
  const poster = async () => {
    await takeBack({ request });
    go("Poster", { request: await ask("/v1/requests", { memo, standing: true, expires_s: POSTER_S }), memo });
  };
  return html`<section class="screen ${request.amount_minor ? "" : "tight"}">
    <${Bar} title=${memo || say("get-paid")} />
    <div class="middle"><${Code} text=${request.uri} />
      ${request.amount_minor ? html`<${Sum} less minor=${request.amount_minor} currency=${request.currency} />` : html`<p class="name">${say("any-sum")}</p>`}
      <p class="soft" role="status">${say("hold", { time: clock(request.expires) })}</p>
      <p class="soft small">${own.payee && called(own)}</p></div>
    <button class="do" onClick=${() => go("Collect", { start: true })}>${say("scan-payer")}</button>
    ${!request.amount_minor && html`<button class="or" onClick=${poster}>${say("poster")}</button>`}
    <div class="row"><${Copy} key=${request.uri} kind="or" text=${request.uri} label=${say("copy")} />
      <button class="or" onClick=${cancel}>${say("take-back")}</button></div>
  </section>`;
}

/** A code for the wall, which everybody may pay, as often as they like. */
export function Poster({ request, memo, go }) {
  const own = useOwn(request);
  const title = own.name || memo || (own.payee && called(own));
  return html`<section class="screen poster">
    <div class="middle">${title && html`<h1 class="name">${title}</h1>`}
      <p class="soft">${own.name ? memo : own.payee && called(own)}</p><${Code} text=${request.uri} />
      <p>${say("poster-how")}</p><p class="soft small">${say("poster-until", { day: date(request.expires) })}</p></div>
    <button class="do" onClick=${() => go("Collect", { start: true })}>${say("scan-payer")}</button>
    <div class="row"><button class="or" onClick=${() => print()}>${say("print")}</button><${Back} go=${go} /></div>
  </section>`;
}

/** The money is there: seen, felt and heard. */
export function Received({ id, payments, go }) {
  const payment = payments.find((it) => it.id === id);
  const { marks, sure, text } = sureness(payment);
  const said = spoken(money(payment.amount_minor, payment.currency), payment.name);
  useEffect(() => {
    if (openSale()?.request.request === payment.request) end();
    announce(said);
  }, [id]);
  return html`<section class="screen">
    <${Bar} title=${payment.memo} />
    <div class="middle" role="status"><div class="seal ${sure ? "" : "doubt"}" aria-hidden="true">${sure ? "✓" : marks}</div>
      <${Sum} minor=${payment.amount_minor} currency=${payment.currency} />
      <p class="name">${say("from", { name: called(payment) })}</p>
      ${sure && html`<${Marks} payment=${payment} big />`}<p class="soft">${text}</p></div>
    <button class="do" onClick=${() => go("Home")}>${say("next")}</button>
    <div class="row"><button class="or" onClick=${() => speakAloud(said)}>${say("again")}</button>
      <button class="or" onClick=${() => go("Detail", { id, shown: true })}>${say("receipt-code")}</button></div>
  </section>`;
}

/** Finds a payee's request. */
export function Pay({ go, scanned }) {
  const read = async (text, all) => {
    if (isPaymentCode(text)) {
      go("Collect", { scanned: all, isPayer: true });
      return true;
    }
    go("Confirm", { uri: text, asked: await ask("/v1/requests/read", { uri: text }) });
    return true;
  };
  return html`<section class="screen"><${Bar} title=${say("pay")} />
    <${Scanner} read=${read} begin=${say("scan")} scanned=${scanned} />
    ${people().length > 0 && html`<button class="or" onClick=${() => go("People")}>${say("people")}</button>`}
    <${Back} go=${go} /></section>`;
}

/** The last code that was read, and the payment that it was about. */
const last = {};

/** Reads a payment, or its receipt, off the other phone's screen. */
export function Collect({ payments, go, look, scanned, start, isPayer }) {
  const [part, setPart] = useState("");
  const read = async (text) => {
    if (!isPaymentCode(text)) {
      // Whoever wanted to pay still may.
      if (isPayer) return go("Pay", { scanned: text });
      throw new Error(say("not-payment"));
    }
    const { payment, read, of } = await ask("/v1/codes", { text });
    if (!payment) {
      // A receipt says nothing new when it is read once more.
      if (read === of && last.text === text) return go("Detail", { id: last.payment });
      if (read === of) throw new Error(say("for-others"));
      setPart(say("part", { read, of }));
      return false;
    }
    Object.assign(last, { text, payment });
    // An earlier payment, shown once more, is not this one; it may have come by way of the bank a moment ago.
    const before = payments.find((it) => it.id === payment && it.direction === "in" && sureness(it).sure);
    const isSale = before && before.request === openSale()?.request.request;
    const { direction, state } = await ask(`/v1/payments/${payment}`);
    const isCome = direction === "in" && ["received", "settled"].includes(state);
    if (isCome) markTold(payment);
    await look();
    if (before && !isSale) return go("Detail", { id: payment, again: true });
    go(isCome ? "Received" : "Detail", { id: payment });
    return true;
  };
  return html`<section class="screen"><${Bar} title=${say("scan-payer")} />
    ${part && html`<p class="soft" role="status">${part}</p>`}
    <${Scanner} read=${read} begin=${say("scan-payer")} scanned=${scanned} start=${start} />
    <button class="or" onClick=${() => (openSale() && !isPayer ? go("Ask", openSale()) : go("Home"))}>${say("back")}</button></section>`;
}

/** Whom, how much, and why not where it cannot be. */
export function Confirm({ own, uri, asked, balance, payments, credits, go, look }) {
  const { currency } = asked;
  const [sum, setSum] = useState("");
  const [problem, setProblem] = useState("");
  const [busy, setBusy] = useState(false);
  const [another, setAnother] = useState(false);
  const [keeps, setKeeps] = useState(false);
  // Whoever has not answered may only have missed the code: nobody pays twice for that.
  const now = bankNow(own);
  // Codes of earlier versions do not say that they are on a wall: one that can be paid tomorrow is.
  const [isPoster, isOver] = [asked.standing || asked.expires > now + 86_400, asked.expires < now];
  const online = !isPoster && credits.find((it) => it.direction === "out" && it.request === asked.request);
  const paid = !isPoster && (asked.paid || online);
  let [minor, wrong] = [asked.amount_minor ?? 0, ""];
  if (sum.trim()) {
    try {
      minor = readSum(sum, currency);
    } catch (refused) {
      wrong = refused.message;
    }
  }
  const most = balance.can_pay_now_minor;
  // More than this phone can promise is paid online, if the bank answers.
  const isAbove = minor > most && own?.online && !own.digits && !own.frozen && !balance.barred && !isOver && !asked.is_own && !paid;
  const account = useAccount(Boolean(isAbove));
  const canOnline = isAbove && account && isOfBank(account, asked.payee);
  const isOnline = canOnline && minor <= spendable(account, balance);
  const [silent, missed] = [useRef(null), useRef(null)];
  silent.current ??= !paid && unanswered().find((it) => it.counterparty === asked.payee);
  if (silent.current && !another) {
    const { amount_minor, currency, request } = silent.current;
    return html`<section class="screen"><${Bar} title=${say("pay")} />
      <div class="middle"><p class="name">${say("missed", { sum: money(amount_minor, currency), name: called(asked) })}</p><p class="soft">${say("no-answer-why")}</p></div>
      <button class="do" onClick=${() => go("Online", { payment: silent.current, begins: true })}>${say("ask-again")}</button>
      ${(isPoster || request !== asked.request) && html`<button class="or" onClick=${() => setAnother(true)}>${say("another")}</button>`}
      <${Back} go=${go} text=${say("not-now")} /></section>`;
  }
  const waits = !paid && payments.find((it) => waitsForPayee(it) && it.counterparty === asked.payee);
  // Whoever reads this while the answer comes is told so, and does not find another "Pay" under the finger.
  missed.current = waits || payments.find((it) => it.id === missed.current?.id && !sureness(it).ended);
  if (missed.current && !another) {
    const { id, amount_minor, currency } = missed.current;
    const arrived = waits ? "" : "-arrived";
    return html`<section class="screen"><${Bar} title=${say("pay")} />
      <div class="middle"><p class="name">${say(`missed${arrived}`, { sum: money(amount_minor, currency), name: called(asked) })}</p><p class="soft">${say(`missed-why${arrived}`)}</p></div>
      <button class="do" onClick=${() => go("Detail", { id })}>${say(waits ? "show-again" : "see-payment")}</button>
      <button class="or" onClick=${() => setAnother(true)}>${say("another")}</button>
      <${Back} go=${go} text=${say("not-now")} /></section>`;
  }
  // Last: a full memory refuses it, and the payment was made.
  const keepPayee = () => keeps && keep({ author: asked.payee, name: asked.name ?? (asked.memo || called(asked)), link: uri });
  const pay = async () => {
    setBusy(true);
    try {
      const { id } = await ask("/v1/payments", { uri, amount_minor: asked.amount_minor ? null : minor, again: isPoster });
      await look();
      go("Detail", { id });
      keepPayee();
    } catch (refused) {
      setProblem(refused.message);
      setBusy(false);
    }
  };
  const payOnline = () => {
    go("Online", { payment: draft(asked, uri, minor, account, isPoster), begins: true });
    keepPayee();
  };
  const isKept = ownName(asked.payee) !== undefined;
  const see = () => (asked.paid ? go("Detail", { id: asked.paid }) : go("Online", { payment: online }));
  const earlier = paid && html`<button class="do" onClick=${see}>${say("see-payment")}</button>`;
  // The newer part of the limit ends the older one, until the bank gives the next.
  const parts = (balance.grants ?? []).map((it) => it.left_minor);
  const from = parts.findIndex((left) => left >= minor);
  const after = parts.slice(from).reduce((sum, left) => sum + left, 0) - minor;
  const many = minor > balance.left_minor ? "above-limit" : asked.amount_minor ? "too-much" : "too-much-at-once";
  let hint = wrong || (sum.trim() && minor === 0 && say("type-sum"));
  if (minor > most) hint = say(many, { sum: money(many === "above-limit" ? balance.left_minor : most, currency) });
  if (own && !account && minor > balance.left_minor) hint = say("needs-network", { sum: money(balance.left_minor, currency) });
  if (most === 0) hint = say(own?.digits ? "digits-first" : own?.frozen || balance.barred ? "stopped-why" : "no-limit-why");
  const isAsking = isAbove && account === undefined;
  if (isAsking) hint = "";
  if (canOnline) hint = isOnline ? "" : say("above-account", { sum: money(spendable(account, balance), currency) });
  if (isOver) hint = say("over", { time: clock(asked.expires) });
  if (asked.is_own) hint = say("refused-own");
  if (paid) hint = say("paid-before");
  return html`<section class="screen">
    <${Bar} title=${say("pay")} />
    <div class="middle"><p class="name">${called(asked)}</p>
      ${isKept && asked.name && asked.name !== called(asked) && html`<p>${asked.name}</p>`}
      <p class="soft small">${say(asked.name ? "name-checked" : isKept ? "own-name" : "name-unknown")}</p>
      ${asked.amount_minor
        ? html`<${Sum} minor=${asked.amount_minor} currency=${currency} />`
        : html`<label>${say("how-much", { currency: sign(currency) })}<input inputmode="decimal" value=${sum} onInput=${(it) => setSum(it.target.value)} /></label>`}
      <p>${asked.memo}</p>
      ${isPoster && !isKept && !isFull() && html`<label class="tick"><input type="checkbox" checked=${keeps} onChange=${(it) => setKeeps(it.target.checked)} />${say("keep")}</label>`}
      ${!hint && minor > 0 && from > 0 && html`<p class="soft small">${say("left-after", { sum: money(after, currency) })}</p>`}
      ${(isOnline || isAsking) && html`<p class="soft">${say(isOnline ? "online-why" : "joining")}</p>`}
      <${Problem} text=${problem || hint} /></div>
    ${isOnline && html`<button class="do" onClick=${payOnline}>${say("pay-online", { sum: money(minor, currency) })}</button>`}
    ${earlier || (minor > 0 && minor <= most && !isOver && !asked.is_own && html`<button class="do" disabled=${busy} onClick=${pay}>${say("pay-sum", { sum: money(minor, currency) })}</button>`)}
    <${Back} go=${go} text=${say("not-now")} />
  </section>`;
}

/** One payment and its life. */
export function Detail({ id, again, shown, payments, go, look }) {
  const [problem, setProblem] = useState("");
  const [shared, setShared] = useState(false);
  const payment = payments.find((it) => it.id === id);
  const { text, ended, disputed } = sureness(payment);
  // Whoever was refused has to hear of it before the money is free again.
  const [given, setGiven] = useState(again || shown || (payment.direction === "in" && ended));
  const waits = waitsForPayee(payment);
  const refund = async () => {
    const left = money(payment.amount_minor - payment.returned_minor, payment.currency);
    if (!confirm(say("refund-sure", { sum: left, name: called(payment) }))) return;
    try {
      const { id: refund } = await ask("/v1/refunds", { payment: id, returned_minor: payment.returned_minor });
      await look();
      go("Detail", { id: refund });
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const direction = payment.direction === "in" ? "from" : "to";
  const time = `${day(payment.time)}, ${clock(payment.time)}`;
  const share = async () => {
    const sum = money(payment.amount_minor, payment.currency);
    const what = payment.kind === "refund" ? say("refund") : payment.memo;
    const returned = payment.returned_minor > 0 && `${say("refund")}: ${money(payment.returned_minor, payment.currency)}`;
    const receipt = [`${sum} ${say(direction, { name: called(payment) })}`, what, time, text, returned, id].filter(Boolean).join("\n");
    try {
      await (navigator.share ? navigator.share({ text: receipt }) : navigator.clipboard.writeText(receipt));
      setShared(!navigator.share);
    } catch ({ name }) {
      // Whoever closes the list of apps shares with nobody.
      if (name !== "AbortError") setProblem(say("no-share"));
    }
  };
  const reason = (ended || payment.direction === "in") && html`<p class="soft">${why(payment)}</p>`;
  const verdict = ended
    ? html`<h2 class="name"><${Marks} payment=${payment} /> ${text}</h2>${reason}`
    : html`<${Marks} payment=${payment} big /><p class="soft">${text}</p>${reason}`;
  const who = say(direction, { name: called(payment) });
  // A sum that nobody got now does not look like one that somebody did.
  const parties = ended || again
    ? html`<p>${money(payment.amount_minor, payment.currency)} ${who}</p>`
    : html`<${Sum} less=${waits || given} minor=${payment.amount_minor} currency=${payment.currency} /><p class="name">${who}</p>`;
  if (waits || given) {
    const how = ended ? "show-refusal" : payment.direction === "out" ? "show-payee" : "show-payer";
    // The sale that this was held up for is still open.
    const sale = again && openSale();
    const done = () => {
      sale ? go("Ask", sale) : go("Home");
      putAway(id);
    };
    return html`<section class="screen">
      <${Bar} title=${time} />
      <div class="middle" role="status">${again && html`<p class="note problem">${say("had-before", { time: clock(payment.time) })}</p>`}
        ${ended && verdict}${parties}<${Handover} id=${id} state=${payment.state} text=${say(how)} /></div>
      <button key="done" class="do" onClick=${done}>${say("done")}</button></section>`;
  }
  // The button that ends it stays where and what it is while the payee answers: nobody presses another one by mistake.
  return html`<section class="screen">
    <${Bar} title=${time} />
    <div class="middle" role="status">${ended && verdict}${parties}
      <p>${payment.kind === "refund" ? say("refund") : payment.memo}</p>${!ended && verdict}
      ${payment.returned_minor > 0 && !ended && html`<p class="name">${say("refund")}: ${money(payment.returned_minor, payment.currency)}</p>`}
      <${Problem} text=${problem} /></div>
    ${payment.direction === "in" && payment.kind === "payment" && !ended && !disputed && payment.returned_minor < payment.amount_minor && html`<button class="or" onClick=${refund}>${say("give-back")}</button>`}
    ${!ended && html`<button class="or" onClick=${() => setGiven(true)}>${say(payment.direction === "out" ? "show-again" : "receipt-code")}</button>`}
    <button class="or" onClick=${share}>${say(shared ? "copied" : "receipt")}</button>
    <${Back} go=${go} to="History" text=${say("history")} />
    <button key="done" class="do" onClick=${() => go("Home")}>${say("done")}</button>
  </section>`;
}

// One payment and its life: its code while the other phone needs that, its receipt, and giving it back.

import { html, useEffect, useLayoutEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { billOf } from "/page/groups.js";
import { unlock } from "/page/lock.js";
import { back } from "/page/navigation.js";
import { Bar, Dock, Gap, Icon, Marks, ReportLink, Small, Sum, Yet } from "/page/parts.js";
import { payAgain, payeeOf } from "/page/payees.js";
import { called, isAccepted, isRefundable, latest, madeAt, memoOf, paidVia, shortfallOf, sureness, waitsForPayee, why } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import { platform } from "/page/platform.js";
import { spend } from "/page/purse.js";
import { Handover } from "/page/qr-code.js";
import { externalFeature, memberRails } from "/page/rails.js";
import { ReceiptLink } from "/page/receipts.js";
import { openSale, putAway } from "/page/sale.js";
import { Paid, Sealed, Slip } from "/page/slip.js";
import { asPayment, change } from "/page/wallet.js";
import { clock, day, decimals, money, readSum, say, sign } from "/page/words.js";

/** So long the seal is shown before the code is: where an answer may come by itself, and where none will. Milliseconds. */
const [SEALED, SEALED_AWAY] = [2500, 600];
/** The bank's counter numbers its payments with so many digits; those of phones have more. */
const OF_COUNTER = 32;

/** `isFresh` while its payer stands at the counter, `isSigned` in the moment after paying. A code that is read `again` paid before. */
export function Detail({ payment: before, list, own, balance, isAway, isNear, isFresh, isSigned, showsProof, searchSeconds, again, shown, go }) {
  const payment = latest(list, before);
  const { id, direction, kind, currency, amount_minor: minor, returned_minor: returned } = payment;
  const { text, sure, ended, disputed, pending } = sureness(payment);
  // Whoever was refused has to hear of it before the money is free again.
  const [given, setGiven] = useState(again || shown || (direction === "in" && ended));
  const [isSealed, setSealed] = useState(isSigned);
  const [share, problem] = useShare();
  const delivery = payment.slot ? undefined : platform.delivery?.(payment, own, searchSeconds);
  useEffect(() => {
    const timer = setTimeout(() => setSealed(false), delivery?.waitMs ?? ((isAway || showsProof) && (payment.slot || !isNear) ? SEALED_AWAY : SEALED));
    return () => clearTimeout(timer);
  }, []);
  // The bank's list does not mark a payment from a member bank, whose refund can stay pending. Its external payment does.
  useEffect(() => {
    if (direction === "in" && payment.ref?.length === OF_COUNTER && memberRails("member", "shard").length > 0) externalFeature?.update(payment.ref, false).catch(() => {});
  }, []);
  const waits = waitsForPayee(payment);
  // However its payer leaves the code, the next start does not return to it.
  useLayoutEffect(() => (waits && !isSealed ? () => putAway(id) : undefined), [waits && !isSealed]);
  if (waits && isSealed) return html`<${Sealed} payment=${payment} mine=${balance.name} text=${delivery?.sending}>
    ${delivery?.skip && html`<button class="or" onClick=${() => setSealed(false)}>${delivery.skip}</button>`}</${Sealed}>`;
  const time = `${day(madeAt(payment))}, ${clock(madeAt(payment))}`;
  const parties = `${money(minor, currency)} ${say(direction === "in" ? "from" : "to", { name: called(payment) })}`;
  const isUnseen = showsProof && isFresh && sure && !isAccepted(payment);
  if (waits || given || isUnseen) {
    const how = ended ? "show-refusal" : isUnseen ? "show-paid" : waits && isNear && !payment.slot ? "show-near" : direction === "out" ? "show-payee" : "show-payer";
    // The sale that this did not pay is still open.
    const sale = direction === "in" && (again || ended) && openSale();
    const done = () => go(sale ? "Ask" : "Home");
    const stands = waits ? html`<${Yet}><${Icon} name="wait" />${say(pending ? "not-returned" : "sent")}</${Yet}>${pending && html`<p class="small">${text}</p>`}` : html`<b><${Marks} payment=${payment} /> ${(ended || isUnseen) && text}</b>`;
    return html`<section class="screen"><${Bar} title=${parties} />
      <div class="middle" role="status">${again && html`<${Yet}>! ${say("match-seen")}</${Yet}><p class="small">${say("had-before", { time: clock(payment.time) })}${sale && ` ${say("match-open")}`}</p>`}
        <${Handover} id=${id} slot=${payment.slot} state=${payment.state} text=${(waits && delivery?.fallback) || say(how, { name: called(payment) })}>${stands}${ended && html`<p class="small">${why(payment)}</p>`}</${Handover}></div>
      <${Dock}>${waits && html`<button class="or" onClick=${() => go("Scan", { isPayer: true, slot: payment.slot })}>${say("scan-answer")}</button>`}
        <button key="done" class="do" onClick=${done}>${say("done")}</button></${Dock}></section>`;
  }
  const bill = billOf(payment.hold) && html`<button class="text" onClick=${() => go("Groups", { reference: payment.hold })}>${say("to-bill")}</button>`;
  const code = bill || (id && !ended && !payment.isArchived && html`<button class="text" onClick=${() => setGiven(true)}>${say(direction === "out" ? "show-again" : "receipt-code")}</button>`);
  const receipt = sure && html`<${ReceiptLink} payment=${payment} own=${own} go=${go} />`;
  if (isFresh && sure && direction === "out" && kind === "payment") return html`<${Paid} payment=${payment} own=${own} balance=${balance} go=${go}>${receipt}${code}</${Paid}>`;
  return html`<section class="screen"><${Bar} title=${time}><button class="text" onClick=${() => go("History")}>${say("history")}</button></${Bar}>
    <${Slip} name=${say(direction === "in" ? "from" : "to", { name: called(payment) })} seal=${called(payment)} about=${paidVia(payment)}>
      <div role="status" class="lines">${(ended || disputed) && html`<${Yet}>${sureness(payment).marks} ${ended ? text : say("under-review")}</${Yet}>`}
        ${pending && html`<${Yet}><${Icon} name="wait" />${say("not-returned")}</${Yet}>`}
        <${Sum} minor=${minor} currency=${currency} kind=${ended ? "gone" : ""} /><p>${kind === "refund" ? !pending && say("refund") : memoOf(payment)}</p>
        ${!ended && html`<p>${!disputed && html`<${Marks} payment=${payment} /> `}${text} ${!id && sure && direction === "out" && kind === "payment" && say(payment.isOlder ? "paid-older" : "paid-online")}</p>`}
        ${(ended || (direction === "in" && !sure && !disputed && !pending && !sureness(payment).owed)) && html`<p class="soft">${why(payment)}</p>`}
        ${shortfallOf(payment) && html`<p class="lead">${shortfallOf(payment)}</p>`}
        ${returned > 0 && !ended && html`<p class="lead">${say("refund")}: ${money(returned, currency)}</p>`}</div>
      <${Problem} text=${problem} /></${Slip}>
    <div class="links">${isRefundable(payment) && html`<button class="text" onClick=${() => go("Refund", { payment })}>${say("give-back")}</button>`}${receipt}${code}
      ${own && (id || payment.ref) && html`<${ReportLink} payment=${payment} go=${go} />`}</div>
    <${Dock}><${Small} icon="share" text=${say("receipt")} onClick=${() => share.receipt(payment, balance, own)} />
      ${own && payeeOf(payment) && sure && html`<button class="or" onClick=${() => payAgain(payeeOf(payment), go)}>${say("pay-again")}</button>`}
      <button key="done" class="do" onClick=${() => go(direction === "in" && disputed && openSale() ? "Ask" : "Home")}>${say("done")}</button></${Dock}></section>`;
}

/**
 * Gives back all of a payment, or a part. What was returned before is that of the moment when it was opened: two taps return once.
 * `rail` is set for a payment from another system, whose refund is an external payment and can stay pending.
 */
export function Refund({ payment, initial, rail, list, account, balance, go }) {
  const { id, ref, currency, returned_minor: before } = payment;
  const left = payment.amount_minor - before;
  const [offered, unit] = [initial ?? left, 10 ** decimals(currency)];
  const [text, setText] = useState((offered / unit).toFixed(offered % unit ? decimals(currency) : 0));
  const [{ isBusy, problem }, setState] = useState({});
  let [minor, wrong] = [0, ""];
  try {
    minor = readSum(text, currency);
    if (minor === 0 || minor > left) wrong = say("refund-most", { sum: money(left, currency) });
  } catch (refused) {
    wrong = refused.message;
  }
  if (!id && !account && !isBusy && !problem) wrong = say("refund-away");
  // The bank credits a sale before it takes its refund.
  const most = balance.can_pay_minor + (id ? Math.max(0, (payment.pending_minor ?? 0) - before) : 0);
  const isShort = !isBusy && !problem && !wrong && minor > most;
  if (id && !isBusy && !problem && !wrong && balance.withheld_minor > 0 && minor > balance.left_minor) wrong = say("above-takings", { sum: money(balance.left_minor, currency) });
  else if (isShort && account) wrong = say("above-account", { sum: money(most, currency) });
  // An offline refund that has failed leaves `before` as it was, and may be signed anew.
  const [opened] = useState(Date.now);
  const key = `back-${ref ?? `${id}-${opened}`}-${before}-${minor}${rail?.failures ? `-${rail.failures}` : ""}`;
  const post = () => spend(`/v1/payments/${ref}/refunds`, { amount_minor: minor }, key);
  const refund = async () => asPayment((await change("refunds", { payment: id ?? ref, amount_minor: minor, key })).payment);
  const give = () => {
    setState({ isBusy: true });
    const failed = ({ status, code, message }) => setState({ problem: status === 0 || code === "outcome-unknown" ? say("refund-silent") : code === "funds" ? say("counter-funds") : message });
    if (rail) unlock(minor).then(post).then((made) => rail.show(made.refund), failed);
    else unlock(minor).then(refund).then((made) => go("Detail", { payment: made, isSigned: true }), failed);
  };
  return html`<section class="screen"><${Bar} title=${say("give-back")} />
    <${Slip} name=${called(latest(list, payment))} about=${say("has-paid", { sum: money(payment.amount_minor, currency), day: day(payment.time) })}>
      <label>${say("how-much", { currency: sign(currency) })}<input class="large" inputmode="decimal" value=${text} onFocus=${(it) => it.target.select()} onInput=${(it) => setText(it.target.value)} /></label>
      <p class="soft small">${before > 0 ? `${say("refund")}: ${money(before, currency)}` : say("refund-part")}</p>
      ${isShort && !account && !wrong && html`<p role="status"><b>${say("refund-short", { sum: money(most, currency) })}</b></p>`}<${Problem} text=${wrong || problem} /></${Slip}>
    <${Dock}><button class="or" onClick=${back}>${say("not-now")}</button>
      ${wrong ? html`<${Gap} />` : html`<button class="do sign" disabled=${isBusy} onClick=${give}>${say("refund-do", { sum: money(minor, currency) })}</button>`}</${Dock}></section>`;
}

// Reads money off another phone's screen: an offline payment, its payee's receipt, or the bank's receipt for an online payment.

import { useRef, useState } from "/page/vendor/preact.js";
import { markTold } from "/page/arrived.js";
import { askKey } from "/page/family.js";
import { loadFeature } from "/page/lazy.js";
import { spoken, sureness } from "/page/payment.js";
import { isReceipt, recordReceipt } from "/page/receipts.js";
import { hasOtherPhones } from "/page/recovery-cards.js";
import { warning, withEarlier } from "/page/sale-check.js";
import { idOf, matchSale } from "/page/sale-match.js";
import { noteArrivals, openSale } from "/page/sale.js";
import { speakAloud } from "/page/sound.js";
import { money, say } from "/page/words.js";

/** @type {{ text?: string, payment?: any }} The last code that was read, and its payment. */
const last = {};

/**
 * Returns `read`, which takes one code and says whether that was enough, and a text about its `progress`.
 * @param {any} props The wallet's state. `slot` names a delegate key.
 * @param {import("./platform.js").Go} go
 */
export function useCollect({ own, payments, list, received, look, slot }, go) {
  const [progress, setProgress] = useState("");
  // A running camera keeps the `read` that it began with.
  const latest = Object.assign(useRef(null), { current: list });
  const [codes] = useState(() => new Set());
  const [known] = useState(() => new Set(payments.filter((/** @type {any} */ it) => it.direction === "in" && sureness(it).sure).map(idOf)));

  /** @type {(payment: any, sale: any, facts: object) => void} */
  const present = (scanned, sale, facts) => {
    const payment = withEarlier(scanned, sale, latest.current);
    const verdict = matchSale(payment, sale, { ...facts, isScanned: true });
    if (verdict === "paid" || verdict === "no-sale") return received({ ...payment, isScanned: true }, verdict === "paid" && sale);
    // Its payer may only want the receipt.
    if (verdict === "seen" && payment.id) return go("Detail", { payment, again: true });
    if (verdict.startsWith("too-")) noteArrivals([payment]);
    if (verdict !== "seen") speakAloud(`${warning(verdict, payment, sale)}. ${spoken(money(payment.amount_minor, payment.currency), payment)}`);
    go("CheckPayment", { payment, verdict, sale });
  };

  /** @param {string} text */
  const read = async (text) => {
    // The payment may end the sale by itself before it is presented.
    const sale = openSale();
    if (isReceipt(text)) {
      const { payment, ...facts } = await recordReceipt(text);
      look();
      present(payment, sale, facts);
      return true;
    }
    const { payment: id, read: count, of } = await askKey(slot, "/v1/codes", { text });
    codes.add(text);
    const payment = id && (await askKey(slot, `/v1/payments/${id}`));
    // The other parts of a payment, and what explains it, are in the codes that follow.
    const isDecided = payment?.kind === "payment" && (sureness(payment).sure || (sureness(payment).ended && !payment.parts));
    if (count < of && !isDecided) {
      setProgress(say("part", { read: count, of }));
      return false;
    }
    setProgress("");
    if (!payment) {
      // A receipt says nothing new when it is read once more.
      const collected = last.text !== text && own?.online && await loadFeature("orders").then((it) => it.submitCodes(codes)).catch(() => {});
      if (last.text === text) go("Detail", { payment: last.payment, isFresh: true });
      else if (collected?.order) go("OrderCollected", collected);
      else throw new Error(say(hasOtherPhones() ? "for-other-phone" : "for-others"));
      return true;
    }
    Object.assign(last, { text, payment });
    const isIncome = payment.direction === "in" && sureness(payment).sure;
    if (isIncome) markTold(id);
    await look();
    if (isIncome) present(payment, sale, { isKnown: known.has(id) });
    else go("Detail", { payment, isFresh: true });
    return true;
  };
  return { read, progress };
}

// Bank receipts: the bank's signed code for an online payment. The payer shows it, and a shop verifies it without a network.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { markTold } from "/page/arrived.js";
import { Copy, Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { atCounter } from "/page/online.js";
import { Back, Bar, Dock, Marks, Sum } from "/page/parts.js";
import { bankNow, called } from "/page/payment.js";
import { Code } from "/page/qr-code.js";
import { FRESH_S, isAddressed } from "/page/sale-match.js";
import { openSale } from "/page/sale.js";
import { clock, day, has, say } from "/page/words.js";

/** @typedef {{ ref: string, code: string, amount_minor: number, currency: string }} Receipt */

/** The storage key of the payer's latest receipts. */
const STORED = "receipts";
const STORED_MAX = 30;
/** Ends the link of a wallet that reads receipts. Every parser of links stops at the dot. */
const READS_RECEIPTS = ".R";
/** Follows that while the wallet is offline, so that the payer's wallet shows its proof. */
const IS_OFFLINE = ".O";
/** The length of an online payment's ID. Offline payments have longer ones, and their own codes. */
const ID_LENGTH = 32;

/** @param {string} text */
export const isReceipt = (text) => /RECEIPT:[A-Z2-7]{16}/i.test(text);

/** @param {string} uri A request of this wallet. Only links to a bank are marked: a bare `HUNDI:` code may be parsed strictly. */
export const tillLink = (uri, isOffline = false) =>
  (uri.includes("#") && !uri.startsWith("pay=") ? uri + READS_RECEIPTS + (isOffline ? IS_OFFLINE : "") : uri);

/** @param {string} uri */
export const readsReceipts = (uri) => /#\S+\.R\b/i.test(uri);

/** @returns {Receipt[]} */
const stored = () => JSON.parse(storage.getItem(STORED) ?? "[]");

/** @type {(ref: string) => Promise<Receipt>} */
async function fetchReceipt(ref) {
  const receipt = { ...(await atCounter(`/v1/payments/${ref}/receipt`)), ref };
  storage.setItem(STORED, JSON.stringify([receipt, ...stored().filter((it) => it.ref !== ref)].slice(0, STORED_MAX)));
  return receipt;
}

/**
 * Returns a payment's stored receipt. If there is none and it `isWanted`, fetches it, and retries when `attempt` changes.
 * @param {string} ref
 * @param {boolean} isWanted
 * @param {unknown} attempt
 * @returns {{ receipt?: Receipt, error?: { status: number, code?: string, message: string } }}
 */
function useReceipt(ref, isWanted, attempt) {
  const [state, setState] = useState(() => ({ receipt: stored().find((it) => it.ref === ref) }));
  useEffect(() => {
    if (!isWanted || state.receipt) return;
    let isCurrent = true;
    setState({});
    fetchReceipt(ref).then((receipt) => setState({ receipt }), (error) => isCurrent && setState({ error }));
    return () => { isCurrent = false; };
  }, [isWanted, attempt]);
  return state;
}

/** Leads to a payment's receipt, if it has one. A fresh payment's is fetched at once, while the network lasts. */
export function ReceiptLink(/** @type {any} */ { payment, own, go }) {
  const { ref, direction, kind, state, voucher, returned_minor: returned } = payment;
  const exists = ref?.length === ID_LENGTH && direction === "out" && kind === "payment" && state === "settled" && !voucher && !returned;
  const { error } = useReceipt(ref, exists && bankNow(own) - payment.time < FRESH_S, own?.online);
  return exists && error?.code !== "no-wallet"
    && html`<button class="text" onClick=${() => go("ShowReceipt", { payment })}>${say("receipt-show")}</button>`;
}

/** The payer's screen, for the shop to scan. */
export function ShowReceipt(/** @type {any} */ { payment, own, showsProof, go }) {
  const { receipt, error } = useReceipt(payment.ref, true, own?.online);
  const word = error?.status === 0 ? "receipt-needs-network" : `receipt-${error?.code}`;
  return html`<section class="screen"><${Bar} title=${say("to", { name: called(payment) })} />
    <div class="middle" role="status">${!receipt && !error && html`<p class="soft">${say("joining")}</p>`}
      <${Problem} text=${has(word) ? say(word) : error?.message} />
      ${receipt && html`<div class="bill"><div class="stub"><${Sum} minor=${receipt.amount_minor} currency=${receipt.currency} />
            <p class="small"><${Marks} payment=${payment} /> ${payment.hold ? say("receipt-whole-bill") : when(payment)}</p></div>
          <${Code} text=${receipt.code} name=${say("payment-code")} /></div>
        <div><p class="lead">${showsProof ? say("show-paid", { name: called(payment) }) : say("hold")}</p><p class="soft small">${say("receipt-if-unread")}</p></div>
        <div class="links"><${Copy} text=${receipt.code} label=${say("copy-text")} /></div>`}</div>
    <${Dock}>${error && html`<button class="or" onClick=${() => go("ShowReceipt", { payment, showsProof })}>${say("ask-again")}</button>`}
      <${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
}

/** @param {{ time: number }} payment */
const when = ({ time }) => `${day(time)}, ${clock(time)}`;

/**
 * Verifies a scanned receipt and adds its payment to the list. `isForeign` says that it pays a request that this device did not make.
 * @param {string} text
 */
export async function recordReceipt(text) {
  const { payment: ref, pays_request: paysRequest, is_shared: isShared, age_s: age, name, ...fields } =
    await ask("/v1/receipts/verify", { text });
  const sale = openSale();
  const memo = isAddressed(fields, sale) ? sale.memo : "";
  const payment = { ...fields, ref, name: name ?? undefined, memo, direction: "in", kind: "payment", state: "settled", returned_minor: 0 };
  markTold(ref);
  const { was_listed: isKnown } = await ask("/v1/wallet/receipts", { text, memo });
  return { payment, isKnown, isShared, isOld: age > FRESH_S, isForeign: Boolean(fields.request) && !paysRequest };
}

// Decides what an incoming payment means for the open sale. Every screen and every route asks here, so that only the money that was
// asked for turns the till green.

/**
 * @typedef {{ id?: string, ref?: string, kind: string, request?: string | null, amount_minor: number, returned_minor?: number,
 *   time?: number, signed_at?: number, earlier?: Payment[] }} Payment `earlier` are its payer's other payments towards the sale.
 * @typedef {{ request: { request: string, amount_minor?: number | null }, replaced?: string[], time?: number, arrivals?: string[] }} Sale
 *   `replaced` are the IDs of its earlier requests, and `arrivals` those of the payments that arrived while it was open.
 * @typedef {"paid" | "no-sale" | "unconfirmed" | "too-little" | "too-much" | "other-sale" | "earlier" | "seen" | "refund"
 *   | "any-till"} Verdict
 */

/** How the ID of a request for one sale begins. A code on the wall has another beginning. */
const ONE_SALE = "707274";
/** An older payment is not for the purchase that is being made now. */
export const FRESH_S = 600;

/** @param {{ request?: string | null }} payment A payment, or a decoded request. */
export const isForOneSale = (payment) => Boolean(payment.request?.startsWith(ONE_SALE));

/** @type {(payment: { request?: string | null }, sale?: Sale | null) => boolean} Whether it pays one of the sale's own requests. */
export const isAddressed = ({ request }, sale) => Boolean(sale && request && [sale.request.request, ...sale.replaced ?? []].includes(request));

/** @param {Payment} payment The device's payments have an `id`, and the account's a `ref`. */
export const idOf = (payment) => payment.id ?? payment.ref ?? "";

/** @param {Payment} payment */
export const paidInAll = ({ amount_minor: minor, earlier = [] }) => earlier.reduce((sum, it) => sum + it.amount_minor, minor);

/**
 * A payment to a wall code or a number names no sale. It counts if the shop has scanned it off this customer's screen, and is
 * `unconfirmed` if it arrived by itself, because anybody may have sent it.
 * @param {Payment} payment
 * @param {Sale | null | undefined} sale
 * @param {{ isScanned?: boolean, isKnown?: boolean, isOld?: boolean, isForeign?: boolean, isShared?: boolean }} facts `isKnown` if the
 *   shop had it before this scan, `isOld` if the bank's receipt says so, `isForeign` if it pays a request of another till, and
 *   `isShared` if the other tills accept its receipt too.
 * @returns {Verdict}
 */
export function matchSale(payment, sale, { isScanned = false, isKnown = false, isOld = false, isForeign = false, isShared = false } = {}) {
  const [isOwn, asked] = [isAddressed(payment, sale), sale?.request.amount_minor];
  if (isOwn && payment.amount_minor === asked) return "paid";
  if (!isOwn) {
    if (payment.returned_minor || (isKnown && !sale?.arrivals?.includes(idOf(payment)))) return "seen";
    if (payment.kind === "refund") return asked ? "refund" : "no-sale";
    if (isForeign || (sale && isForOneSale(payment))) return "other-sale";
    if (isOld || payment.signed_at || Number(payment.time) < Number(sale?.time) - FRESH_S) return "earlier";
    if (isShared) return "any-till";
    if (!sale) return "no-sale";
  }
  if (asked && paidInAll(payment) !== asked) return paidInAll(payment) < asked ? "too-little" : "too-much";
  return isOwn || isScanned ? "paid" : "unconfirmed";
}

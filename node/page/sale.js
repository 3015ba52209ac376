// The sale that is open: one request until it is paid or taken back, whatever becomes of the page meanwhile.

import { ask, phone } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { bankNow } from "/page/payment.js";

const KEPT = "sale";

/** The last unpaid sale, even if its request has expired. */
export const storedSale = () => JSON.parse(storage.getItem(KEPT) ?? "null");

/** The request that waits to be paid, with what it is for; nothing when there is none. */
export function openSale() {
  const sale = storedSale();
  return sale && sale.request.expires > bankNow({ clock_ahead_s: sale.ahead }) ? sale : null;
}

const RESTS = "sale-rests";
const RESTS_MAX = 300;

/** The latest requests for the rest of a sale, as pairs of request ID and sale ID. */
export const restRequests = () => JSON.parse(storage.getItem(RESTS) ?? "[]");

/** Creates a request. A wallet without a link to its bank makes bare codes, which need its name added. */
export async function createRequest(terms) {
  const request = await ask("/v1/requests", terms);
  return /^hundi:/i.test(request.uri) ? { ...request, ...(await ask("/v1/requests/name", { uri: request.uri })) } : request;
}

/** Asks for a sum, which may be the rest of a `whole` sale. */
export async function begin(minor, memo, whole) {
  const sale = { request: await createRequest({ amount_minor: minor || null, memo }), memo, whole, time: bankNow() };
  leave();
  // The request expires by the bank's clock.
  sale.ahead = (await phone())?.clock_ahead_s;
  if (whole) storage.setItem(RESTS, JSON.stringify([...restRequests(), [sale.request.request, whole.id]].slice(-RESTS_MAX)));
  storage.setItem(KEPT, JSON.stringify(sale));
  return sale;
}

/** Whether a payment is that of a request: whoever pays less by its number has not paid it. */
export const pays = (payment, request) => payment.request === request.request && payment.amount_minor >= (request.amount_minor ?? 0);

/** How the ID of a request for one sale begins. A code on the wall has another beginning. */
const ONE_SALE = "707274";
export const isForOneSale = (payment) => Boolean(payment.request?.startsWith(ONE_SALE));
export const isOtherSale = (payment, sale) => isForOneSale(payment) && payment.request !== sale.request.request;

export const end = () => storage.removeItem(KEPT);

/** Records that its code was shown offline, so that a customer may pay it unseen. */
export const markOffline = () => storedSale() && storage.setItem(KEPT, JSON.stringify({ ...storedSale(), isOffline: true }));

const LEFT = "left-sales";
const LEFT_MAX = 20;

/** The offline sales that the shop has moved on from. They can still be paid. */
export const leftSales = () => JSON.parse(storage.getItem(LEFT) ?? "[]");
const otherLeft = ({ request }) => leftSales().filter((it) => it.request.request !== request.request);

/** Moves on to the next customer without cancelling. */
export function leave() {
  const sale = storedSale();
  if (sale?.isOffline && sale.request.amount_minor) storage.setItem(LEFT, JSON.stringify([...otherLeft(sale), { time: bankNow(), ...sale }].slice(-LEFT_MAX)));
  end();
}

/** Makes a sale that was left the open one again. */
export function resume(sale) {
  leave();
  storage.setItem(KEPT, JSON.stringify(sale));
  return sale;
}

/** Ends it, and has the bank refuse further online payments. The device still accepts offline ones: sale-cards.js asks about them. */
export function close(sale) {
  end();
  storage.setItem(LEFT, JSON.stringify(otherLeft(sale)));
  storage.setItem(WITHDRAWN, JSON.stringify([...withdrawn(), sale.request.request]));
  tellWithdrawn();
}

export function cancel(sale) {
  close(sale);
  storage.setItem(CANCELLED, JSON.stringify([...cancelled(), sale.request.request].slice(-CANCELLED_MAX)));
}

const CANCELLED = "cancelled";
/** So many cancelled sales are remembered. */
const CANCELLED_MAX = 100;

/** The sales that somebody has cancelled. The bank's counter takes money for one until it has heard of that. */
export const cancelled = () => JSON.parse(storage.getItem(CANCELLED) ?? "[]");

const WITHDRAWN = "withdrawn";
const withdrawn = () => JSON.parse(storage.getItem(WITHDRAWN) ?? "[]");

/** Tells the bank what was taken back, so that its counter takes no money for it; without a network the next time. */
export async function tellWithdrawn() {
  for (const request of withdrawn()) {
    try {
      await ask("/v1/account/withdrawn", { about: request });
    } catch ({ status }) {
      if (status === 0) return;
    }
    storage.setItem(WITHDRAWN, JSON.stringify(withdrawn().filter((it) => it !== request)));
  }
}

const PUT_AWAY = "put-away";

/** Whoever has put a code away does not find it again at the next start. */
export const putAway = (payment) => storage.setItem(PUT_AWAY, payment);
export const isPutAway = (payment) => storage.getItem(PUT_AWAY) === payment;

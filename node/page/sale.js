// The sale that is open: one request until it is paid or taken back, whatever becomes of the page meanwhile.

import { ask, phone } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { bankNow, waitsForPayee } from "/page/payment.js";
import { idOf } from "/page/sale-match.js";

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

/** Asks for a sum, which may be the rest of a `whole` sale. It inherits the `earlier` arrivals that were not counted. */
export async function begin(minor, memo, whole, earlier = []) {
  const arrivals = earlier.filter((it) => !isPartPayment(it));
  const sale = { request: await createRequest({ amount_minor: minor || null, memo }), memo, whole, arrivals, time: bankNow() };
  leave();
  // The request expires by the bank's clock.
  sale.ahead = (await phone())?.clock_ahead_s;
  if (whole) storage.setItem(RESTS, JSON.stringify([...restRequests(), [sale.request.request, whole.id]].slice(-RESTS_MAX)));
  storage.setItem(KEPT, JSON.stringify(sale));
  return sale;
}

const ARRIVALS_MAX = 20;

/** Notes payments that arrive during the sale. They may be meant for it. */
export function noteArrivals(payments) {
  const sale = storedSale();
  if (sale && payments.length > 0) storage.setItem(KEPT, JSON.stringify({ ...sale, arrivals: [...sale.arrivals ?? [], ...payments.map(idOf)].slice(-ARRIVALS_MAX) }));
}

const PARTS = "sale-parts";

/** The latest payments that paid only a part of a sale, each as its ID, the sale's ID and its amount. */
export const partPayments = () => JSON.parse(storage.getItem(PARTS) ?? "[]");

export const isPartPayment = (id) => partPayments().some(([other]) => other === id);

/** Counts a payment towards a `whole` sale, once. */
export function countTowards(whole, payment) {
  payment.earlier?.forEach((it) => countTowards(whole, it));
  const others = partPayments().filter(([id]) => id !== idOf(payment));
  storage.setItem(PARTS, JSON.stringify([...others, [idOf(payment), whole.id, payment.amount_minor]].slice(-RESTS_MAX)));
}

/** Ends a sale that a payment has paid. The bank is told, unless the device has taken a payment for this very request. */
export function complete(sale, payment) {
  const isAddressed = payment.request === sale.request.request;
  if ((sale.whole && !isAddressed) || payment.earlier?.length) countTowards(sale.whole ?? { id: sale.request.request }, payment);
  if (payment.id && isAddressed) forget(sale);
  else close(sale);
}

const end = () => storage.removeItem(KEPT);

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

function forget(sale) {
  end();
  storage.setItem(LEFT, JSON.stringify(otherLeft(sale)));
}

/** Ends it, and has the bank refuse further online payments. The device still accepts offline ones: sale-cards.js asks about them. */
function close(sale) {
  forget(sale);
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

/** For how long after paying somebody is still at the counter, seconds. */
export const SAME_PURCHASE_S = 600;

/** The payment that was just made, if its payer has not left its code yet. */
export function interrupted(payments) {
  const last = payments.find(waitsForPayee);
  return last && last.id !== storage.getItem(PUT_AWAY) && Math.abs(bankNow() - last.time) < SAME_PURCHASE_S ? last : undefined;
}

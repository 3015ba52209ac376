// The open sale. It lasts until it is paid or ended, whatever becomes of the page, and outlives the requests that ask for it.

import { ask } from "/page/device.js";
import { storage, storedList } from "/page/fallback-storage.js";
import { bankNow, waitsForPayee } from "/page/payment.js";
import { oweChange } from "/page/sale-change.js";
import { idOf, isAddressed } from "/page/sale-match.js";

const KEPT = "sale";

/** The sale that waits to be paid, or null. Its request may have expired. */
export const openSale = () => JSON.parse(storage.getItem(KEPT) ?? "null");
const store = (sale) => storage.setItem(KEPT, JSON.stringify(sale));
const update = (change) => openSale() && store({ ...openSale(), ...change(openSale()) });

/** Requests for the rest of a sale, as pairs of request ID and sale ID. */
export const restRequests = storedList("sale-rests", 300);
/** Requests that have replaced others, each with the first one's ID. */
export const renewals = storedList("sale-renewals", 300);
/** Payments that paid only a part of a sale, each as its ID, the sale's ID and its amount. */
export const partPayments = storedList("sale-parts", 300);
/** Payments that their payers' clocks date before their sales, each as its ID and the sale's time. */
export const saleTimes = storedList("sale-times", 300);
/** The offline sales that the shop has moved on from. They can still be paid. */
export const leftSales = storedList("left-sales", 20);
/** The requests of cancelled sales. The bank's counter takes money for one until it has heard of that. */
export const cancelled = storedList("cancelled", 300);
/** The requests that the bank has yet to hear are closed. */
const withdrawn = storedList("withdrawn", Infinity);

/** Creates a request. A wallet without a link to its bank makes bare codes, which need its name added. */
export async function createRequest(terms) {
  const request = await ask("/v1/requests", terms);
  return /^hundi:/i.test(request.uri) ? { ...request, ...(await ask("/v1/requests/name", { uri: request.uri })) } : request;
}

/** Asks for a sum. As the rest of a `whole` sale, it cancels the sale that it `replaces`, and inherits the arrivals that were not counted. */
export async function begin(minor, memo, whole, replaces) {
  const request = await createRequest({ amount_minor: minor || null, memo });
  if (replaces) cancel(replaces);
  else leave();
  if (whole) restRequests.add([request.request, whole.id]);
  store({ request, memo, whole, arrivals: replaces?.arrivals?.filter((it) => !isPartPayment(it)) ?? [], time: replaces?.time ?? bankNow() });
}

/** So many replaced requests still pay their sale. The first is always among them. */
const REPLACED_MAX = 50;

/** Gives a sale a new request, because its own has expired or was used by a refused payment. */
export async function renew({ request: old, memo, whole, replaced = [] }) {
  const request = await createRequest({ amount_minor: old.amount_minor, memo });
  if (openSale()?.request.request !== old.request) return;
  const [first, ...later] = [...replaced, old.request];
  update(() => ({ request, replaced: [first, ...later.slice(-REPLACED_MAX)] }));
  renewals.add([request.request, first]);
  if (whole) restRequests.add([request.request, whole.id]);
  if (old.expires >= bankNow()) withdraw(old);
}

const ARRIVALS_MAX = 20;

/** Notes payments that arrive during the sale. They may be meant for it. */
export const noteArrivals = (payments) =>
  payments.length > 0 && update(({ arrivals = [] }) => ({ arrivals: [...new Set([...arrivals, ...payments.map(idOf)])].slice(-ARRIVALS_MAX) }));

/** Notes that a payment, with its payer's earlier ones, is not for the sale. */
export function decline(payment) {
  const ids = [payment, ...payment.earlier ?? []].map(idOf);
  update(({ arrivals = [] }) => ({ arrivals: arrivals.filter((it) => !ids.includes(it)) }));
}

export const isPartPayment = (id) => partPayments.all().some(([other]) => other === id);

/** Counts a payment towards a `whole` sale, once. */
export function countTowards(whole, payment) {
  payment.earlier?.forEach((it) => countTowards(whole, it));
  partPayments.remove(([id]) => id === idOf(payment));
  partPayments.add([idOf(payment), whole.id, payment.amount_minor]);
}

/** Ends a sale that a payment has paid. The bank is told, unless the device has taken a payment for this very request. */
export function complete(sale, payment) {
  if ((sale.whole && !isAddressed(payment, sale)) || payment.earlier?.length) countTowards(sale.whole ?? { id: sale.request.request }, payment);
  if (payment.signed_at < sale.time) saleTimes.add([idOf(payment), sale.time]);
  oweChange([payment, ...payment.earlier ?? []], sale.request.amount_minor);
  if (payment.id && payment.request === sale.request.request) forget(sale);
  else close(sale);
}

/** Records that its code was shown offline, so that a customer may pay it unseen. */
export const markOffline = () => update(() => ({ isOffline: true }));

/** Whether two states are of the same sale. */
const isSame = (one, other) => isAddressed(one.request, other) || isAddressed(other.request, one);

/** Moves on to the next customer without cancelling. */
export function leave() {
  const sale = openSale();
  if (!sale) return;
  forget(sale);
  if (sale.isOffline && sale.request.amount_minor) leftSales.add({ time: bankNow(), ...sale });
}

/** Makes a sale that was left the open one again. */
export function resume(sale) {
  leave();
  leftSales.remove((it) => isSame(it, sale));
  store(sale);
}

function forget(sale) {
  if (openSale() && isSame(openSale(), sale)) storage.removeItem(KEPT);
  leftSales.remove((it) => isSame(it, sale));
}

/** Has the bank refuse further online payments. The device still accepts offline ones: sale-cards.js asks about them. */
function withdraw({ request }) {
  withdrawn.add(request);
  tellWithdrawn();
}

function close(sale) {
  const { request } = openSale() && isSame(openSale(), sale) ? openSale() : sale;
  forget(sale);
  withdraw(request);
}

export function cancel(sale) {
  close(sale);
  cancelled.add(...sale.replaced ?? [], sale.request.request);
}

/** Tells the bank what was taken back, so that its counter takes no money for it; without a network the next time. */
export async function tellWithdrawn() {
  for (const request of withdrawn.all()) {
    try {
      await ask("/v1/account/withdrawn", { about: request });
    } catch ({ status }) {
      if (status === 0) return;
    }
    withdrawn.remove((it) => it === request);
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

// Paying a merchant's order or payment link.

export { OrderSigned } from "/page/features/orders/offline.js";
export { Order } from "/page/features/orders/order.js";
export { OrderPaid } from "/page/features/orders/paid.js";

export const hasStyles = true;

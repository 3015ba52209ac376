// Paying a merchant's order or payment link.

export { OrderSigned } from "/page/features/orders/offline.js";
export { Order } from "/page/features/orders/order.js";
export { OrderPaid } from "/page/features/orders/paid.js";
export { OrderCollected, submitCodes } from "/page/features/orders/till.js";

export const hasStyles = true;

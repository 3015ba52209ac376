// External payments: adding money, withdrawals, airtime, other systems' QR codes, payments to member banks, and savings.

export { cards, entryPoints, merge, savingsEntryPoints, savingsText, stepText } from "/page/features/external/activity.js";
export { follow, update } from "/page/features/external/api.js";
export { ExternalConfirm, ExternalSend } from "/page/features/external/confirm.js";
export { AddMoney, Airtime, ForeignCode, Withdraw } from "/page/features/external/forms.js";
export { PayMember, findElsewhere, quoteCode, unfinishedSale } from "/page/features/external/members.js";
export { ExternalReceipt } from "/page/features/external/receipt.js";
export { followSavings } from "/page/features/external/savings-api.js";
export { FromSavings, SavingsSend, SavingsSweep, ToSavings } from "/page/features/external/savings.js";

export const hasStyles = true;

// The screens that are loaded on demand.

import { lazyScreen, loadFeature } from "/page/lazy.js";
import { loadExternal } from "/page/rails.js";
import { loadDecoder } from "/page/scan.js";

/** The screens that each feature or module exports. `go(name, props)` opens one. */
const FEATURES = {
  "/page/account.js": ["Account"],
  "/page/again.js": ["Again"],
  "/page/cash-day.js": ["CashDay"],
  "/page/evening.js": ["Evening"],
  "/page/history.js": ["History"],
  "/page/laptop.js": ["Laptop"],
  "/page/limit.js": ["Limit"],
  "/page/notify.js": ["Notify"],
  "/page/recovery.js": ["Recovery"],
  "/page/report.js": ["Report"],
  "/page/saved-payees.js": ["People", "Person"],
  "/page/vouchers.js": ["NewVoucher", "Voucher", "Vouchers"],
  "/page/groups": ["Groups"],

  advance: ["Advance"],

  aliases: ["Alias", "Aliases", "ConfirmPayee", "NewAlias", "PayTo", "RotateAlias"],

  external: ["AddMoney", "Airtime", "ExternalConfirm", "ExternalReceipt", "ExternalSend", "ForeignCode", "FromSavings", "PayMember", "SavingsSend", "SavingsSweep",
    "ToSavings", "Withdraw"],

  family: ["Family", "FamilyApprove", "FamilyCode", "FamilyDigest", "FamilyInvite", "FamilyLog", "FamilyMember", "FamilyRules"],

  orders: ["Order", "OrderCollected", "OrderPaid", "OrderSigned"],

  sound: ["HearVoucher", "PlayVoucher"],

  statements: ["Statements", "StatementBusiness", "StatementConsent", "StatementFiles", "StatementSharing"],
};

export const LAZY_SCREENS = Object.fromEntries(
  Object.entries(FEATURES).flatMap(([feature, names]) => names.map((name) => [name, lazyScreen(feature, name)])),
);

/** @type {Promise<unknown> | undefined} */
let essentials;

/** Loads the QR decoder and the single-module screens. A wallet that has just joined may lose its network before they are cached. */
export function loadEssentials() {
  if (essentials) return essentials;
  // Nothing waits for the decoder, which is large. A scanner that needs it joins this download.
  loadDecoder().catch(() => {});
  essentials = Promise.allSettled([loadExternal(), ...Object.keys(FEATURES).filter((it) => it.endsWith(".js")).map(loadFeature)]);
  return essentials;
}

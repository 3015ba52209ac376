// Cards about replacing a wallet: the offer of a recovery code, the cooling-off period, and money on a stopped phone.

import { html } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { platform } from "/page/platform.js";
import { Card } from "/page/waiting.js";
import { clock, date, money, say, weekday } from "/page/words.js";

export const ROUTE = "/v1/account/recovery";
/** Storage keys: the offer was answered; the account has had other phones; the stopped phone whose card was read. */
const [OFFERED, OTHER_PHONES, READ] = ["recovery-offered", "other-phones", "stopped-phone-read"];

let [isAsked, isOffered] = [false, false];

export const stopOffering = () => storage.setItem(OFFERED, "yes");

/** Whether a payment that this phone cannot read may be for a code of its owner's other or earlier phone. */
export const hasOtherPhones = () => storage.getItem(OTHER_PHONES) !== null;

/** @param {any} account Notes what the cards need. A bank that has no recovery codes refuses, and none is offered. */
export function noteAccount(account) {
  if (account.devices.length > 1 && !hasOtherPhones()) storage.setItem(OTHER_PHONES, "yes");
  if (isAsked || storage.getItem(OFFERED)) return;
  isAsked = true;
  ask(ROUTE, {}).then(() => { isOffered = true; }, () => {});
}

/** @param {{ until: number }} period */
export const coolingOffText = ({ until }) => say("cooling-off", { day: weekday(until), time: clock(until) });

/** @type {(account: any, go: import("./platform.js").Go) => unknown[]} */
export function recoveryCards(account, go) {
  /** @type {(text: string, remember: () => void) => unknown} */
  const dismiss = (text, remember) => html`<button class="or" onClick=${() => { remember(); go("Home"); }}>${say(text)}</button>`;
  const period = account.cooling_off;
  const stopped = account.devices.findLast((/** @type {any} */ it) => it.frozen && it.reserved_minor > 0);
  const reserve = stopped && { sum: money(stopped.reserved_minor, account.currency), day: date(stopped.back_by) };
  // Without money, the cooling-off period is not what she waits for.
  const isEmpty = stopped && !account.balance_minor && !account.devices.some((/** @type {any} */ it) => it.is_this && it.reserved_minor);
  // A till has room for one card.
  const ofNewWallet = () => [!isEmpty && coolingOffText(period), reserve && say("stopped-reserve", reserve), !storage.getItem(OFFERED) && say("recovery-used")].filter(Boolean).join(" ");
  return [
    period && html`<${Card} key="cooling-off" mark="!" text=${period.is_this ? ofNewWallet() : say("replaced-elsewhere")} />`,
    stopped && !period?.is_this && storage.getItem(READ) !== stopped.author && html`<${Card} key="stopped" mark="◔" text=${say("stopped-reserve", reserve)}>
      ${dismiss("ok", () => storage.setItem(READ, stopped.author))}</${Card}>`,
    isOffered && !storage.getItem(OFFERED) && html`<${Card} key="recovery" mark="!" text=${say(platform.isStorageAtRisk?.() ? "recovery-offer-urgent" : "recovery-offer")}>
      ${dismiss("later", stopOffering)}<button class="or" onClick=${() => go("Recovery")}>${say("look")}</button></${Card}>`,
  ].filter(Boolean);
}

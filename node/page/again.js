// Joining again after the bank has blocked this phone.

import { html } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { beginAgain } from "/page/device.js";
import { HAD_WALLET } from "/page/join.js";
import { Back, Dock } from "/page/parts.js";
import { keepUnanswered } from "/page/wallet.js";
import { money, say } from "/page/words.js";

/** @param {{ invitation: string, payments: any[], balance: any, go: import("./platform.js").Go }} props */
export function Again({ invitation, payments, balance, go }) {
  // Unsettled incoming payments would be lost with the key.
  const waits = payments.filter((it) => it.direction === "in" && it.state === "received").reduce((sum, it) => sum + it.amount_minor, 0);
  const begin = () => {
    keepUnanswered();
    ["aliases", "contacts", "external-payments", "external-refusals", "external-sales", "savings-link", HAD_WALLET].forEach((key) => localStorage.removeItem(key));
    import("/page/vouchers.js").then((it) => it.forgetVouchers()).finally(() => beginAgain(invitation));
  };
  return html`<section class="screen"><div class="middle"><h1 class="name">${say("again-sure")}</h1><p class="soft">${say("again-why")}</p>
      <${Problem} text=${waits > 0 && say("again-waits", { sum: money(waits, balance.currency) })} /></div>
    <${Dock}><${Back} go=${go} text=${say("not-now")} />${waits === 0 && html`<button class="do" onClick=${begin}>${say("begin-again")}</button>`}</${Dock}></section>`;
}

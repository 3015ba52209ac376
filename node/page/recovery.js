// The recovery code's screen: with that code its owner replaces a lost or wiped wallet without going to the bank.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Copy, Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { unlock } from "/page/lock.js";
import { Back, Bar, Dock, Gap } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { Code } from "/page/qr-code.js";
import { ROUTE, stopOffering } from "/page/recovery-cards.js";
import { clock, date, say } from "/page/words.js";

/** @typedef {{ created_at: number | null, usable_from: number | null, code?: string }} Status */

/** @param {{ own: any, go: import("./platform.js").Go }} props */
export function Recovery({ own, go }) {
  const [status, setStatus] = useState(/** @type {Status | null} */ (null));
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const fail = (/** @type {any} */ refused) => setProblem(refused.status === 0 ? say("recovery-offline") : refused.message);
  useEffect(() => { ask(ROUTE, {}).then((it) => { setProblem(""); setStatus((/** @type {Status | null} */ before) => before ?? it); }, fail); }, [own.online]);
  const make = async () => {
    if (status?.created_at && !confirm(say("recovery-replace-sure"))) return;
    setBusy(true);
    setProblem("");
    await unlock().then(() => ask(ROUTE, { about: "new-recovery-code" })).then(setStatus, fail);
    setBusy(false);
  };
  const from = status?.usable_from ?? 0;
  const waits = from > bankNow(own) + 60 && html`<p class="small"><b>${say("recovery-from", { day: date(from), time: clock(from) })}</b></p>`;
  if (status?.code) {
    const origin = own.origin ?? location.origin;
    return html`<section class="screen voucher"><${Bar} title=${say("recovery")} />
      <div class="middle"><div class="bill"><div class="stub"><p class="small">${own.bank} · ${new URL(origin).host}</p></div>
          <${Code} text="${origin}/#join=${status.code}" name=${say("recovery")} /><p class="lead secret"><code>${status.code}</code></p></div>
        <p class="small">${say("recovery-keep")}</p>${waits}
        <div class="links"><${Copy} text="${origin}/#join=${status.code}" label=${say("copy")} /><button class="text" onClick=${() => (platform.print ?? print)()}>${say("print")}</button></div></div>
      <${Dock}><button class="do" onClick=${() => { stopOffering(); go("Home"); }}>${say("recovery-kept")}</button></${Dock}></section>`;
  }
  return html`<section class="screen"><${Bar} title=${say("recovery")} />
    <div class="body grows"><div class="steps"><p class="lead">${status?.created_at ? say("recovery-made", { day: date(status.created_at) }) : say("recovery-why")}</p>
        <p class="small">${say("recovery-how")}</p>${waits}</div>
      <${Problem} text=${problem} />${platform.StorageAdvice && html`<${platform.StorageAdvice} />`}</div>
    <${Dock}><${Back} go=${go} />${status ? html`<button class="do" disabled=${isBusy} onClick=${make}>${say(status.created_at ? "recovery-again" : "recovery-make")}</button>` : html`<${Gap} />`}</${Dock}></section>`;
}

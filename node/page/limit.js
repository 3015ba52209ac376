// What is behind the one number: the account, the limit for times without a network, and how this phone is set.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { CoverSettings } from "/page/cover.js";
import { ask } from "/page/device.js";
import { offlineFeature } from "/page/family.js";
import { isLocked } from "/page/lock.js";
import { isNotified } from "/page/notify.js";
import { OfflineSummary, setAside } from "/page/offline.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { ResetClock } from "/page/pay.js";
import { platform } from "/page/platform.js";
import { RoleChoice } from "/page/role.js";
import { Shortcuts } from "/page/shortcuts.js";
import { whyLimit } from "/page/why.js";
import { duration, money, readSum, say, sign } from "/page/words.js";

/** The version and build, for support staff. Installed programs have their licences beside them. */
function Version() {
  const [running, setRunning] = useState();
  useEffect(() => { ask("/v1/version").then(setRunning, () => {}); }, []);
  return running && html`<p class="soft small">hundi ${running.version} (${running.build})
    ${!platform.isMeshNode && html` · <a class="soft" href="/page/third-party-notices.txt" target="_blank">${say("licences")}</a>`}</p>`;
}

/** What can be promised, until when, and how to have more. */
export function Limit({ own, balance, account, payments, list, cover, isNear, go, look }) {
  const { currency, expiry, left_minor: left, can_pay_in_parts_minor: once, asked_minor: asked } = balance;
  const [sum, setSum] = useState("");
  const [problem, setProblem] = useState("");
  const last = payments.find((it) => it.asked_minor > 0);
  const stopped = own?.frozen || balance.barred;
  const [told, setTold] = useState();
  useEffect(() => { if (own?.online && !stopped) ask("/v1/account/limit", {}).then(setTold, () => {}); }, [own?.online]);
  const wish = async () => {
    try {
      await ask("/v1/limit", { limit_minor: readSum(sum, currency) });
      setSum("");
      setProblem("");
      await look();
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const all = account && balance.can_pay_minor;
  const leads = (screen, text, more) => html`<button class="leads" onClick=${() => go(screen)}><span>${text}</span><span class="soft">${more}</span><${Icon} name="next" /></button>`;
  const onlineOnly = !stopped && offlineFeature?.whyOnlineOnly();
  const none = balance.ended ? "limit-ended" : all !== 0 ? "no-limit-why" : balance.set_aside.length > 0 ? "set-aside-why" : "no-money-why";
  return html`<section class="screen"><${Bar} title=${say("your-money")}>${account && html`<b>${money(all, currency)}</b>`}</${Bar}>
    <div class="body grows">${own && html`<${Shortcuts} go=${go} />`}
      <div class="steps"><h2>${say("your-limit")}</h2>${!stopped && !onlineOnly && html`<${OfflineSummary} ...${{ own, balance, list, isNear }} />`}
        ${setAside(balance).map((it) => html`<p><b>${it}</b></p>`)}
        ${(onlineOnly || stopped || !expiry) && html`<p>${onlineOnly || say(stopped ? "stopped-why" : none)}</p>`}
        ${!stopped && expiry && once < left && html`<p class="small">${say("limit-penalty")}</p>`}
        ${told?.why && !stopped && !onlineOnly && html`<p class="small">${whyLimit(told.why, told.is_less, left > told.why.limit_minor)} ${left > told.why.limit_minor && say("why-stays")}</p>`}
        ${stopped && html`<p class="soft small">${say("stopped-again")}</p>`}
        ${own?.clock_ahead_s ? html`<p class="soft small">${say(own.clock_ahead_s > 0 ? "clock-ahead" : "clock-behind", { duration: duration(Math.abs(own.clock_ahead_s)) })}</p><${ResetClock} own=${own} look=${look} />` : null}
        ${asked && html`<p><b>${say("asked", { sum: money(asked, currency) })}</b></p>`}
        ${!stopped && !onlineOnly && html`<div class="field"><label class="small">${say("other-limit", { currency: sign(currency) })}<input inputmode="decimal" value=${sum} onInput=${(it) => setSum(it.target.value)} /></label>
          <button class="or" onClick=${wish}>${say("ask-bank")}</button></div>`}
        <${Problem} text=${problem || (!asked && last?.reason)} /></div>
      <${CoverSettings} cover=${cover} look=${look} />
      ${(cover?.advance_offered_minor > 0 || cover?.advance_withdrawn) && leads("Advance", say("advance"), say(cover.advance_offered_minor && cover.advance_minor ? "on" : "off"))}
      ${own && html`<div>${leads("Account", say("account"), account && money(account.balance_minor, currency))}${(!platform.isLoopback || isLocked()) && leads("Lock", say("lock"), say(isLocked() ? "on" : "off"))}
        ${!stopped && leads("Recovery", say("recovery"), platform.isStorageAtRisk?.() && say("storage-risk-short"))}
        ${leads("Village", say("box"), own.boxes.length > 0 && say("box-in-reach"))}
        ${!platform.isLoopback && leads("Notify", say("notify"), say(isNotified() ? "on" : "off"))}
        ${platform.Menu && html`<${platform.Menu} leads=${leads} />`}</div>`}
      <${RoleChoice} /><${Version} /></div>
    <${Dock}><${Back} go=${go} /></${Dock}></section>`;
}

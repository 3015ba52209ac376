// What a phone can pay without a network.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { Back, Bar, Sum } from "/page/parts.js";
import { day, money, readSum, say, sign } from "/page/words.js";

/** What can be promised, until when, and how to have more. */
export function Limit({ own, balance, payments, go, look }) {
  const { currency, expiry, left_minor: left, can_pay_now_minor: once, asked_minor: asked } = balance;
  const [sum, setSum] = useState("");
  const [problem, setProblem] = useState("");
  const last = payments.find((it) => it.asked_minor > 0);
  const stopped = own?.frozen || balance.barred;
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
  return html`<section class="screen">
    <${Bar} title=${say("your-limit")} />
    <div class="middle"><${Sum} minor=${left} currency=${currency} />
      <p>${stopped ? say("stopped-why") : expiry ? say("limit-until", { day: day(expiry), once: money(once, currency) }) : say(balance.ended ? "limit-ended" : "no-limit-why")}</p>
      <p class="soft small">${say(stopped ? "stopped-again" : "limit-renews")}</p>
      ${own?.clock_ahead_s ? html`<p class="soft small">${say(own.clock_ahead_s > 0 ? "clock-ahead" : "clock-behind", { minutes: Math.round(Math.abs(own.clock_ahead_s) / 60) })}</p>` : null}
      ${asked && html`<p class="note">${say("asked", { sum: money(asked, currency) })}</p>`}
      <${Problem} text=${problem || (!asked && last?.reason)} />
      ${!stopped && html`<label>${say("other-limit", { currency: sign(currency) })}<input inputmode="decimal" value=${sum} onInput=${(it) => setSum(it.target.value)} /></label>`}</div>
    ${!stopped && html`<button class="do" onClick=${wish}>${say("ask-bank")}</button>`}
    ${own && html`<button class="or" onClick=${() => go("Account")}>${say("account")}</button>`}
    <${Back} go=${go} />
  </section>`;
}

// What the bank knows of its customer: for a new phone it is all that is left of the time before.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { called } from "/page/payment.js";
import { date, day, has, money, say } from "/page/words.js";

/** Where the bank's counter finds what this phone's own key has logged in: in this tab alone, and in no address. */
const LOGIN = "counter.login";

/** Opens the counter; without a login it asks for one. */
function open(login) {
  sessionStorage.setItem(LOGIN, JSON.stringify(login));
  location.assign("/counter");
}

/** For whoever the bank does not know by this phone. */
export const LogIn = () => html`<button class="or" onClick=${() => open(null)}>${say("log-in-by-number")}</button>`;

/** The account, its phones, and what has moved. The rest is at the bank's counter, which knows its owner by this phone. */
export function Account({ own, go }) {
  const [account, setAccount] = useState(null);
  const [problem, setProblem] = useState("");
  const [isRefused, setRefused] = useState(false);
  const fail = ({ status, message, code }) => {
    setProblem(status ? message : say("account-offline"));
    setRefused(status >= 400 && status < 500 && !own.digits && (!account || code === "no-login"));
  };
  const load = (path, body) => ask(path, body).then(setAccount, fail);
  const enter = () => {
    setProblem("");
    ask("/v1/logins/device", {}).then(open, fail);
  };
  useEffect(() => { load("/v1/account", {}); }, []);
  const lose = (device) => confirm(say("lost-sure")) && load("/v1/account/lost", { about: device.author });
  const others = account?.devices.filter((device) => !device.is_this) ?? [];
  const told = ({ kind, joined }) => [say(has(`phone-${kind}`) ? `phone-${kind}` : "other-phone"), joined && say("since", { day: date(joined) })];
  const phone = (device) => html`<li class="note"><p>${told(device).filter(Boolean).join(" ")} <code class="soft">${device.author.slice(0, 10)}…</code></p>
    ${device.frozen
      ? html`<p>${device.reserved_minor > 0 ? say("comes-back", { sum: money(device.reserved_minor, account.currency), day: date(device.back_by) }) : say("was-lost")}</p>`
      : html`<button class="or" onClick=${() => lose(device)}>${say("report-lost")}</button>`}</li>`;
  const line = (line) => html`<li class="line"><span class="who">${line.counterparty ? called(line) : line.name ?? say(`line-${line.what}`)}</span>
    <span class="much">${line.change_minor < 0 ? "− " : ""}${money(Math.abs(line.change_minor), account.currency)}</span>
    <span class="soft small">${day(line.at)}${line.what === "refund" ? ` · ${say("line-refund")}` : ""}</span></li>`;
  return html`<section class="screen">
    <header class="bar"><h1>${account?.name ?? say("account")}</h1></header>
    <${Problem} text=${problem} />
    ${account && html`<div class="top"><p class="soft">${say("at-bank")}</p><div class="sum less">${money(account.balance_minor, account.currency)}</div></div>
      ${!isRefused && html`<button class="do" onClick=${enter}>${say("open-account")}</button><p class="soft small top">${say("open-account-why")}</p>`}
      <ul class="plain">${others.map(phone)}</ul>
      <div class="list"><h2>${say("moved")}</h2><ul class="plain">${account.lines.map(line)}</ul></div>`}
    ${!account && html`<div class="middle"></div>`}
    ${isRefused && html`<${LogIn} />`}
    <button class="${account ? "or" : "do"}" onClick=${() => go("Home")}>${say("back")}</button>
  </section>`;
}

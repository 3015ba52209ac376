// What the bank knows of its customer: for a new phone it is all that is left of the time before.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { unlock } from "/page/lock.js";
import { Back, Bar, Dock, Sum } from "/page/parts.js";
import { called } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { externalFeature } from "/page/rails.js";
import { date, day, has, money, say } from "/page/words.js";

/** Where the bank's counter finds what this phone's own key has logged in: in this tab alone, and in no address. */
const LOGIN = "counter.login";

/** Opens the counter; without a login it asks for one. */
function open(login, hash = "") {
  sessionStorage.setItem(LOGIN, JSON.stringify(login));
  location.assign(`/counter${hash}`);
}

/** For whoever the bank does not know by this phone. */
export const LogIn = ({ own }) => (platform.isLoopback
  ? html`<a class="do" href="${own.origin}/counter" target="_blank" rel="noreferrer">${say("log-in-by-number")}</a>`
  : html`<button class="or" onClick=${() => open(null)}>${say("log-in-by-number")}</button>`);

/** Opens the portal's merchant view. */
export const ShopLink = ({ own, fail }) => (platform.isLoopback
  ? html`<a class="text" href="${own.origin}/counter#/shop" target="_blank" rel="noreferrer">${say("shop-view")}</a>`
  : html`<button class="text" onClick=${() => unlock().then(() => ask("/v1/logins/device", {})).then((it) => open(it, "#/shop"), fail)}>${say("shop-view")}</button>`);

/** The account, its phones, and what has moved. The rest is at the bank's counter, which knows its owner by this phone. */
export function Account({ own, go }) {
  const [account, setAccount] = useState(null);
  const [mail, setMail] = useState(null);
  const [problem, setProblem] = useState("");
  const [isRefused, setRefused] = useState(false);
  const fail = ({ status, message, code }) => {
    setProblem(status !== 0 ? message : say("account-offline"));
    setRefused(status >= 400 && status < 500 && !own.digits && (!account || code === "no-login"));
  };
  const load = (path, body) => ask(path, body).then(setAccount, fail);
  const enter = () => {
    setProblem("");
    unlock().then(() => ask("/v1/logins/device", {})).then(open, fail);
  };
  const readMail = () => ask("/v1/mail").then(setMail, () => {});
  useEffect(() => { load("/v1/account", {}).then(readMail); }, []);
  const mailLoss = (lost) => ask("/v1/mail/reports", { lost }).then(readMail, fail);
  const lose = ({ author }) => confirm(say("lost-sure"))
    && ask("/v1/account/lost", { about: author }).then(setAccount, (error) => (error.status === 0 ? mailLoss(author) : fail(error)));
  const mailed = ({ author }) => mail?.reports.findLast((it) => it.about === author)?.status;
  const portal = platform.isLoopback ? html`<${LogIn} own=${own} />` : html`<button class="do" onClick=${enter}>${say("open-account")}</button>`;
  const others = account?.devices.filter((device) => !device.is_this) ?? mail?.devices ?? [];
  const told = ({ kind, joined }) => [say(has(`phone-${kind}`) ? `phone-${kind}` : "other-phone"), joined && say("since", { day: date(joined) })];
  const phone = (device) => html`<li class="note"><p>${told(device).filter(Boolean).join(" ")} <code class="soft">${device.author.slice(0, 10)}…</code></p>
    ${device.frozen
      ? html`<p>${device.reserved_minor > 0 ? say("comes-back", { sum: money(device.reserved_minor, account.currency), day: date(device.back_by) }) : say("was-lost")}</p>`
      : html`${mailed(device) && html`<p role="status"><b>${say(`mail-${mailed(device)}`)}</b> ${mailed(device) === "waiting" && say("mail-how")}</p>`}
        ${(account || [undefined, "refused"].includes(mailed(device))) && html`<button class="or" onClick=${() => lose(device)}>${say("report-lost")}</button>`}`}</li>`;
  const phones = others.length > 0 && html`<ul class="lines">${others.map(phone)}</ul>`;
  const line = (line) => html`<li class="line"><span class="who">${line.step && externalFeature ? externalFeature.stepText(line.step) : line.counterparty ? called(line) : externalFeature?.savingsText(line) ?? line.name ?? say(`line-${line.what}`)}</span>
    <span class="much">${line.change_minor < 0 ? "− " : ""}${money(Math.abs(line.change_minor), account.currency)}</span>
    <span class="soft small">${day(line.at)}${line.what === "refund" ? ` · ${say("line-refund")}` : ""}</span></li>`;
  return html`<section class="screen"><${Bar} title=${account?.name ?? say("account")} />
    <div class="body grows"><${Problem} text=${problem} />
      ${account && html`<div class="steps"><h2>${say("at-bank")}</h2><${Sum} kind="less" minor=${account.balance_minor} currency=${account.currency} />
          ${!isRefused && html`${portal}<p class="soft small">${say("open-account-why")}</p>`}</div>
        ${phones}
        <div><h2 class="head">${say("moved")}</h2><ul>${account.lines.map(line)}</ul></div>`}
      ${!account && mail?.news_at && html`<p>${say("last-news", { day: date(mail.news_at) })}</p>`}${!account && phones}
      ${isRefused && html`<${LogIn} own=${own} />`}</div>
    <${Dock}><${Back} go=${go} /></${Dock}></section>`;
}

// Paying from an account: log in, then confirm.

import { TOKEN, ask, useAction, useResource } from "/checkout/api.js";
import { Icon, Problem, Title, plain } from "/checkout/parts.js";
import { dropLogin, logOut, pay, pendingAttempt } from "/checkout/payment.js";
import { Questions, readAnswers } from "/checkout/questions.js";
import { Recall } from "/checkout/recall.js";
import { session } from "/checkout/storage.js";
import { say } from "/checkout/words.js";
import { passkeys } from "/login/passkeys.js";
import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { where } from "/page/where.js";
import { money } from "/page/words.js";

/** @typedef {import("./api.js").OrderProps} OrderProps */
/** @typedef {{ account: string, number: string, name: string, currency: string, balance_minor: number, offline_minor: number }} OwnAccount */

const passkey = passkeys(ask, say);

async function logIn(/** @type {string} */ order, /** @type {Promise<{ token: string }>} */ login) {
  const { token } = await login;
  dropLogin(order);
  session.setItem(TOKEN, token);
}

/** @param {OrderProps & { redraw: () => void }} props */
function Login({ order, redraw }) {
  const form = useRef(null);
  const { run, isBusy, error } = useAction();
  const byPassword = () => logIn(order.id, ask("/v1/logins", Object.fromEntries(new FormData(form.current)))).then(redraw);
  const byPasskey = () => logIn(order.id, passkey.logIn()).then(redraw);
  return html`<${Title} text=${say("log-in-to", order)} /><form ref=${form} onSubmit=${run(byPassword)}>
    <label>${say("phone")}
      <input id="phone" name="phone" inputmode="email" autocomplete="username" autocapitalize="none" spellcheck=${false} required /></label>
    <label>${say("password")}<input id="password" name="password" type="password" autocomplete="current-password" required /></label>
    <${Problem} error=${error} /><button class="do" aria-disabled=${isBusy}>${say("log-in")}</button>
    <${passkey.Offer}><button type="button" class="or" onClick=${run(byPasskey)}>${say("passkey")}</button></${passkey.Offer}></form>`;
}

/** @param {OrderProps & { redraw: () => void, action: ReturnType<typeof useAction> }} props */
function Confirm({ order, refresh, redraw, action: { run, isBusy, error } }) {
  /** @type {{ data?: { accounts: OwnAccount[] }, refresh: () => Promise<void> }} */
  const { data, refresh: reload } = useResource("/v1/accounts");
  const [chosen, choose] = useState("");
  const form = useRef(null);
  const accounts = data?.accounts.filter((it) => it.currency === order.currency) ?? [];
  const pending = pendingAttempt(order.id);
  const from = pending?.body.from ?? (chosen || accounts[0]?.account);
  const own = accounts.find((it) => it.account === from);
  const needsRecall = own && own.balance_minor < order.amount_minor && order.amount_minor <= own.balance_minor + own.offline_minor;
  useEffect(() => {
    // The money has come back, so the refusal no longer applies.
    if (!needsRecall && error?.code === "funds") run(async () => {})();
  }, [needsRecall]);
  if (!data) return html`<p class="soft" role="status">${say("loading")}</p>`;
  const hasWallet = order.payment_methods.some((it) => it !== "account");
  const refusal = needsRecall && error?.code === "funds" ? { code: "funds-offline" } : error;
  const isManual = order.capture_method === "manual";
  const confirm = async () =>
    pay(order.id, { from, answers: readAnswers(order, form.current), place: order.asks_place ? await where() : undefined }).finally(refresh);
  const leave = () => run(() => logOut(order.id))().then(redraw);
  return html`<${Title} text=${say("confirm")} /><form ref=${form} onSubmit=${run(confirm)}>
    <fieldset class="methods" disabled=${Boolean(pending)}><legend class="unseen">${say("account")}</legend>
      ${accounts.map((it) => html`<label class="method">
        <input type="radio" name="from" checked=${it.account === from} onChange=${() => choose(it.account)} /><span><b>${plain(it.name)}</b>
          <small>${say("balance", { digits: it.number.slice(-4), sum: money(it.balance_minor + it.offline_minor, it.currency) })}
            ${it.offline_minor > 0 && ` · ${say("balance-offline", { sum: money(it.offline_minor, it.currency) })}`}</small></span></label>`)}
    </fieldset>
    ${order.questions && html`<fieldset class="methods" disabled=${Boolean(pending)}><${Questions} order=${order} /></fieldset>`}
    ${needsRecall && html`<p>${say("recall-why", { sum: money(own.balance_minor, own.currency) })}</p>
      <${Recall} account=${from} minor=${order.amount_minor} reload=${reload} />
      ${hasWallet && !pending && html`<button type="button" class="or" onClick=${() => location.assign("#")}>${say("recall-wallet")}</button>`}`}
    ${isManual && html`<p class="soft">${say("manual")}</p>`}
    ${pending && !isBusy ? html`<p class="note" role="alert">${say("unclear")}</p>` : html`<${Problem} error=${refusal} />`}
    ${from ? html`<button class=${needsRecall && !pending ? "or" : "do sign"} aria-disabled=${isBusy}>
      ${say(isBusy ? "paying" : isManual ? "reserve" : "pay", { sum: money(order.amount_minor, order.currency) })}</button>`
    : html`<p class="note" role="alert">${say("refused-other-currency")}</p>`}
    <button type="button" class="or" onClick=${leave}>${say("log-out")}</button></form>`;
}

/** @param {OrderProps} props */
export function Account(props) {
  const [, redraw] = useState({});
  const action = useAction();
  // A successful payment logs out before the order is reloaded.
  return html`<${session.getItem(TOKEN) || action.isBusy ? Confirm : Login} ...${props} action=${action} redraw=${() => redraw({})} />`;
}

/** The sandbox's test payers, which log in and pay like any customer. */
export function TestPayers(/** @type {OrderProps} */ { order, refresh }) {
  /** @type {{ data?: { payers: { outcome: string, login: string, password: string }[] } }} */
  const { data } = useResource("/v1/sandbox/payers");
  const { run, isBusy, error } = useAction();
  const payAs = (/** @type {string} */ phone, /** @type {string} */ password) => async () => {
    await logIn(order.id, ask("/v1/logins", { phone, password }));
    const method = ["account", "wallet", "qr"].find((it) => order.payment_methods.includes(it));
    const answers = { name: "Test payer", note: "Test note" };
    await pay(order.id, { payment_method: method, answers }).finally(() => dropLogin(order.id)).finally(refresh);
  };
  return html`<${Title} text=${say("test")} /><div class="methods">${data?.payers.map((it) => html`
    <button class="method" aria-disabled=${isBusy} onClick=${run(payAs(it.login, it.password))}>
      <span><b>${say(`test-${it.outcome}`)}</b><small>${it.login}</small></span><${Icon} name="next" /></button>`)}</div>
    <${Problem} error=${error} />`;
}

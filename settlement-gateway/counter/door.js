// Who is there: logging in, a password by the bank's link, and asking for an account.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import encodeQR from "/page/vendor/qr.js";
import { ask, enter, hasWallet } from "/counter/api.js";
import { Do, Field, Password, Problem, Screen } from "/counter/parts.js";
import { logIn, Offer } from "/counter/passkeys.js";
import { otherLanguage, say, told } from "/counter/words.js";

/** Shorter passwords are refused. */
const PASSWORD_MIN = 10;

/** A form that asks the bank once at a time; what is `below` it can do so, too. */
function Door({ title, why, button, send, back = null, children, below = () => null }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const go = async (send) => {
    if (isBusy) return;
    setBusy(true);
    setProblem("");
    await send().catch((refused) => setProblem(told(refused)));
    setBusy(false);
  };
  const submit = (event) => {
    event.preventDefault();
    go(send);
  };
  return html`<${Screen} title=${title} back=${back}>${why && html`<p class="soft">${why}</p>`}<form onSubmit=${submit}>${children}<${Problem} text=${problem} />
    <div class="actions"><${Do} isBusy=${isBusy}>${button}</${Do}>${below(go)}</div></form></${Screen}>`;
}

export function Login({ why, inside, spoken }) {
  const [phone, setPhone] = useState("");
  const [password, setPassword] = useState("");
  const by = (way) => async () => {
    enter(await way());
    inside();
  };
  const below = (go) => html`<${Offer}><button type="button" onClick=${() => go(by(logIn))}>${say("passkey-log-in")}</button></${Offer}>${!hasWallet() && html`<a class="button" href="#/scan">${say("by-wallet")}</a>`}<a class="button" href="#/join">${say("join")}</a>
    <button type="button" class="quiet" onClick=${spoken} ...${otherLanguage()} />`;
  return html`<${Door} title=${say("log-in")} back=${hasWallet() ? "/" : null} why=${why} button=${say("log-in")} send=${by(() => ask("/v1/logins", { phone, password }))} below=${below}>
    <${Field} id="phone" label=${say("phone-or-email")} inputmode="email" autocomplete="username" autocapitalize="none" spellcheck=${false} required value=${phone} change=${setPhone} />
    <${Password} kind="current-password" value=${password} change=${setPassword} />
    <p class="soft">${say("forgotten")}</p></${Door}>`;
}

/** How often the bank is asked whether a wallet has scanned the code, milliseconds. */
const SCANNED_EVERY = 1500;

/** A code that the wallet on somebody's phone scans: then this browser is logged in. */
export function ByWallet({ inside }) {
  const [{ token, code, problem }, setState] = useState({});
  useEffect(() => { ask("/v1/logins/code", {}).then(setState, (refused) => setState({ problem: told(refused) })); }, []);
  useEffect(() => {
    const look = async () => {
      const answer = await fetch("/v1/me", { headers: { authorization: `Bearer ${token}` }, cache: "no-store" }).catch(() => null);
      if (!answer?.ok) return;
      enter({ token });
      location.hash = "#/";
      inside();
    };
    const timer = token && setInterval(() => document.hidden || look(), SCANNED_EVERY);
    return () => clearInterval(timer);
  }, [token]);
  const rows = code && encodeQR(code, "raw", { border: 4 });
  const dark = rows?.flatMap((row, y) => row.map((is, x) => (is ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  return html`<${Screen} title=${say("by-wallet")}><p>${say("by-wallet-how")}</p><${Problem} text=${problem} />
    ${rows && html`<svg class="login-code" viewBox="0 0 ${rows.length} ${rows.length}" shape-rendering="crispEdges" role="img" aria-label=${say("by-wallet")}><path d=${dark} /></svg>`}</${Screen}>`;
}

/** For whoever comes back to a tab after somebody else has logged in: whose money it is about is said before any is shown. */
export const Other = ({ name, before, goOn, comeBack }) => html`<${Screen} title=${say("other", { name })} back=${null}><p class="lead">${say("other-why", { name, before })}</p>
  <div class="actions"><${Do} onClick=${goOn}>${say("other-go-on", { name })}</${Do}><button onClick=${comeBack}>${say("other-come-back", { before })}</button></div></${Screen}>`;

/** For whoever comes by the bank's link. */
export function NewPassword({ secret, inside, back }) {
  const [password, setPassword] = useState("");
  const send = async () => {
    enter(await ask("/v1/passwords", { secret, password }));
    inside();
  };
  return html`<${Door} title=${say("choose")} why=${say("choose-why")} button=${say("choose-do")} send=${send} below=${() => html`<button type="button" class="quiet" onClick=${back}>${say("log-in")}</button>`}>
    <${Password} kind="new-password" value=${password} change=${setPassword} hint=${say("password-hint", { count: PASSWORD_MIN })} /></${Door}>`;
}

const currencies = () => {
  const names = new Intl.DisplayNames(document.documentElement.lang, { type: "currency" });
  // Names of those that are no more say until when there were some.
  const all = ["INR", ...Intl.supportedValuesOf("currency")].filter((it) => !/\d/.test(names.of(it)));
  return [...new Set(all)].map((it) => html`<option value=${it}>${names.of(it)} (${it})</option>`);
};

export function Join() {
  const [form, setForm] = useState({ name: "", phone: "", currency: "INR" });
  const [next, setNext] = useState("");
  const change = (name) => (value) => setForm((before) => ({ ...before, [name]: value }));
  const send = async () => setNext((await ask("/v1/customers", form)).next);
  if (next) {
    return html`<${Screen} key="next" title=${say("joined")} back=${null}><div class="seal" aria-hidden="true">✓</div><p class="lead">${next}</p>
      <div class="actions"><a class="button do" href="#/">${say("done")}</a></div></${Screen}>`;
  }
  return html`<${Door} title=${say("join")} why=${say("join-why")} button=${say("join-do")} send=${send} back="#/">
    <${Field} id="name" label=${say("name")} autocomplete="name" required value=${form.name} change=${change("name")} />
    <${Field} id="phone" label=${say("phone")} type="tel" autocomplete="tel" required value=${form.phone} change=${change("phone")} hint=${say("phone-hint")} />
    <div class="field"><label for="currency">${say("currency")}</label><select id="currency" value=${form.currency} onChange=${(it) => change("currency")(it.target.value)}>${currencies()}</select></div></${Door}>`;
}

// Who is there: logging in, and the first password from a one-time link.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { ask, enter } from "/desk/api.js";
import { Problem, Title } from "/desk/parts.js";
import { logIn, Offer } from "/desk/passkeys.js";
import { say } from "/desk/words.js";

/** Shorter ones are refused. */
export const PASSWORD_MIN = 10;

/** A form that asks the gateway once at a time, and goes in with what it answers; so does what is `below` it. */
function Door({ title, why, button, send, inside, children, below = () => null }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const form = useRef();
  useEffect(() => form.current.elements[0].focus(), []);
  const go = async (send) => {
    if (isBusy) return;
    setBusy(true);
    setProblem("");
    try {
      const me = await send();
      enter(me);
      inside(me);
    } catch (refused) {
      setProblem(refused.message);
      setBusy(false);
    }
  };
  const submit = (event) => {
    event.preventDefault();
    go(send);
  };
  return html`<main class="door"><img src="/page/icon.svg" alt="" /><${Title} text=${title} /><p class="soft">${why}</p>
    <form ref=${form} onSubmit=${submit}>${children}<${Problem} text=${problem} /><button class="do" aria-disabled=${isBusy}>${button}</button>${below(go)}</form></main>`;
}

export function Password({ kind, value, change, hint }) {
  const [isShown, show] = useState(false);
  return html`<label>${say(kind)}<input type=${isShown ? "text" : "password"} autocomplete=${kind} required minlength=${kind === "new-password" ? PASSWORD_MIN : undefined}
      value=${value} onInput=${(it) => change(it.target.value)} />${hint && html`<span class="soft small">${hint}</span>`}</label>
    <label class="tick"><input type="checkbox" checked=${isShown} onChange=${(it) => show(it.target.checked)} />${say("show-password")}</label>`;
}

export function Login({ wasInside, inside }) {
  const [login, setLogin] = useState("");
  const [password, setPassword] = useState("");
  return html`<${Door} title=${say("log-in")} why=${say(wasInside ? "logged-out" : "log-in-why")} button=${say("log-in")}
    send=${() => ask("/v1/logins", { login: login.trim(), password })} inside=${inside}
    below=${(go) => html`<${Offer}><button type="button" onClick=${() => go(logIn)}>${say("passkey-log-in")}</button></${Offer}>`}>
    <label>${say("login")}<input autocomplete="username" autocapitalize="none" spellcheck="false" required value=${login} onInput=${(it) => setLogin(it.target.value)} /></label>
    <${Password} kind="current-password" value=${password} change=${setPassword} />
  </${Door}>`;
}

/** For whoever has a one-time link: somebody new, or somebody who has forgotten the password. */
export function FirstPassword({ secret, inside }) {
  const [password, setPassword] = useState("");
  // A link that staff have issued works only with a code from a second admin.
  const [code, setCode] = useState(secret.startsWith("part-") ? "" : undefined);
  return html`<${Door} title=${say("first-password")} why=${say("first-password-why")} button=${say("first-password-button")}
    send=${() => ask("/v1/passwords", { secret, password, link_code: code })} inside=${inside}>
    ${code !== undefined && html`<label>${say("link-code")}<input id="link-code" inputmode="numeric" autocomplete="one-time-code" required value=${code} onInput=${(it) => setCode(it.target.value)} />
      <span class="soft small">${say("link-code-hint")}</span></label>`}
    <${Password} kind="new-password" value=${password} change=${setPassword} hint=${say("password-hint", { count: PASSWORD_MIN })} />
  </${Door}>`;
}

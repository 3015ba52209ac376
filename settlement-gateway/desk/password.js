// Changing one's own password.

import { html, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { PASSWORD_MIN, Password } from "/desk/login.js";
import { Problem } from "/desk/parts.js";
import { say } from "/desk/words.js";

const NOTHING = { old: "", password: "" };

export function ChangePassword() {
  const [typed, type] = useState(NOTHING);
  const [{ isBusy, isDone, problem }, setState] = useState({});
  const submit = (event) => {
    event.preventDefault();
    if (isBusy) return;
    setState({ isBusy: true });
    ask(at(["me", "password"]), typed).then(() => { type(NOTHING); setState({ isDone: true }); }, (refused) => setState({ problem: refused.message }));
  };
  return html`<form class="card narrow" onSubmit=${submit}><h2>${say("change-password")}</h2>
    <${Password} kind="current-password" value=${typed.old} change=${(old) => type({ ...typed, old })} />
    <${Password} kind="new-password" value=${typed.password} change=${(password) => type({ ...typed, password })} hint=${say("password-hint", { count: PASSWORD_MIN })} />
    <${Problem} text=${problem} />${isDone && html`<p class="sure" role="status">${say("password-changed")}</p>`}
    <p class="buttons"><button aria-disabled=${Boolean(isBusy)}>${say("change-password-do")}</button></p><p class="soft small">${say("other-password")}</p></form>`;
}

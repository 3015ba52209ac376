// Logging in without a password: which devices do.

import { passkeys } from "/login/passkeys.js";
import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { Do, Field, given, Problem, Screen } from "/counter/parts.js";
import { date, say, told } from "/counter/words.js";

export const { Offer, logIn, add, useList } = passkeys(ask, say);

export function Passkeys() {
  const [{ data, problem, isBusy }, change] = useList();
  const [name, setName] = useState("");
  const submit = async (event) => {
    event.preventDefault();
    if (!isBusy && (await change(add(name)))) setName("");
  };
  const remove = ({ id }) => change(ask(`/v1/passkeys/${id}/remove`, {}));
  return html`<${Screen} title=${say("passkeys")} back="#/me"><p class="soft">${say("passkeys-why")}</p><form onSubmit=${submit}>
    ${given({ data, problem: !data && problem && told(problem) }, (it) => it.passkeys.length > 0 && html`<ul class="list">${it.passkeys.map((key) => html`<li key=${key.id}><div>
      <span><b>${key.name}</b><small>${key.used ? say("passkey-used", { day: date(key.used) }) : say("passkey-added", { day: date(key.created_at) })}</small></span>
      <button type="button" class="quiet" aria-label=${say("passkey-remove-one", { name: key.name })} onClick=${() => remove(key)}>${say("passkey-remove")}</button></div></li>`)}</ul>`)}
    <${Field} id="name" label=${say("passkey-name")} hint=${say("passkey-name-hint")} autocomplete="off" required value=${name} change=${setName} /><${Problem} text=${data && problem && told(problem)} />
    <div class="actions"><${Do} isBusy=${isBusy}>${say("passkey-add")}</${Do}></div></form></${Screen}>`;
}

// Logging in without a password: which devices do.

import { passkeys } from "/login/passkeys.js";
import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/desk/api.js";
import { Moment, Problem } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

export const { Offer, logIn, add, useList } = passkeys(ask, say);

export function Passkeys() {
  const [{ data, problem, isBusy }, change] = useList();
  const [name, setName] = useState("");
  const submit = async (event) => {
    event.preventDefault();
    if (!isBusy && (await change(add(name)))) setName("");
  };
  const remove = ({ id }) => change(ask(`/v1/passkeys/${id}/remove`, {}));
  const columns = [
    { name: say("field-name"), kind: "main", show: (it) => it.name },
    { name: say("passkey-added"), kind: "named", show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("passkey-used"), kind: "named", show: (it) => it.used && html`<${Moment} at=${it.used} />` },
    { name: say("can-do"), kind: "wide", show: (it) => html`<button type="button" aria-label=${say("passkey-remove-one", { name: it.name })} onClick=${() => remove(it)}>${say("passkey-remove")}</button>` },
  ];
  return html`<section class="card narrow"><h2>${say("passkeys")}</h2><p class="soft">${say("passkeys-why")}</p>
    ${data && html`<${Table} label=${say("passkeys")} rows=${data.passkeys} columns=${columns} empty=${say("passkeys-none")} />`}<${Problem} text=${problem?.message} />
    <form onSubmit=${submit}><label>${say("passkey-name")}<input autocomplete="off" required value=${name} onInput=${(it) => setName(it.target.value)} /></label>
      <p class="buttons"><button aria-disabled=${Boolean(isBusy)}>${say("passkey-add")}</button></p></form></section>`;
}

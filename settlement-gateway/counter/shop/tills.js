// The shop's tills: add, rename, archive and restore.

import { html } from "/page/vendor/preact.js";
import { Field } from "/counter/parts.js";
import { ActionForm, Facts, Row, tillName, useAction } from "/counter/shop/parts.js";
import { say } from "/counter/words.js";

/** Lists the tills beside a form for a new one, or edits the till `id`. @param {{ shop: import("/counter/shop/parts.js").Shop, id?: string }} props */
export function Tills({ shop, id }) {
  const till = shop.tills.find((it) => it.id === id);
  const action = useAction(till ? `shop/tills/${id}` : "shop/tills", () => location.replace("#/shop/tills"));
  const { name = till ? tillName(shop, id) : "", wrong } = action.form;
  const submit = () => {
    if (!name.trim()) action.change({ wrong: say("shop-till-unnamed") });
    else if (till) action.send(`/v1/tills/${id}`, { name });
    else action.send("/v1/tills", { name, account: shop.account });
  };
  const form = html`<${ActionForm} action=${action} label=${say(till ? "save" : "shop-till-add")} submit=${submit} canClose=${false}>
    <${Field} ...${action.bind("name")} value=${name} label=${say(till ? "shop-till-name" : "shop-till-new")} wrong=${wrong}
      maxlength="60" autocomplete="off" /><//>`;
  if (till) {
    const status = till.status === "active" ? "archived" : "active";
    return html`<div class="columns"><div>${form}</div><div><${Facts} facts=${{ "till-id": html`<code class="secret">${id}</code>` }} />
      ${till.kind === "named" && html`<button disabled=${Boolean(action.form.sent)} onClick=${() => action.send(`/v1/tills/${id}`, { status })}>
        ${say(`shop-make-${status}`)}</button><p class="soft">${say("shop-archive-why")}</p>`}</div></div>`;
  }
  return html`<div class="columns"><div>
    ${shop.tills.length > 0 && html`<ul class="list">${shop.tills.map((it) => html`<${Row} title=${tillName(shop, it.id)}
      href="#/shop/tills/${it.id}" notes=${[say(`shop-till-${it.kind}`)]} status=${it.status} />`)}</ul>`}
    <p class="soft">${say("shop-tills-why")}</p></div><div>${form}</div></div>`;
}

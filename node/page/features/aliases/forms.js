// Creating an alias, and replacing its handle.

import { html, useMemo, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { changeAlias, findPayee, useRequest } from "/page/features/aliases/api.js";
import { Field, FormScreen } from "/page/features/aliases/fields.js";
import { newKey } from "/page/once.js";
import { Bar, Dock, Icon } from "/page/parts.js";
import { say } from "/page/words.js";

/** @import { Alias, ScreenProps } from "./api.js" */

const SCOPES = ["general", "person", "shop", "once"];

/** @param {string} day A local date, as `YYYY-MM-DD`. */
const endOf = (day) => new Date(`${day}T23:59:59`).getTime() / 1000 + 1;

/** @param {object} props */
const HandleField = (props) => html`<${Field} name="handle" label=${say("alias-handle")} placeholder=${say("alias-random")} ...${props} />`;

/** @param {ScreenProps} props */
export function NewAlias({ account, go }) {
  const [handle, setHandle] = useState("");
  const [scope, setScope] = useState("general");
  const [who, setWho] = useState("");
  const [day, setDay] = useState("");
  const [found, setFound] = useState(null);
  const { isBusy, problem, run } = useRequest();
  const key = useMemo(newKey, [handle, scope, who, day]);
  const isRestricted = scope === "person" || scope === "shop";
  const payer = isRestricted && found?.who === who ? found : undefined;
  const needsPayer = isRestricted && !payer;
  const create = async () => changeAlias("/v1/aliases", {
    account: (account ?? await ask("/v1/account", {})).account, handle, scope, payer: payer?.account,
    // The bank rejects 0, which stands for a date that cannot be read.
    expires_at: day ? Math.max(endOf(day) || 0, 0) : undefined,
  }, key);
  const submit = () => {
    if (needsPayer) run(findPayee(who), (payee) => setFound({ ...payee, who }));
    else run(create(), (alias) => go("Alias", { alias }));
  };
  const choice = (/** @type {string} */ it) => html`<label class="tick">
    <input type="radio" name="scope" checked=${scope === it} onChange=${() => setScope(it)} />${say(`alias-scope-${it}`)}</label>`;
  return html`<${FormScreen} submit=${submit}><${Bar} title=${say("alias-new")} />
    <div class="body grows"><${Problem} text=${problem} /><${HandleField} value=${handle} set=${setHandle} />
      <fieldset class="alias-scopes"><legend>${say("alias-scope")}</legend>${SCOPES.map(choice)}</fieldset>
      ${isRestricted && html`<${Field} name="who" label=${say("alias-who")} value=${who} set=${setWho} />`}
      ${payer && html`<p class="checked" role="status"><${Icon} name="shield" />${say("alias-only", payer)}</p>`}
      <${Field} type="date" label=${say("alias-last-day")} value=${day} set=${setDay} /></div>
    <${Dock}><button type="button" class="or" onClick=${() => go("Aliases")}>${say("back")}</button>
      <button class="do" disabled=${isBusy}>${say(needsPayer ? "alias-find" : "alias-create")}</button></${Dock}></${FormScreen}>`;
}

/** @param {ScreenProps & { alias: Alias }} props */
export function RotateAlias({ alias, go }) {
  const [handle, setHandle] = useState("");
  const { isBusy, problem, run } = useRequest();
  const key = useMemo(newKey, [handle]);
  const submit = () => run(changeAlias(`/v1/aliases/${alias.id}/rotate`, { handle }, key), (rotated) => go("Alias", { alias: rotated }));
  return html`<${FormScreen} submit=${submit}><${Bar} title=${say("alias-rotate")} />
    <div class="body grows"><p class="name">${alias.handle}</p><p>${say("alias-rotate-why")}</p>
      <${HandleField} value=${handle} set=${setHandle} /><${Problem} text=${problem} /></div>
    <${Dock}><button type="button" class="or" onClick=${() => go("Alias", { alias })}>${say("not-now")}</button>
      <button class="do" disabled=${isBusy}>${say("alias-rotate")}</button></${Dock}></${FormScreen}>`;
}

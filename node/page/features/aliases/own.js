// The customer's aliases: the list, and one alias with its QR code.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Copy, Problem } from "/page/codes.js";
import { cachedAliases, changeAlias, fetchAliases, useRequest } from "/page/features/aliases/api.js";
import { Back, Bar, Dock, Icon, Seal, Small, Yet } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { Code } from "/page/qr-code.js";
import { date, say } from "/page/words.js";

/** @import { Alias as OwnAlias, ScreenProps } from "./api.js" */

/** @type {(alias: OwnAlias, own: unknown) => OwnAlias["state"]} A cached alias may have expired since it was fetched. */
const stateOf = ({ state, expires_at: end }, own) => (state === "active" && end && end <= bankNow(own) ? "expired" : state);

/** @param {OwnAlias} alias A long handle wraps at its separators. */
const title = ({ handle }) => handle?.split(/(?=[._])/).map((part) => html`<wbr />${part}`) ?? say("alias-unnamed");

/** @param {OwnAlias} alias */
const terms = ({ scope, payer_name: name, expires_at: end }) => [
  (scope === "once" || !name) && say(`alias-scope-${scope}`),
  name && say("alias-only", { name }),
  end && say("alias-until", { day: date(end - 1) }),
].filter(Boolean).join(" · ");

/** @param {ScreenProps} props */
export function Aliases({ own, go }) {
  const [aliases, setAliases] = useState(cachedAliases);
  const { isBusy, problem, run } = useRequest();
  useEffect(() => run(fetchAliases(), setAliases), [own?.online]);
  const row = (/** @type {OwnAlias} */ alias) => {
    const state = stateOf(alias, own);
    return html`<li key=${alias.id}><button onClick=${() => go("Alias", { alias })}><${Seal}>@</${Seal}>
      <span class="alias-row"><b class=${state === "active" ? "" : "gone"}>${title(alias)}</b>
        <span class="soft small">${state === "active" ? terms(alias) : say(`alias-${state}`)}</span></span>
      <${Icon} name="next" /></button></li>`;
  };
  return html`<section class="screen" aria-busy=${Boolean(isBusy)}><${Bar} title=${say("aliases")} />
    ${aliases.length > 0
      ? html`<div class="body grows"><p class="soft">${say("alias-pitch")}</p><${Problem} text=${problem} />
        <ul class="people">${aliases.map(row)}</ul></div>`
      : html`<div class="middle"><${Seal} kind="alias-hero">@</${Seal}><p class="name">${say("alias-pitch")}</p>
        <p class="soft">${say("alias-why")}</p><${Problem} text=${problem} /></div>`}
    <${Dock}><${Back} go=${go} /><button class="do" onClick=${() => go("NewAlias")}>${say("alias-new")}</button></${Dock}></section>`;
}

/** @param {ScreenProps & { alias: OwnAlias }} props */
export function Alias({ alias, own, go }) {
  const { isBusy, problem, run } = useRequest();
  const state = stateOf(alias, own);
  const isActive = state === "active";
  const link = isActive && alias.link;
  const share = platform.share ?? navigator.share?.bind(navigator);
  const revoke = () => {
    if (!isActive || confirm(say("alias-revoke-sure"))) run(changeAlias(`/v1/aliases/${alias.id}/revoke`, {}), () => go("Aliases"));
  };
  const heading = html`<p class="name">${title(alias)}</p><p class="soft small">${terms(alias)}</p>`;
  const status = isActive ? html`<p>${say("alias-unnamed-why")}</p>` : html`<${Yet}>${say(`alias-${state}`)}</${Yet}>`;
  return html`<section class="screen alias"><${Bar} title=${say("alias-yours")} />
    <div class="middle">${link
      ? html`<div class="bill"><div class="stub">${heading}</div><${Code} text=${link} name=${say("alias-yours")} /></div>
        <p class="soft small">${say("alias-show")}</p>`
      : [heading, status]}<${Problem} text=${problem} /></div>
    <div class="links">${link && html`<${Copy} text=${link} label=${say("alias-copy")} />`}
      ${isActive && html`<button class="text" onClick=${() => go("RotateAlias", { alias })}>${say("alias-rotate")}</button>`}
      <button class="text" disabled=${isBusy} onClick=${revoke}>${say(isActive ? "alias-revoke" : "alias-remove")}</button></div>
    <${Dock}>
      ${link && share && html`<${Small} icon="share" text=${say("alias-share")} onClick=${() => share({ text: link }).catch(() => {})} />`}
      <${Back} kind="do" go=${go} to="Aliases" text=${say("done")} /></${Dock}></section>`;
}

// Who a customer is, and changing that.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData, useDraft } from "/desk/data.js";
import { Field } from "/desk/fields.js";
import { request } from "/desk/kinds.js";
import { deviceName } from "/desk/owner.js";
import { Exact, Facts, Moment, Offer, given } from "/desk/parts.js";
import { Result } from "/desk/result.js";
import { onlyReads } from "/desk/role.js";
import { Sending } from "/desk/send.js";
import { birthday } from "/desk/when.js";
import { has, say } from "/desk/words.js";

const FIELDS = ["member_number", "relative", "phone", "email", "address", "born", "document", "main_number", "language", "notes"];

export const useDetails = (account) => useData(at(["accounts", account, "details"]));

const languageName = (tag) => (has(`language-${tag}`) ? say(`language-${tag}`) : tag);

/** When each device joined with its owner's consent to offline payments. */
const consents = (owner, all) => all?.map(({ device, created_at: time, language }) => html`<div key=${device}><${Moment} at=${time} />, <a href=${to(["devices", device])}>${deviceName(device, owner)}</a>${language && `, ${languageName(language)}`}</div>`)
  ?? html`<span class="soft">${say("not-known")}</span>`;

/** Only what was changed is sent: a colleague may have changed the rest. */
function Change({ account, known, me, done }) {
  const draft = useDraft(`details.${account}`, { why: "" });
  const [typed, type] = draft;
  const [wrong, setWrong] = useState();
  const changed = FIELDS.filter((name) => name in typed && typed[name].trim() !== (known[name] ?? ""));
  const asks = request("accounts-details", { account, ...Object.fromEntries(changed.map((name) => [name, typed[name].trim()])) });
  const write = () => {
    setWrong(changed.length === 0 ? say("nothing-changed") : undefined);
    return changed.length > 0 && asks;
  };
  return html`<div class="narrow"><${Sending} kind="accounts-details" draft=${draft} asks=${asks} write=${write} done=${done} me=${me}>
    ${FIELDS.map((name) => html`<${Field} key=${name} name=${name} kind="accounts-details" value=${typed[name] ?? known[name] ?? ""} change=${(text) => type({ [name]: text })} />`)}
    ${wrong && html`<p class="wrong" role="alert">${wrong}</p>`}</${Sending}></div>`;
}

export function Details({ owner, me }) {
  const { account } = owner;
  const asked = useDetails(account);
  const village = useData(at(["accounts", account, "village"])).data;
  const [isOpen, open] = useState(false);
  const [deed, setDeed] = useState(null);
  const done = (it) => {
    open(false);
    setDeed(it.status === "done" ? null : it);
  };
  const shown = (name, text) => (name === "born" ? birthday(text) : name === "language" ? languageName(text) : html`<span class="written">${text}</span>${name === "main_number" && html` <span class="soft small">${say("main-number-note")}</span>`}`);
  const facts = (known) => html`<div class="narrow"><${Facts} of=${[
      ...FIELDS.map((name) => [say(`field-${name}`), known[name] ? shown(name, known[name]) : html`<span class="soft">${say("not-known")}</span>`]),
      [say("offline-consent"), consents(owner, known.offline_consents)],
      [say("field-village"), village?.village && html`<a href=${to(["villages", village.village])}>${village.village}</a>`],
      [say("village"), village?.box && say("village-is", village)], [say("long-number"), html`<${Exact} text=${account} copies />`],
    ]} />${known.own_changes?.map(({ at: time, what, was }) => html`<p class="soft small"><${Moment} at=${time} />: ${say("own-change", { what: say(`field-${what}`), was: was || say("not-known") })}</p>`)}</div>
    <p class="buttons">${!onlyReads() && html`<button class="do" onClick=${() => open(true)}>${say("deed-accounts-details")}</button>`}
      <${Offer} kind="accounts-merge" account=${account} />
      ${owner.closed ? html`<${Offer} kind="accounts-erase" account=${account} />` : village && html`<${Offer} kind="accounts-village" account=${account} ...${(village.box || village.village) && { courier_days: 0, ...village }} />`}</p>`;
  return html`${deed && html`<${Result} deed=${deed} changed=${setDeed} />`}
    ${given(asked, (known) => (isOpen ? html`<${Change} account=${account} known=${known} me=${me} done=${done} />` : facts(known)))}`;
}

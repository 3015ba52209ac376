// The one list of saved payees: those saved from a wall code, which work offline, and the bank's contacts.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { storage } from "/page/fallback-storage.js";
import { back, useKept } from "/page/navigation.js";
import { atCounter } from "/page/online.js";
import { Back, Bar, Dock, Seal } from "/page/parts.js";
import { payAgain, recentPayees } from "/page/payees.js";
import { NAME_MAX, keep, people, seen } from "/page/people.js";
import { say } from "/page/words.js";

/**
 * @typedef {{ name: string, author?: string, link?: string, account?: string }} Saved
 * @typedef {{ own: any, list: any[], typed?: object, go: import("./platform.js").Go }} Props
 * @typedef {{ target: HTMLInputElement }} Input
 */

const CONTACTS = "contacts";
const [RECENT_MAX, SEARCH_ABOVE] = [8, 8];

/** @returns {Saved[]} */
const contacts = () => JSON.parse(storage.getItem(CONTACTS) ?? "[]");

/** @type {(path: string, body?: object) => Promise<void>} Calls the bank, and keeps the contacts in its response. */
const updateContacts = async (path, body) => storage.setItem(CONTACTS, JSON.stringify((await atCounter(path, body)).contacts));

/** @param {string} text */
const fold = (text) => text.trim().toLowerCase().normalize();

/** @returns {Saved[]} */
const saved = () => [...people(), ...contacts()].sort((one, other) => one.name.localeCompare(other.name));

/** @param {Props} props */
export function People({ own, list, typed, go }) {
  const [wanted, setWanted] = useKept("wanted", "");
  const [all, setAll] = useState(saved);
  useEffect(() => { if (own?.online) updateContacts("/v1/contacts").then(() => setAll(saved()), () => {}); }, [own?.online]);
  const matches = (/** @type {{ name: string }} */ it) => fold(it.name).includes(fold(wanted));
  const recent = recentPayees(list, RECENT_MAX).filter((it) => matches(it) && !all.some((/** @type {Saved} */ { name }) => name === it.name));
  /** @type {(payee: import("./payees.js").Payee, person?: Saved) => unknown} */
  const row = (payee, person) => html`<li key=${payee.who}>
    <button onClick=${() => payAgain(payee, go, typed)}><${Seal} name=${payee.name} /><span class="who">${payee.name}</span></button>
    ${person && html`<button aria-label=${say("change-name", person)} onClick=${() => go("Person", { person })}>✎</button>`}</li>`;
  return html`<section class="screen"><${Bar} title=${say("people")} /><div class="body grows">
    ${all.length > SEARCH_ABOVE && html`<input type="search" aria-label=${say("name")} placeholder=${say("name")} value=${wanted}
      onInput=${(/** @type {Input} */ it) => setWanted(it.target.value)} />`}
    ${all.length === 0 && html`<p class="soft">${say("people-none")}</p>`}
    <ul class="people">${all.filter(matches).map((/** @type {Saved} */ it) => row({ who: it.author ?? it.account ?? "", name: it.name }, it))}</ul>
    ${recent.length > 0 && html`<div><h2>${say("people-recent")}</h2><ul class="people">${recent.map((it) => row(it))}</ul></div>`}</div>
    <${Dock}><${Back} go=${go} /></${Dock}></section>`;
}

/** @param {Props & { person: Saved }} props Renames or removes a saved payee. */
export function Person({ person, go }) {
  const [name, setName] = useState(person.name);
  const [problem, setProblem] = useState("");
  const isTaken = seen(name) !== person.name && saved().some((it) => it.name === seen(name));
  const { account } = person;
  /** @param {string} name Empty to remove. */
  const change = async (name) => {
    try {
      if (!account) keep({ author: person.author, link: person.link, name });
      else await (name ? updateContacts("/v1/contacts", { who: account, name }) : updateContacts("/v1/contacts/remove", { account }));
      back();
    } catch (/** @type {any} */ error) {
      setProblem(error.status === 0 ? say("not-reached") : error.message);
    }
  };
  return html`<section class="screen"><${Bar} title=${person.name} />
    <div class="middle"><label>${say("name")}<input maxlength=${NAME_MAX} value=${name} onInput=${(/** @type {Input} */ it) => setName(it.target.value)} /></label>
      <p class="soft small">${say("own-name")}</p><${Problem} text=${isTaken ? say("name-taken") : problem} />
      <button class="text" onClick=${() => change("")}>${say("forget")}</button></div>
    <${Dock}><${Back} go=${go} /><button class="do" disabled=${!seen(name) || isTaken} onClick=${() => change(seen(name))}>${say("save")}</button></${Dock}></section>`;
}

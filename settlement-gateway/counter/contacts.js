// People whom somebody pays again, by names of one's own: those that a phone has saved, and those that were kept here.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget, useData } from "/counter/data.js";
import { Named } from "/counter/named.js";
import { given, Problem, Screen } from "/counter/parts.js";
import { say, told } from "/counter/words.js";

/** Names that are suggested at once: they share a small screen with a form. */
const SUGGESTED = 3;

const useContacts = () => useData("/v1/contacts");

async function keep(who, name) {
  await ask("/v1/contacts", { who, name });
  forget();
}

/** Those who may be meant by what is typed so far. */
export function Suggested({ text, choose }) {
  const all = useContacts().data?.contacts ?? [];
  const wanted = text.trim().toLowerCase().normalize();
  const isMeant = all.some((it) => it.name.toLowerCase().normalize() === wanted);
  const found = isMeant ? [] : all.filter((it) => it.name.toLowerCase().normalize().includes(wanted)).slice(0, SUGGESTED);
  const isOne = ({ name }) => all.filter((it) => it.name.toLowerCase().normalize() === name.toLowerCase().normalize()).length === 1;
  // Two of one name are told apart, and chosen, by their numbers.
  return found.length > 0 && html`<ul class="chips" aria-label=${say("contacts")}>${found.map((it) => html`<li key=${it.account + it.name}>
    <button type="button" onClick=${() => choose(isOne(it) ? it.name : it.account)}>${isOne(it) ? it.name : `${it.name} · ${it.account.slice(-32, -28)}`}</button></li>`)}</ul>`;
}

/** Offers to keep whoever was just paid, unless there is a name already. */
export function Offered({ account, name }) {
  const [found, own] = [useContacts().data, useData("/v1/accounts").data];
  const isKnown = [...(found?.contacts ?? []), ...(own?.accounts ?? [])].some((it) => it.account === account);
  return found && own && !isKnown && html`<a class="button" href="#/contacts/${account}/${encodeURIComponent(name)}">${say("contact-keep")}</a>`;
}

/** Somebody who gets a name, or another one, or none any more. */
function Contact({ account, name, isNew }) {
  const [problem, setProblem] = useState("");
  const leave = () => { location.hash = "#/contacts"; };
  const remove = () => ask("/v1/contacts/remove", { account }).then(forget).then(leave, (refused) => setProblem(told(refused)));
  return html`<${Screen} key=${account} title=${name} back="#/contacts"><${Problem} text=${problem} />
    <${Named} label=${say("contact-name")} name=${name} save=${(given) => keep(account, given).then(leave)}>
      ${!isNew && html`<button type="button" class="quiet" onClick=${remove}>${say("contact-forget")}</button>`}</${Named}></${Screen}>`;
}

/** All of them, or the one with that `account`; whoever is new there comes with the bank's `name`. */
export function Contacts({ account, name }) {
  const found = useContacts();
  const one = found.data?.contacts.find((it) => it.account === account);
  if (one) return html`<${Contact} ...${one} />`;
  if (name) return html`<${Contact} account=${account} name=${name} isNew />`;
  return html`<${Screen} key="all" title=${say("contacts")} back="#/me">${given(found, ({ contacts }) => contacts.length > 0
    ? html`<ul class="list">${contacts.map((it) => html`<li key=${it.account + it.name}><a href="#/contacts/${it.account}"><b>${it.name}</b></a></li>`)}</ul>`
    : html`<p class="soft">${say("contacts-none")}</p>`)}</${Screen}>`;
}

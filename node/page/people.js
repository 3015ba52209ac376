// People whom somebody pays again, by names of their own. They stay here for times without a network, and at the bank for the
// next phone.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { Back, Bar, Dock, Seal } from "/page/parts.js";
import { say } from "/page/words.js";

const KEPT = "people";
/** As many as the bank keeps. */
const MOST = 200;
/** Letters of a name. */
const NAME_MAX = 60;

/** What was read last: every row of a list asks for a name. */
const read = {};

/** Those there are, and whose change the bank has not heard of. */
function load() {
  const text = localStorage.getItem(KEPT) ?? '{"people":[],"unsaid":[]}';
  if (text !== read.text) Object.assign(read, { text, kept: JSON.parse(text) });
  return read.kept;
}
const save = (kept) => localStorage.setItem(KEPT, JSON.stringify(kept));
const byName = (people) => people.sort((one, other) => one.name.localeCompare(other.name));

export const people = () => load().people;
export const isFull = () => people().length >= MOST;

/** What this phone's owner calls somebody, if anything. */
export const ownName = (author) => people().find((it) => it.author === author)?.name;

/** A name without what messengers put around it, and nobody sees. Joiners belong to the letters of some scripts. */
const seen = (name) => name.replace(/(?![\u200c\u200d])[\p{Cc}\p{Cf}]/gu, "").trim();

/** Keeps somebody, or forgets whoever has no name any more. Two of one name are told apart by their numbers. */
export function keep({ author, name, link }) {
  const { people, unsaid } = load();
  const others = people.filter((it) => it.author !== author);
  const isTaken = others.some((it) => it.name === seen(name));
  const person = { author, name: isTaken ? `${seen(name).slice(0, NAME_MAX - 7)} (${author.slice(2, 6)})` : seen(name), link };
  const [kept, changed] = [person.name ? [...others, person] : others, unsaid.filter((it) => it.author !== person.author)];
  save({ people: byName(kept), unsaid: [...changed, person] });
  tellBank();
}

/** Replaces a saved payee's link with a wall code that lasts longer. A code with a fixed price replaces only an expired one, or its like. */
export async function renewLink(asked, link, now) {
  const person = people().find((it) => it.author === asked.payee);
  if (!person || person.link === link) return;
  const saved = await ask("/v1/requests/read", { uri: person.link }).catch(() => ({ expires: 0 }));
  const fits = saved.expires < now || !asked.amount_minor || asked.amount_minor === saved.amount_minor;
  if (fits && asked.expires > saved.expires) keep({ ...person, link });
}

let telling = Promise.resolve();

/**
 * Tells the bank what has changed, and hears what other phones of the same account have. Without a network nothing is lost.
 * One at a time: an answer from before a change would undo it here.
 */
export const tellBank = () => (telling = telling.then(exchange));

async function exchange() {
  const tell = (about) => ask("/v1/account/contacts", { about });
  try {
    for (const person of load().unsaid) {
      // What the bank will never take does not hold up the rest.
      await tell(JSON.stringify({ ...person, name: seen(person.name) })).catch((refused) => { if (refused.status !== 400) throw refused; });
      const { people, unsaid } = load();
      save({ people, unsaid: unsaid.filter((it) => JSON.stringify(it) !== JSON.stringify(person)) });
    }
    const { contacts } = await tell(null);
    if (load().unsaid.length === 0) save({ people: byName(contacts), unsaid: [] });
  } catch {
    // It is said the next time.
  }
}

/** All of them: a tap pays. */
export function People({ go }) {
  const [wanted, setWanted] = useState("");
  const [problem, setProblem] = useState("");
  const all = people();
  const shown = all.filter((it) => it.name.toLowerCase().normalize().includes(wanted.trim().toLowerCase().normalize()));
  const pay = async ({ link }) => {
    try {
      go("Confirm", { uri: link, asked: await ask("/v1/requests/read", { uri: link }) });
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const row = (person) => html`<li><button onClick=${() => pay(person)}><${Seal} name=${person.name} /><span class="who">${person.name}</span></button>
    <button aria-label=${say("change-name", person)} onClick=${() => go("Person", { person })}>✎</button></li>`;
  return html`<section class="screen"><${Bar} title=${say("people")} /><div class="body grows">
    ${all.length > 8 && html`<input type="search" aria-label=${say("name")} placeholder=${say("name")} value=${wanted} onInput=${(it) => setWanted(it.target.value)} />`}
    <${Problem} text=${problem} />
    <ul class="people">${shown.map(row)}</ul></div>
    <${Dock}><${Back} go=${go} to="Pay" /></${Dock}></section>`;
}

/** Another name for somebody, or none any more. */
export function Person({ person, go }) {
  const [name, setName] = useState(person.name);
  const isTaken = people().some((it) => it.author !== person.author && it.name === seen(name));
  const change = (name) => {
    keep({ ...person, name });
    go(people().length > 0 ? "People" : "Pay");
  };
  return html`<section class="screen"><${Bar} title=${person.name} />
    <div class="middle"><label>${say("name")}<input maxlength=${NAME_MAX} value=${name} onInput=${(it) => setName(it.target.value)} /></label>
      <p class="soft small">${say("own-name")}</p><${Problem} text=${isTaken && say("name-taken")} />
      <button class="text" onClick=${() => change("")}>${say("forget")}</button></div>
    <${Dock}><${Back} go=${go} to="People" /><button class="do" disabled=${!seen(name) || isTaken} onClick=${() => change(seen(name))}>${say("save")}</button></${Dock}></section>`;
}

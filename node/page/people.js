// People whom somebody pays again, by names of their own. They stay here for times without a network, and at the bank for the
// next phone.

import { ask } from "/page/device.js";

const KEPT = "people";
/** As many as the bank keeps. */
const MOST = 200;
/** Letters of a name. */
export const NAME_MAX = 60;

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
export const seen = (name) => name.replace(/(?![\u200c\u200d])[\p{Cc}\p{Cf}]/gu, "").trim();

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

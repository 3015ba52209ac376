// Whether a name or phone number is much like another customer's: somebody applies twice, or takes somebody else's place.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { useSettled } from "/desk/find.js";
import { say } from "/desk/words.js";

/** Among so many customers with a part of the name it is looked for. */
const LIMIT = 200;
/** Letters of a name's beginning or end by which another spelling of it is found. */
const PART = 3;
/** Of so many letters one may be another. */
const LETTERS_A_SLIP = 5;
/** The end of a phone number, by which the gateway finds it without its country's. */
export const END_DIGITS = 8;

/** How many letters have to be changed, added or left out to make one text of the other. */
function slips(one, other) {
  let row = Array.from({ length: other.length + 1 }, (_, place) => place);
  for (const [above, letter] of [...one].entries()) {
    const next = [above + 1];
    for (let place = 0; place < other.length; place += 1) {
      next.push(Math.min(row[place] + (letter === other[place] ? 0 : 1), row[place + 1] + 1, next[place] + 1));
    }
    row = next;
  }
  return row.at(-1);
}

const wordsOf = (name) => name.normalize("NFKC").toLowerCase().split(/[\s.,-]+/).filter(Boolean);
export const digitsOf = (phone) => phone.replace(/\D/g, "");

/** Names in any order of their words, a letter or two apart. */
function isNameAlike(one, other) {
  const [first, second] = [one, other].map((name) => wordsOf(name).sort().join(" "));
  return slips(first, second) <= Math.floor(Math.max(first.length, second.length) / LETTERS_A_SLIP);
}

/** Numbers that differ in their country, or in one digit. */
function isPhoneAlike(one, other) {
  const [first, second] = [digitsOf(one), digitsOf(other)];
  return first.slice(-END_DIGITS) === second.slice(-END_DIGITS) || slips(first, second) <= 1;
}

/** What the gateway is asked for to find other spellings. */
function partsOf(name) {
  const words = wordsOf(name);
  return words.length > 1 ? [words[0], words.at(-1)] : [name.slice(0, PART), name.slice(-PART)];
}

const useAccounts = (search) => useData(search ? at(["accounts"], { search, limit: LIMIT }) : null).data?.accounts ?? [];
const useHolder = (phone) => useData(phone ? at(["holders"], { phone }) : null).data?.holders;

/** Who is much like somebody with that `name` and `phone`, in words. `self` are the numbers that are the same person's. */
function useAlike({ name = "", phone = "", self }) {
  const typed = useSettled(phone.trim());
  const digits = digitsOf(typed);
  const end = digits.length >= END_DIGITS ? digits.slice(-END_DIGITS) : "";
  const [begins, ends] = name ? partsOf(name) : [];
  const accounts = [...useAccounts(name), ...useAccounts(begins), ...useAccounts(ends)];
  const applied = useData(at(["holders"])).data?.holders ?? [];
  const [exact, ending] = [useHolder(end && typed), useHolder(end)];
  const isOther = (it) => ![it.id, ...(it.accounts ?? [])].some((id) => id && self.includes(id));
  const names = [...accounts, ...applied].filter((it) => isOther(it) && name && isNameAlike(name, it.name));
  const taken = (exact ?? []).filter((it) => isOther(it) && it.status === "active");
  const isTaken = (it) => taken.some(({ id }) => id === it.id);
  const near = applied.filter((it) => end && isPhoneAlike(typed, it.phone));
  const phones = [...(exact ?? []), ...(ending ?? []), ...near].filter((it) => isOther(it) && !isTaken(it));
  const list = (found, show) => [...new Set(found.map(show))].join(", ");
  // The gateway names nobody where several numbers end alike.
  const isShared = exact?.length > 0 && ending?.length === 0 && phones.length === 0 && taken.length === 0;
  return [
    taken.length > 0 && say("alike-phone-taken", { who: list(taken, (it) => it.name) }),
    phones.length > 0 && say("alike-phone", { who: list(phones, (it) => `${it.name} (${it.phone})`) }),
    isShared && say("alike-phone-end"),
    names.length > 0 && say("alike-name", { who: list(names, (it) => it.name) }),
  ].filter(Boolean);
}

export const Alike = (person) => useAlike(person).map((text) => html`<p class="note doubt" role="status">${text}</p>`);

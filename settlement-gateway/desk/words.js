// What the staff reads: the texts of one file, and sums that cannot be misread.

import { TAGS, fill } from "/page/languages.js";
import { decimals, speak as speakPage } from "/page/words.js";

export { decimals, readSum, sentence } from "/page/words.js";

/** The language of the desk, and how it writes numbers: rupees are grouped as in India. */
const [LANGUAGE, LOCALE] = ["en", "en-IN"];
const localeOf = (currency) => (currency === "INR" ? LOCALE : LANGUAGE);

let words = {};
let phones = [];

const load = async (file) => (await fetch(file)).json();

/** Loads the texts, and those of the wallet's page, which says what is wrong with a sum. */
export async function speak() {
  const ofPhones = TAGS.map(async (language) => ({ language, words: await load(`/page/words/${language}.json`) }));
  [words, phones] = await Promise.all([load(`/desk/words/${LANGUAGE}.json`), Promise.all(ofPhones), speakPage(LANGUAGE)]);
}

/** What customers read under that name, on their phones or on paper, in each of their languages. */
export const onPhones = (name) => phones.filter(({ words }) => name in words).map(({ language, words }) => ({ language, text: words[name] }));

/** The same on one line. */
export const inAll = (name, parts) => onPhones(name).map(({ text }) => fill(text, parts)).join(" · ");

/** Whether there is a text for it. */
export const has = (name) => name in words;

/** A text, with its parts put in. */
export const say = (name, parts) => fill(words[name] ?? name, parts);

/** What the staff calls a language. */
export const languageName = (tag) => new Intl.DisplayNames(LANGUAGE, { type: "language" }).of(tag);

/** A text about so many: there is one for one, and one for others. */
export const sayMany = (name, count, parts = {}) =>
  say(`${name}-${new Intl.PluralRules(LANGUAGE).select(count)}`, { count: number(count), ...parts });

export const number = (count) => new Intl.NumberFormat(LOCALE).format(count);

const written = (minor, currency, how) => {
  const digits = decimals(currency);
  const shown = { style: "currency", currency, minimumFractionDigits: digits, maximumFractionDigits: digits, ...how };
  return new Intl.NumberFormat(localeOf(currency), shown).format(minor / 10 ** digits).replace("-", "− ");
};

/** A sum with all its decimals, so that sums stand below each other: ₹1,25,000.00. */
export const money = (minor, currency) => written(minor, currency, {});

/** The same with a sign before what came, too. */
export const change = (minor, currency) => (minor > 0 ? `+ ${money(minor, currency)}` : money(minor, currency));

/** About how much, where there is little room: ₹1.3L. */
export const about = (minor, currency) =>
  written(minor, currency, { notation: "compact", minimumFractionDigits: 0, maximumFractionDigits: 1 });

/** The same sum by the words for its zeros, for whoever has miscounted them: 1.25 lakh. None for small ones. */
export function zerosInWords(minor, currency) {
  const sum = minor / 10 ** decimals(currency);
  if (sum < 10_000) return "";
  const shown = (digits) => new Intl.NumberFormat(localeOf(currency), { notation: "compact", compactDisplay: "long", maximumFractionDigits: digits }).format(sum);
  const words = shown(2);
  return say(words === shown(9) ? "in-words" : "in-words-about", { words });
}

/** A sum as somebody would type it. */
export const typedSum = (minor, currency) => (minor / 10 ** decimals(currency)).toFixed(decimals(currency));

// What people read: words from a file for each language, sums and dates as they are written there.

import { LANGUAGES, TAGS, after, fill } from "/page/languages.js";

const CHOSEN = "language";

/** The folders that words are loaded from. Later ones override earlier ones. */
export const wordFolders = ["/page/words"];

let words = {};
export let language = "en";

/** Loads the language that was chosen, or the browser's. */
export async function speak(wanted = localStorage.getItem(CHOSEN)) {
  const known = [wanted, ...navigator.languages.map((it) => it.split("-")[0])];
  const tag = known.find((it) => TAGS.includes(it)) ?? "en";
  words = Object.assign(...(await Promise.all(wordFolders.map(async (folder) => (await fetch(`${folder}/${tag}.json`)).json()))));
  // Only now, because a screen that is drawn in a new language begins anew.
  language = tag;
  document.documentElement.lang = language;
}

/** Adds the words of a part of the page that comes later. */
export async function learnWords(folder) {
  const learned = await (await fetch(`${folder}/${language}.json`)).json();
  Object.assign(words, learned);
  if (!wordFolders.includes(folder)) wordFolders.push(folder);
}

/** Switches to the next language, for good. */
export async function switchLanguage() {
  const next = after(language);
  try {
    localStorage.setItem(CHOSEN, next);
  } catch {
    // Storage is full. The language lasts until the page closes.
  }
  await speak(next);
}

/** Whether there are words for it. */
export const has = (name) => name in words;

/** A text, with its parts put in. */
export const say = (name, parts) => fill(words[name] ?? name, parts);

/** Why something was refused: in the reader's language where that has words for it. */
export const told = (code, detail) => (has(`refused-${code}`) ? say(`refused-${code}`) : detail);

const HOME_CURRENCY = "currency";
let homeCurrency;
try {
  homeCurrency = localStorage.getItem(HOME_CURRENCY);
} catch {
  // The checkout also runs where storage is blocked.
}

/** The account's currency names the customer's country, whose way of writing sums and dates is then used. */
export function setHomeCurrency(currency) {
  if (!currency || currency === homeCurrency) return;
  homeCurrency = currency;
  try {
    localStorage.setItem(HOME_CURRENCY, currency);
  } catch {
    // Storage is full. It is set again at each start.
  }
}

const locales = new Map();

/** An ISO 4217 code begins with its country's. Where the browser does not know that one, the day comes before the month. */
function localeOf(tag, currency) {
  const wanted = `${tag}-${currency.slice(0, 2)}`;
  if (!locales.has(wanted)) locales.set(wanted, `${new Intl.DateTimeFormat(wanted).resolvedOptions().locale === wanted ? wanted : `${tag}-GB`}-u-nu-latn`);
  return locales.get(wanted);
}

const locale = () => (homeCurrency ? localeOf(language, homeCurrency) : LANGUAGES[language].locale);

/** Hindi would group every currency in lakhs. Without a home country, a dollar must say whose it is. */
const moneyLocale = (currency) => (homeCurrency || !currency.endsWith("D") ? localeOf("en", homeCurrency ?? currency) : "en");

/** A format is made once: that takes a hundred times as long as using it. */
const formats = new Map();
function format(Kind, how, place = locale()) {
  const name = JSON.stringify([Kind.name, place, how]);
  return formats.get(name) ?? formats.set(name, new Kind(place, how)).get(name);
}

const TIME_UNITS = [["year", 365 * 86_400], ["day", 86_400], ["hour", 3600], ["minute", 60], ["second", 1]];

/** Formats a duration in its largest unit, such as "5.5 hours". */
export function duration(seconds) {
  const [unit, size] = TIME_UNITS.find(([, size]) => seconds >= size * 0.99) ?? TIME_UNITS.at(-1);
  return format(Intl.NumberFormat, { style: "unit", unit, unitDisplay: "long", maximumFractionDigits: size > 60 ? 1 : 0 }).format(seconds / size);
}

/** The currencies that have not two decimals in the books, which go by ISO 4217. Browsers have other numbers for some. */
const DECIMALS = [
  [0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XAG XAU XBA XBB XBC XBD XDR XOF XPD XPF XPT XSU XTS XUA XXX"],
  [3, "BHD IQD JOD KWD LYD OMR TND"],
  [4, "CLF UYW"],
];

/** How many decimals a currency has. */
export const decimals = (currency) => DECIMALS.find(([, codes]) => codes.includes(currency))?.[0] ?? 2;

/** A sum with its currency, without decimals that are zero. */
export function money(minor, currency) {
  const digits = decimals(currency);
  const whole = minor % 10 ** digits === 0;
  return format(Intl.NumberFormat, { style: "currency", currency, minimumFractionDigits: whole ? 0 : digits }, moneyLocale(currency)).format(minor / 10 ** digits);
}

/** How people write a currency. */
export const sign = (currency) => money(0, currency).replace(/[\d\s]/g, "");

/** The country's decimal separator. */
const point = (currency) => format(Intl.NumberFormat, {}, moneyLocale(currency)).format(0.5)[1];

/** The longest sum that is read, without its decimals: beyond it a number is no longer exact. */
const DIGITS_MAX = 12;

/** Other ways in which people write a currency, the longer ones first. */
const SIGNS = { INR: ["₹", "rs.", "rs", "रु.", "रु"], NGN: ["₦", "N"], IDR: ["Rp.", "Rp"], KES: ["KSh", "Sh"], MYR: ["RM"], THB: ["฿"], SGD: ["S$", "$"], USD: ["US$", "$"] };

/** Minor units of a sum as people type it: in their own digits, grouped, with a sign for money. Fails with what to do. */
export function readSum(text, currency) {
  const latin = text.replace(/[٠-٩۰-۹०-൯]/g, (it) => {
    const place = it.codePointAt(0) & 15;
    return /\p{Nd}/u.test(it) ? (it < "०" ? place : place - 6) : it;
  });
  const signs = [currency, sign(currency), ...(SIGNS[currency] ?? []), "/-", "/="].map((it) => it.replace(/[$.]/g, "\\$&"));
  const plain = latin.replace(new RegExp(signs.join("|"), "gi"), "").trim();
  // Where points group the digits, one before the last decimals is still a decimal point, as on the keypad.
  const isSwapped = point(currency) === "," && !new RegExp(`^\\d*\\.\\d{0,${decimals(currency)}}$`).test(plain);
  const number = isSwapped ? plain.replace(/[.,]/g, (it) => (it === "." ? "," : ".")) : plain;
  // Space groups digits as a comma does.
  const bare = number.replace(/(\d)\s+(?=\d)/g, "$1,");
  if (/^\d+,\d\d?$/.test(bare)) throw new Error(say("sum-comma", { point: bare.replace(",", "."), whole: bare.replace(",", "") }));
  const [, whole, part = ""] = bare.match(/^(\d+|\d{1,3}(?:,\d{2,3})*,\d{3})?(?:\.(\d*))?$/) ?? [];
  if (!whole && !part) throw new Error(say("type-sum"));
  if (part.length > decimals(currency)) throw new Error(say("sum-decimals", { text: bare }));
  const digits = (whole ?? "").replaceAll(",", "");
  if (digits.length > DIGITS_MAX) throw new Error(say("sum-large"));
  return Number(digits + part.padEnd(decimals(currency), "0"));
}

/** A sum while it is typed. A comma stays where it was typed: whoever reads the sum asks what it means. */
export function typing(text, currency) {
  const [whole, ...part] = (text || "0").split(".");
  return money(0, currency).replace(/0/, [whole.includes(",") ? whole : format(Intl.NumberFormat, {}, moneyLocale(currency)).format(whole), ...part].join(point(currency)));
}

/** A text with a capital at its beginning. */
export const sentence = (text) => (text ? text[0].toUpperCase() + text.slice(1) : "");

let latestAheadS;

/** Records the device's current clock correction for `bankNow`. */
export const noteClock = (own) => { latestAheadS = own?.clock_ahead_s; };

/** What the bank's clock shows, seconds. The correction in `own` applies only until one has been noted. */
export const bankNow = (own) => Date.now() / 1000 - (latestAheadS ?? own?.clock_ahead_s ?? 0);

const today = () => new Date(bankNow() * 1000);
const written = (seconds, parts) => format(Intl.DateTimeFormat, parts).format(seconds * 1000);
export const clock = (seconds) => written(seconds, { hour: "numeric", minute: "2-digit" });
const year = (seconds) => (new Date(seconds * 1000).getFullYear() === today().getFullYear() ? undefined : "numeric");
export const day = (seconds) => written(seconds, { weekday: "long", day: "numeric", month: "long", year: year(seconds) });
export const date = (seconds) => written(seconds, { dateStyle: "long" });
export const weekday = (seconds) => written(seconds, { weekday: "long" });
export const seconds = (seconds) => written(seconds, { hour: "numeric", minute: "2-digit", second: "2-digit" });

const DAY_S = 86_400;

/** A deadline as the last day that it outlasts, or as its time if it ends today. */
export function lastDay(seconds) {
  const [whole, now] = [seconds + 1 - DAY_S, bankNow()];
  if (new Date(seconds * 1000).toDateString() === today().toDateString()) return clock(seconds);
  return seconds < now ? date(seconds) : whole - now < 6 * DAY_S ? weekday(whole) : date(whole);
}

/** The time of something today, else its day. */
export const shortDay = (seconds) =>
  (new Date(seconds * 1000).toDateString() === today().toDateString() ? clock(seconds) : written(seconds, { day: "numeric", month: "short", year: year(seconds) }));

/** How long ago something was, from seconds. */
export function ago(seconds) {
  const [unit, length] = [["day", 86_400], ["hour", 3600], ["minute", 60]].find(([, length]) => seconds >= length) ?? ["second", 1];
  return format(Intl.RelativeTimeFormat).format(-Math.floor(Math.max(seconds, 0) / length), unit);
}

/** So many days, as people count them: in months from two on, in years from two on. */
export function span(days) {
  const [unit, length] = [["year", 365], ["month", 30]].find(([, length]) => days >= 2 * length) ?? ["day", 1];
  return format(Intl.NumberFormat, { style: "unit", unit, unitDisplay: "long" }).format(Math.floor(days / length));
}

// What people read: the texts of one file, sums as the wallet's page writes them, and times as the bank's clock shows them.

import { onWall } from "/login/wall.js";
import { LANGUAGES, fill, toNext } from "/page/languages.js";
import { language, money, speak as speakPage, switchLanguage as switchPage } from "/page/words.js";

export { decimals, money, readSum, sentence } from "/page/words.js";

let zone;

/** Takes the bank's time zone. */
export function setZone(name) {
  try {
    new Intl.DateTimeFormat("en", { timeZone: name });
    zone = name;
  } catch {
    // Old browsers do not know the newest zones, and show their own.
  }
}

const written = (at, parts, timeZone = zone) => new Intl.DateTimeFormat(LANGUAGES[language].locale, { timeZone, ...parts }).format(at);
const [CLOCK, DAY] = [{ hour: "numeric", minute: "2-digit" }, { weekday: "long", day: "numeric", month: "long" }];

export const clock = (seconds) => written(seconds * 1000, CLOCK);
export const day = (seconds) => written(seconds * 1000, DAY);
export const date = (seconds) => written(seconds * 1000, { dateStyle: "long" });

/** Which day it is at the bank: `2026-12-21`. */
export const today = () => onWall(Date.now() / 1000, zone).slice(0, 10);
export const thisMonth = () => today().slice(0, 7);

// What the bank has written as a day is that day everywhere.
export const dayOf = (date) => written(Date.parse(date), DAY, "UTC");
export const clockOf = (date, time) => written(Date.parse(`${date}T${time}Z`), CLOCK, "UTC");
export const monthOf = (month) => written(Date.parse(month), { month: "long", year: "numeric" }, "UTC");

let words = {};

/** Loads the texts, and those of the wallet's page, which says what is wrong with a sum. */
export async function speak() {
  await speakPage();
  words = await (await fetch(`/counter/words/${language}.json`)).json();
}

/** Switches to the next language, for good; the wallet's page speaks it, too. */
export async function switchLanguage() {
  await switchPage();
  await speak();
}

/** A text, with its parts put in. */
export const say = (name, parts) => fill(words[name] ?? name, parts);

/** Whether there is a text for it. */
export const has = (name) => name in words;

/** What a button for the next language has. */
export const otherLanguage = () => toNext(language);

/** @typedef {{ currency: string, online_minor: number, devices?: { is_frozen: boolean, offline_minor: number }[] }} Funds */

/**
 * Why something was refused: in the reader's language where that has words for it.
 * @param {{ code?: string, message: string, params?: Funds & { reason?: string } }} refusal
 */
export function told({ code, message, params }) {
  const recallable = code === "funds" ? params?.devices?.filter((it) => !it.is_frozen) : undefined;
  if (!params || !recallable?.length) return words[`refused-${code}-${params?.reason}`] ?? words[`refused-${code}`] ?? message;
  const offline = recallable.reduce((sum, it) => sum + it.offline_minor, 0);
  return say("offline-refused", { online: money(params.online_minor, params.currency), offline: money(offline, params.currency) });
}

/** A sum that came or went, with its sign. */
export const change = (minor, currency) => `${minor < 0 ? "−" : "+"} ${money(Math.abs(minor), currency)}`;

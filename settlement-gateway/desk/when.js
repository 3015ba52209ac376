// Days and times, as the bank's own clock on the wall shows them, wherever the reader's browser is.

import { onWall } from "/login/wall.js";

const LOCALE = "en-IN";
const DAY_S = 86_400;

let zone;

/** Takes the bank's time zone, as soon as it is known. */
export const setZone = (name) => { zone = name; };

const written = (seconds, parts) =>
  new Intl.DateTimeFormat(LOCALE, { timeZone: zone, hourCycle: "h23", ...parts }).format(seconds * 1000);

/** A smaller difference from the gateway's clock is network delay, seconds. */
const SKEW_MIN_S = 60;

let skew = 0;

/** Takes the gateway's time, in Unix seconds, if the browser's clock is wrong. */
export function setTime(seconds) {
  const ahead = seconds - Date.now() / 1000;
  skew = Math.abs(ahead) >= SKEW_MIN_S ? ahead : 0;
}

export const now = () => Date.now() / 1000 + skew;

/** The day of a time: `2026-12-21`. */
export const dateOf = (seconds) => onWall(seconds, zone).slice(0, 10);

export const today = () => dateOf(now());

/** 14:32 */
export const clock = (seconds) => written(seconds, { hour: "2-digit", minute: "2-digit" });

/** 14:32 of today, otherwise with its day. */
export function moment(seconds) {
  const date = dateOf(seconds);
  return date === today() ? clock(seconds) : `${shortDay(date)}, ${clock(seconds)}`;
}

/** Monday, 21 December 2026 */
export const longDay = (seconds) => written(seconds, { weekday: "long", day: "numeric", month: "long", year: "numeric" });

// A day has no time, and so no zone.
const ofDay = (date, parts) =>
  new Intl.DateTimeFormat(LOCALE, { timeZone: "UTC", ...parts }).format(Date.parse(date));

/** 21 Dec, with the year if that is another one. */
export const shortDay = (date) =>
  ofDay(date, { day: "numeric", month: "short", ...(date.slice(0, 4) !== today().slice(0, 4) && { year: "numeric" }) });

/** 21 Dec, in any year. */
export const dayAndMonth = (date) => ofDay(date, { day: "numeric", month: "short" });

/** 12 Mar 1980, or the year alone. */
export const birthday = (born) => (born.length > 4 ? ofDay(born, { day: "numeric", month: "short", year: "numeric" }) : born);

/** Mon, 21 Dec */
export const weekday = (date) => ofDay(date, { weekday: "short", day: "numeric", month: "short" });

/** December 2026 */
export const month = (date) => ofDay(date, { month: "long", year: "numeric" });

/** So many days later. */
export const addDays = (date, days) => new Date(Date.parse(date) + days * DAY_S * 1000).toISOString().slice(0, 10);

/** When a day begins at the bank, Unix seconds. */
export function begins(date) {
  const midnight = Date.parse(date) / 1000;
  // What the bank's clock shows at that moment says how far it is from midnight there.
  const ahead = (at) => Date.parse(`${onWall(at, zone)}Z`) / 1000 - at;
  // Once more, because the clocks may have been changed in between.
  return midnight - ahead(midnight - ahead(midnight));
}

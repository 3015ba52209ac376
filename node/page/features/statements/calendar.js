// Months (`2026-12`) and days as the bank names them. All arithmetic is in UTC, so the phone's time zone cannot shift them.

import { LANGUAGES } from "/page/languages.js";
import { language } from "/page/words.js";

/** @type {(date: string, options: Intl.DateTimeFormatOptions) => string} */
export const formatDate = (date, options) =>
  new Date(date).toLocaleDateString(LANGUAGES[/** @type {keyof typeof LANGUAGES} */ (language)].locale, { ...options, timeZone: "UTC" });

/** @param {string} month */
export const monthName = (month) => formatDate(month, { month: "long", year: "numeric" });

/** @type {(month: string, count: number) => string} */
export function addMonths(month, count) {
  const date = new Date(month);
  date.setUTCMonth(date.getUTCMonth() + count);
  return date.toISOString().slice(0, 7);
}

/** @type {(first: string, count: number) => string} The API's name for `count` months. */
export const period = (first, count) => `${first}-01_${new Date(Date.parse(addMonths(first, count)) - 1).toISOString().slice(0, 10)}`;

// What a clock on the wall shows, for programs. It is put together of its parts: how a language writes dates differs by browser.

const TWO = "2-digit";
const PARTS = { hourCycle: "h23", year: "numeric", month: TWO, day: TWO, hour: TWO, minute: TWO, second: TWO };

/** A time in a zone: `2026-12-21T14:05:00`. */
export function onWall(seconds, timeZone) {
  const parts = new Intl.DateTimeFormat("en", { timeZone, ...PARTS }).formatToParts(seconds * 1000);
  const { year, month, day, hour, minute, second } = Object.fromEntries(parts.map(({ type, value }) => [type, value]));
  return `${year.padStart(4, "0")}-${month}-${day}T${hour}:${minute}:${second}`;
}

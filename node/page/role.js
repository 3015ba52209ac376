// Whether this phone mostly sells, and so opens on the keypad. It changes only when its owner chooses.

import { html } from "/page/vendor/preact.js";
import { table } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { say } from "/page/words.js";

const STORED = "first-screen";
/** The number of payments that decide for a wallet that joined without choosing. */
const SAMPLE = 9;

/** In the playground, the frame's name has the choice. */
const chosen = () => storage.getItem(STORED) ?? (table && window.name);

export const sells = () => chosen() !== "scans";

/** @param {boolean} isSeller */
export function setRole(isSeller) {
  storage.setItem(STORED, isSeller ? "types" : "scans");
}

/** @param {{ kind: string, direction: string, hold?: string }[]} payments Newest first. They decide once, if nobody has chosen. */
export function inferRole(payments) {
  if (chosen()) return;
  const last = payments.filter((it) => it.kind === "payment").slice(0, SAMPLE);
  setRole(last.filter((it) => it.direction === "out" || it.hold).length <= last.length / 2);
}

export const RoleChoice = () => html`<fieldset><legend>${say("first")}</legend>${[false, true].map((isSeller) =>
  html`<label class="tick"><input type="radio" name="first" defaultChecked=${sells() === isSeller} onChange=${() => setRole(isSeller)} />
    ${say(isSeller ? "first-types" : "first-scans")}</label>`)}</fieldset>`;

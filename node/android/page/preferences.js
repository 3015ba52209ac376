// How payments are announced and carried while the wallet is closed. The node keeps a copy, because it does both.

import { callNode } from "/page/bridge.js";
import { language } from "/page/words.js";

const KEY = "app-preferences";

/** @typedef {{ notify: boolean, speak: boolean, carry: "always" | "charging" | "never" }} Preferences */

/** @returns {Preferences} */
export const preferences = () => ({ notify: true, speak: false, carry: "always", ...JSON.parse(localStorage.getItem(KEY) ?? "{}") });

/** @param {Partial<Preferences>} [change] Saved together with the current language. */
export async function savePreferences(change) {
  const next = { ...preferences(), ...change };
  await callNode("/app/preferences", { language, ...next });
  if (change) localStorage.setItem(KEY, JSON.stringify(next));
}

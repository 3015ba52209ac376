// Translations. The choice of language is shared with the wallet.

import { local } from "/checkout/storage.js";
import { TAGS, fill } from "/page/languages.js";

/** @type {Record<string, string>} */
let words = {};

export async function loadLanguage(wanted = local.getItem("language")) {
  const tag = [wanted, ...navigator.languages.map((it) => it.split("-")[0])].find((it) => it && TAGS.includes(it)) ?? "en";
  words = await (await fetch(`/checkout/words/${tag}.json`)).json();
  document.documentElement.lang = tag;
}

/** @type {(name: string, parts?: object) => string} */
export const say = (name, parts) => fill(words[name] ?? name, parts);

/** Explains an error, in the gateway's words if there is no translation. */
export function explain(/** @type {import("./api.js").Refusal} */ { code = "", message }) {
  return words[`refused-${/^(policy|guardian)-/.test(code) ? "policy" : code}`] ?? message.charAt(0).toUpperCase() + message.slice(1);
}

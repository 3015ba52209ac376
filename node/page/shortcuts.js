// Shortcuts to the wallet's features, as a grid of tiles.

import { html } from "/page/vendor/preact.js";
import { Icon } from "/page/parts.js";
import { externalFeature } from "/page/rails.js";
import { say } from "/page/words.js";

/** The home screen's tiles: each screen, with the key of its label and icon. */
export const EVERYDAY = { PayTo: "number", People: "payees", Groups: "groups", Limit: "more" };
/** The tiles behind "More". */
const FEATURES = { Groups: "groups", Vouchers: "vouchers", Family: "family", Aliases: "aliases", Statements: "statements" };

/** @param {{ screens?: Record<string, string>, go: import("./platform.js").Go }} props */
export const Shortcuts = ({ screens = FEATURES, go }) => html`<nav class="shortcuts">${Object.entries(screens).map(([screen, key]) =>
  html`<button onClick=${() => go(screen)}><${Icon} name=${key} />${say(key)}</button>`)}</nav>${externalFeature?.entryPoints(go)}`;

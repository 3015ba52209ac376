// The screens that are loaded on demand.

import { lazyScreen } from "/page/lazy.js";

/** The screens that each feature's `app.js` exports. `go(name, props)` opens one. */
const FEATURES = {
  "/page/groups": ["Groups"],

  aliases: ["Alias", "Aliases", "ConfirmPayee", "NewAlias", "PayTo", "RotateAlias"],

  family: ["Family"],

  statements: ["Statements", "StatementBusiness", "StatementConsent", "StatementFiles", "StatementSharing"],
};

export const LAZY_SCREENS = Object.fromEntries(
  Object.entries(FEATURES).flatMap(([feature, names]) => names.map((name) => [name, lazyScreen(feature, name)])),
);

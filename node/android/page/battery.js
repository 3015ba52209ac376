// The Battery screen: when the phone wakes to carry other people's payments.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { preferences, savePreferences } from "/page/preferences.js";
import { say } from "/page/words.js";

/** @typedef {import("/page/preferences.js").Preferences["carry"]} Carry */

/** @type {Carry[]} */
const CHOICES = ["always", "charging", "never"];

/** @param {{ go: import("../../page/platform.js").Go }} props The row that leads to the screen. */
export const BatteryLink = ({ go }) => html`<button class="leads" onClick=${() => go("Battery")}><span>${say("battery")}</span>
  <span class="soft small">${say(`carry-${preferences().carry}-short`)}</span><${Icon} name="next" /></button>`;

/** @param {import("/page/nearby.js").ScreenProps} props */
export function Battery({ own, go }) {
  const [{ saving, problem }, setState] = useState({});
  const chosen = saving ?? preferences().carry;
  /** @param {Carry} carry */
  const choose = (carry) => {
    setState({ saving: carry });
    savePreferences({ carry }).then(() => setState({}), () => setState({ problem: say("not-saved") }));
  };
  /** @param {Carry} carry */
  const option = (carry) => html`<label key=${carry} class="tick">
    <input type="radio" name="carry" checked=${carry === chosen} disabled=${Boolean(saving)} onChange=${() => choose(carry)} />
    <span>${say(`carry-${carry}`)}</span></label>`;
  return html`<section class="screen"><${Bar} title=${say("battery")} />
    <div class="body grows"><fieldset class="budgets"><legend>${say("carry")}</legend>${CHOICES.map(option)}</fieldset>
      <p class="soft small">${say(own.mesh.problems.includes("battery-saver") ? "problem-battery-saver-why" : "carry-why")}</p>
      <p class="checked"><${Icon} name="shield" />${say("carry-own")}</p></div>
    <${Dock}><${Problem} text=${problem} /><${Back} go=${go} to="Nearby" /></${Dock}></section>`;
}

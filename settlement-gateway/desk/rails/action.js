// A button for the requests that only query a provider, and so need no change request.

import { html, useState } from "/page/vendor/preact.js";
import { patient } from "/desk/api.js";
import { forget } from "/desk/data.js";
import { inStaffWords } from "/desk/plain.js";
import { onlyReads } from "/desk/role.js";
import { clock, now } from "/desk/when.js";
import { say } from "/desk/words.js";

/** @param {{ label: string, done: string, path: string, body?: object }} props `label` and `done` name words. */
export function Action({ label, done, path, body = {} }) {
  const [state, setState] = useState({});
  const send = async () => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      await patient.ask(path, body);
      setState({ text: say(done, { time: clock(now()) }) });
      forget();
    } catch (error) {
      setState({ isFailed: true, text: inStaffWords(/** @type {Error} */ (error).message) });
    }
  };
  return !onlyReads() && html`<button type="button" aria-disabled=${Boolean(state.isBusy)} onClick=${send}>${say(label)}</button>
    <span class=${state.isFailed ? "wrong" : "soft"} role="status">${state.isBusy ? say("loading") : state.text}</span>`;
}

// Whether the browser has promised to keep the wallet's files. If not, it may delete them when the phone's storage is full.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { say } from "/page/words.js";

let isAtRisk = false;
/** @type {any} Chrome's offer to install the page, which makes it keep the files. */
let offer;

export const isStorageAtRisk = () => isAtRisk;

/** @param {boolean} asks Firefox shows a question, so it is asked only after a tap. */
async function check(asks) {
  isAtRisk = !(await (asks ? navigator.storage.persist() : navigator.storage.persisted()).catch(() => false));
}

// Other browsers decide silently, and agree once the wallet is installed or often used.
check(!/Firefox/.test(navigator.userAgent));
addEventListener("appinstalled", () => check(true));
addEventListener("beforeinstallprompt", (event) => {
  event.preventDefault();
  offer = event;
});

export function StorageAdvice() {
  const [, redraw] = useState({});
  const refresh = (/** @type {boolean} */ asks) => check(asks).then(() => redraw({}));
  useEffect(() => { refresh(false); }, []);
  const keep = async () => {
    await offer?.prompt();
    offer = undefined;
    refresh(true);
  };
  return isAtRisk && html`<div class="note problem lines"><b>${say("storage-risk")}</b><p class="small">${say("storage-risk-why")}</p>
    <button class="or" onClick=${keep}>${say(offer ? "storage-install" : "storage-ask")}</button></div>`;
}

// The web page's platform: advice about the browser's storage, and on Android an offer of the bank's app.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { isInApp } from "/page/browser-check.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { StorageAdvice, isStorageAtRisk } from "/page/persistence.js";
import { say } from "/page/words.js";

/** @typedef {{ url: string, bytes: number, package?: string }} Apk */

/** @type {Apk | null} */
let offered = null;

/** @returns {Apk | null} The bank's APK, once the gateway has named one. */
function useApk() {
  const [apk, setApk] = useState(offered);
  useEffect(() => {
    if (!offered) fetch("/v1/app").then((it) => it.json()).then((it) => setApk((offered = it.android ?? null)), () => {});
  }, []);
  return apk;
}

/** @param {{ link: string }} props */
function Invitation({ link }) {
  const apk = useApk();
  if (!apk) return null;
  // Any app can register the scheme, so the intent names the package. If that is not installed, the browser returns here.
  const url = encodeURIComponent(link);
  const intent = `intent://open?url=${url}#Intent;scheme=hundi-app;package=${apk.package};S.browser_fallback_url=${url};end`;
  return html`<div class="steps"><p class="small">${say("app-why")}</p><div class="field">
    <a class="or" href=${apk.url} download="hundi.apk">${say("app-get")}</a>${apk.package && html`<a class="or" href=${intent}>${say("app-open")}</a>`}</div></div>`;
}

/** @param {import("../../page/platform.js").MenuProps} props */
const Menu = ({ leads }) => useApk() && leads("MoveToApp", say("app-move"));

/** @param {{ go: import("../../page/platform.js").Go, balance: { left_minor: number } }} props */
function MoveToApp({ go, balance }) {
  const [problem, setProblem] = useState("");
  // The limit of a phone that is reported lost stays reserved for days; a closed one returns at once.
  const close = () => ask("/v1/close", {}).catch((/** @type {Error} */ refused) => setProblem(refused.message));
  const apk = useApk();
  return apk && html`<section class="screen"><${Bar} title=${say("app-move")} />
    <div class="body grows"><p class="lead">${say("app-move-why")}</p>
      <div class="steps">${[1, 2, 3].map((step) => html`<p><b>${step}.</b> ${say(`app-move-${step}`, { size: Math.ceil(apk.bytes / 1e6) })}</p>`)}</div>
      ${balance.left_minor > 0 && html`<button class="or" onClick=${close}>${say("app-move-close")}</button>`}<${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} to="Limit" /><a class="do" href=${apk.url} download="hundi.apk">${say("app-get")}</a></${Dock}></section>`;
}

/** @type {import("../../page/platform.js").Platform} */
export const platform = {
  isInApp: isInApp(),
  isStorageAtRisk,
  StorageAdvice,
  ...(/Android/.test(navigator.userAgent) && { Invitation, Menu, screens: { MoveToApp } }),
};

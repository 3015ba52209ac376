// Being told while the wallet is closed, for whoever wants it. The browser's maker carries a sealed text; the keeper opens and shows it.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { language, say } from "/page/words.js";

const WANTED = "notify";

const canNotify = () => "PushManager" in window && "Notification" in window && "serviceWorker" in navigator;
export const isNotified = () => Boolean(storage.getItem(WANTED)) && canNotify() && Notification.permission === "granted";

async function manager() {
  if (!(await navigator.serviceWorker.getRegistration())) throw new DOMException("the page is not kept");
  return (await navigator.serviceWorker.ready).pushManager;
}

const tellBank = (about) => ask("/v1/account/push", { about });
const bytes = (text) => Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (it) => it.charCodeAt(0));

/** Says to the bank where this phone is told, and in which language. */
async function subscribe() {
  const [pushes, key] = [await manager(), bytes((await tellBank()).key)];
  const held = await pushes.getSubscription();
  // A bank that has lost its register signs with another key.
  if (held && `${new Uint8Array(held.options.applicationServerKey)}` !== `${key}`) await held.unsubscribe();
  const { endpoint, keys } = (await pushes.subscribe({ userVisibleOnly: true, applicationServerKey: key })).toJSON();
  await tellBank(JSON.stringify({ endpoint, ...keys, language }));
}

/** Browsers change addresses without a word, so the bank hears it anew with every visit. */
export const keepNotified = () => isNotified() && subscribe().catch(() => {});

async function begin() {
  if ((await Notification.requestPermission()) !== "granted") throw new Error(say("notify-blocked"));
  await subscribe();
  storage.setItem(WANTED, "yes");
}

/** It works without the bank, too: the push service tells it. */
async function end() {
  await (await (await manager()).getSubscription())?.unsubscribe();
  storage.removeItem(WANTED);
  tellBank("end").catch(() => {});
}

export function Notify({ go }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const isOn = isNotified();
  const change = async () => {
    setBusy(true);
    try {
      await (isOn ? end() : begin());
      go("Limit");
    } catch (refused) {
      setProblem(refused instanceof DOMException ? say("notify-failed") : refused.status === 0 ? say("not-reached") : refused.message);
      setBusy(false);
    }
  };
  const way = ([icon, text]) => html`<p><${Icon} name=${icon} />${say(text)}</p>`;
  return html`<section class="screen"><${Bar} title=${say("notify")} />
    <div class="body grows"><p class="lead">${say(!canNotify() ? "notify-browser" : isOn ? "notify-on" : "notify-why")}</p>
      ${canNotify() && html`<div class="steps">${[["tick", "notify-what"], ["shield", "notify-who"]].map(way)}</div>`}<${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} to="Limit" />${canNotify() && html`<button class="do" disabled=${isBusy} onClick=${change}>${say(isOn ? "notify-end" : "notify-begin")}</button>`}</${Dock}></section>`;
}

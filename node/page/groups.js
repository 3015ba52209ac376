// The way to groups. Their screens, and the module that merges their edits, are fetched when somebody opens the first one.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { learnWords, say } from "/page/words.js";

/** Where the bills that the bank collects are noted, by their references: only this phone knows what they are for. */
export const BILLS = "bills";
/** What somebody wanted to open before the page was loaded anew. */
const WANTED = "group-wanted";
/** So long a newer page is waited for, milliseconds. */
const NEWER_WITHIN = 30_000;

const load = () => import("/page/groups/app.js");

export const isInvitation = (text) => /(^|#)group=/.test(text);
export const billOf = (reference) => reference && JSON.parse(localStorage.getItem(BILLS) ?? "{}")[reference];
export const wantedGroup = () => JSON.parse(sessionStorage.getItem(WANTED));

/** Whoever has groups passes their news on while the wallet is open. */
export const tendGroups = () => localStorage.getItem(BILLS) && load().then((it) => it.tend(), () => {});

/** The bank has groups only for its newest page: that begins now, since no payment is open here. */
async function again(wanted) {
  sessionStorage.setItem(WANTED, JSON.stringify(wanted));
  const comes = (at, event) => new Promise((done) => { at.addEventListener(event, done); setTimeout(done, NEWER_WITHIN); });
  const kept = await navigator.serviceWorker?.getRegistration();
  await kept?.update().catch(() => {});
  if (kept?.installing) await comes(kept.installing, "statechange");
  if (kept?.waiting) {
    kept.waiting.postMessage("begin");
    await comes(navigator.serviceWorker, "controllerchange");
  }
  location.reload();
}

/** Opens an `invitation`, the bill with a `reference`, or the list. */
export function Groups(all) {
  const [{ Screen, isMissing }, setState] = useState({});
  useEffect(() => {
    const loaded = ({ Groups }) => {
      sessionStorage.removeItem(WANTED);
      setState({ Screen: Groups });
    };
    load().then(async (it) => { await Promise.all([it.ready(), learnWords("/page/groups/words")]); return it; }).then(loaded, () => setState({ isMissing: true }));
  }, []);
  if (Screen) return html`<${Screen} ...${all} />`;
  const leave = (to) => {
    sessionStorage.removeItem(WANTED);
    all.go(to);
  };
  const retry = () => {
    setState({});
    again({ invitation: all.invitation });
  };
  return html`<section class="screen"><${Bar} title=${say("groups")} /><div class="middle"><p role="status">${say(isMissing ? "groups-missing" : "groups-coming")}</p></div>
    <${Dock}><${Back} go=${leave} />${isMissing && html`<button class="do" onClick=${retry}>${say("groups-again")}</button>`}</${Dock}></section>`;
}

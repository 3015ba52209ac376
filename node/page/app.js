// Starts the wallet, polls the device, and shows the screens that come before joining. joined.js has the others.

import { html, render, useCallback, useEffect, useState } from "/page/vendor/preact.js";
import { brought, enter, onNews, phone, watch } from "/page/device.js";
import { Join, Unusable, isJoining } from "/page/join.js";
import { lazyPart, loadFeature, screenToResume } from "/page/lazy.js";
import { useRoute } from "/page/navigation.js";
import { Message } from "/page/parts.js";
import { bankNow, noteClock } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { openSale } from "/page/sale.js";
import { guardTaps } from "/page/tap-guard.js";
import { say, speak } from "/page/words.js";

/** How often the device is asked what is new, milliseconds. */
const LOOK_EVERY = 1000;
/** News come in a row: so long the rest is waited for, milliseconds. */
const NEWS_TOGETHER = 15;

const Newcomer = lazyPart("/page/newcomer.js", "Newcomer");

/** Where somebody was, or wants to go. */
function beginning() {
  if (brought.request) return { screen: "Scan", scanned: brought.request };
  const resumed = screenToResume();
  if (resumed) return resumed;
  // The first screen has a card for a sale whose code has expired.
  return { screen: openSale()?.request.expires > bankNow() ? "Ask" : "Home" };
}

let joined = null;
let hasFailed = false;

/** Loads all that a phone needs only once it has keys. Browsers never retry a failed import, so a failure needs a reload. */
const loadJoined = () => loadFeature("/page/joined.js").then((it) => (joined = it), (error) => {
  hasFailed = true;
  throw error;
});

function Wallet() {
  const [known, setKnown] = useState(null);
  const [problem, setProblem] = useState(null);
  const [device, setDevice] = useState({ state: "opening" });
  const [, redraw] = useState(0);
  const at = useRoute(beginning, Boolean(known));
  const look = useCallback(async () => {
    try {
      const own = await phone();
      noteClock(own);
      if (own && !own.has_keys) {
        setKnown({ own });
        return;
      }
      const { payments, ...state } = await (await loadJoined()).readState(own);
      // What has not changed is not looked through again.
      const said = JSON.stringify(payments);
      setKnown((before) => ({ own, ...state, said, payments: before?.said === said ? before.payments : payments }));
      setProblem(null);
    } catch (refused) {
      setProblem(refused);
    }
  }, []);
  useEffect(() => watch(setDevice), []);
  useEffect(() => {
    if (device.state !== "open") return;
    look();
    const timer = setInterval(() => document.hidden || look(), LOOK_EVERY);
    let soon = null;
    onNews(() => { soon ??= setTimeout(() => { soon = null; look(); }, NEWS_TOGETHER); });
    return () => clearInterval(timer);
  }, [device.state]);
  /** Returns the screen that comes before the wallet's own, or undefined. */
  const gate = () => {
    if (hasFailed) return html`<${Unusable} state="unloaded" />`;
    // A device that is opened again, after its owner has looked at something else, takes nothing off the screen.
    if (device.state !== "open" && !(known && device.state === "opening")) return html`<${Unusable} ...${device} />`;
    if (problem?.status === 401) return html`<${Message} text=${say("closed")} command="hundi page" />`;
    if (problem?.status === 0 && (!known?.own || platform.isLoopback)) return html`<${Message} text=${say("silent")} command="hundi run" />`;
    if (!known) return problem ? html`<${Message} text=${problem.message} />` : null;
    if (known.own && (!known.balance?.currency || (isJoining && !known.own.joined))) {
      return html`<${Join} own=${known.own} awaitsGrants=${known.balance?.awaits_new_grants && !isJoining} isPrivate=${device.isPrivate} invitation=${brought.invitation} look=${look} redraw=${() => redraw((it) => it + 1)} />`;
    }
    if (!known.balance.currency) return html`<${Newcomer} awaitsGrants=${known.balance.awaits_new_grants} />`;
  };
  const before = gate();
  return html`${before}${joined && html`<${joined.Joined} known=${known} device=${device} at=${at} look=${look} isShown=${before === undefined} />`}`;
}

guardTaps();
// A cached wallet loads whole, before an update can take over.
await Promise.all([speak(), navigator.serviceWorker?.controller && loadJoined()]);
const app = document.getElementById("app");
app.replaceChildren();
try {
  const inside = await enter();
  render(inside ? html`<${Wallet} />` : html`<${Message} text=${say("closed")} command="hundi page" />`, app);
} catch (refused) {
  render(html`<${Message} text=${refused.message || say("silent")} command="hundi page" />`, app);
}

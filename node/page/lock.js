// The lock: above a sum that its owner chooses, the page asks for the phone's fingerprint, face or PIN, by a passkey that no server
// knows of. It stops whoever picks up a phone that is open. It does not stop whoever can read the browser's files or run its tools.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { family } from "/page/family.js";
import { lazyScreen, loadFeature } from "/page/lazy.js";
import { back } from "/page/navigation.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { money, readSum, say, sign } from "/page/words.js";

const KEPT = "lock";
/** Where an authenticator says what it has checked, and the bit for "its owner". */
const [FLAGS_AT, VERIFIED] = [32, 4];

const kept = () => JSON.parse(localStorage.getItem(KEPT) ?? "null");
export { kept as ownLock, make as makePasskey };
const random = (length) => crypto.getRandomValues(new Uint8Array(length));

/** Without a sum it is about what can pay any: the bank's counter, and the lock itself. */
export const isLocked = (minor = Infinity) => Boolean(family().lock_required) || (kept() !== null && minor > kept().above);

// The bank's counter pays any sum: with a lock its login ends when somebody comes back to the wallet.
const leaveCounter = () => isLocked() && localStorage.removeItem("counter.token");
leaveCounter();
addEventListener("pageshow", leaveCounter);

/** Returns when the sum may be paid. */
export async function unlock(minor) {
  if (!isLocked(minor)) return;
  if (family().lock_required) {
    const feature = await loadFeature("family").catch(() => Promise.reject(new Error(say("feature-missing-why"))));
    return feature.unlockMinor(minor);
  }
  return platform.lock ? platform.lock.verify("pay") : verifyPasskey(kept().id);
}

/** Rejects unless this passkey verifies its owner. */
export async function verifyPasskey(id) {
  const allowCredentials = [{ type: "public-key", id: new Uint8Array(id), transports: ["internal"] }];
  const shown = await navigator.credentials.get({ publicKey: { challenge: random(32), allowCredentials, userVerification: "required" } }).catch(() => null);
  if (!(shown && new Uint8Array(shown.response.authenticatorData)[FLAGS_AT] & VERIFIED)) throw new Error(say("lock-closed"));
}

/** Has this phone make a passkey, which takes its owner as opening the lock does: so one that was deleted locks nobody out. */
async function make(name) {
  const publicKey = {
    challenge: random(32),
    rp: { name: "hundi" },
    user: { id: random(16), name: say("lock-name", { name }), displayName: name },
    pubKeyCredParams: [-7, -257].map((alg) => ({ type: "public-key", alg })),
    authenticatorSelection: { authenticatorAttachment: "platform", residentKey: "discouraged", userVerification: "required" },
  };
  const made = await navigator.credentials?.create({ publicKey }).catch(() => null);
  if (!made) throw new Error(say("lock-none"));
  return [...new Uint8Array(made.rawId)];
}

const MinorLock = lazyScreen("family", "MinorLock");
export const Lock = (props) => html`<${family().lock_required ? MinorLock : OwnLock} ...${props} />`;

function OwnLock({ balance, own, go }) {
  const { currency } = balance;
  const [text, setText] = useState("");
  const [problem, setProblem] = useState("");
  const change = (how) => () => how().then(back, (refused) => setProblem(refused.message));
  const set = change(async () => {
    const above = readSum(text || "0", currency);
    const anew = () => make(balance.name ?? own.bank);
    const id = await (platform.lock ? platform.lock.verify("set") : kept() ? unlock().then(() => kept().id, anew) : anew());
    await (platform.storage ?? localStorage).setItem(KEPT, JSON.stringify({ above, id }));
    leaveCounter();
  });
  const remove = change(() => (platform.lock?.verify("remove") ?? unlock()).then(() => localStorage.removeItem(KEPT)));
  return html`<section class="screen"><${Bar} title=${say("lock")} />
    <div class="body grows"><p class="lead">${kept() ? say("lock-on", { sum: money(kept().above, currency) }) : say("lock-why")}</p>
      <label>${say("lock-above", { currency: sign(currency) })}<input class="large" inputmode="decimal" placeholder="0" value=${text} onInput=${(it) => setText(it.target.value)} /></label>
      <p class="soft small">${say("lock-what")}</p><${Problem} text=${problem} />
      ${kept() && html`<div class="links"><button class="text" onClick=${remove}>${say("lock-off")}</button></div>`}</div>
    <${Dock}><${Back} go=${go} to="Limit" /><button class="do" onClick=${set}>${say("lock-do")}</button></${Dock}></section>`;
}

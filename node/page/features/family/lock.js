// A minor's lock, which every payment must pass. It uses the phone's own lock, or a wallet PIN if the phone has none.
// Like the optional lock, it stops somebody who picks up the phone, but not somebody who can edit the wallet's storage.

import { html } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { refreshFamily } from "/page/family.js";
import { guardianship, useAction } from "/page/features/family/model.js";
import { askPin } from "/page/features/family/pin.js";
import { makePasskey, ownLock, verifyPasskey } from "/page/lock.js";
import { newKey } from "/page/once.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { say } from "/page/words.js";

/**
 * @typedef {{ salt: string, hash: string, failures: number }} Pin
 * @typedef {{ id?: number[], pin?: Pin }} Lock A passkey's id or a PIN. Neither for Android's screen lock.
 */

const STORED = "family.lock";
/** Consecutive wrong PINs before the guardian must allow a reset. A delay would be defeated by changing the clock. */
const FAILURES_MAX = 10;
const HASH_ITERATIONS = 100_000;

/** @returns {Lock | null} */
const stored = () => JSON.parse(localStorage.getItem(STORED) ?? "null") ?? ownLock();
/** @param {Lock} lock */
const store = async (lock) => (platform.storage ?? localStorage).setItem(STORED, JSON.stringify(lock));
const guardian = () => guardianship()?.supervisor ?? { name: say("family-minor-spender") };
const isSuspended = () => guardianship()?.state === "suspended";

export const hasLock = () => stored() !== null;

/** @type {(digits: string, salt: string) => Promise<string>} */
async function hashPin(digits, salt) {
  const encoder = new TextEncoder();
  const key = await crypto.subtle.importKey("raw", encoder.encode(digits), "PBKDF2", false, ["deriveBits"]);
  const method = { name: "PBKDF2", hash: "SHA-256", salt: encoder.encode(salt), iterations: HASH_ITERATIONS };
  return new Uint32Array(await crypto.subtle.deriveBits(method, key, 256)).join();
}

function choosePin() {
  let first = "";
  return askPin("family-pin-choose", say("family-pin-why"), async (digits) => {
    if (digits !== first) {
      first = first ? "" : digits;
      return first ? { title: "family-pin-repeat" } : { problem: say("family-pin-differs") };
    }
    const salt = newKey();
    await store({ pin: { salt, hash: await hashPin(digits, salt), failures: 0 } });
    return null;
  });
}

/** @param {Pin} pin */
function verifyPin(pin) {
  const help = say("family-pin-forgot", guardian());
  const checkAttempts = () => {
    if (pin.failures >= FAILURES_MAX) throw new Error(`${say("family-pin-blocked")} ${help}`);
  };
  checkAttempts();
  return askPin("family-pin-enter", help, async (digits) => {
    pin.failures = (await hashPin(digits, pin.salt)) === pin.hash ? 0 : pin.failures + 1;
    await store({ pin });
    checkAttempts();
    return pin.failures > 0 ? { problem: say("family-pin-wrong", { count: FAILURES_MAX - pin.failures }) } : null;
  });
}

/** Verifies the user with the phone's own lock and records that choice. Falls back to a new PIN. */
async function setUp() {
  if (platform.lock) {
    return platform.lock.verify("pay").then(() => store({}), (error) => (error.cause === "no-lock" ? choosePin() : Promise.reject(error)));
  }
  const isAvailable = await globalThis.PublicKeyCredential?.isUserVerifyingPlatformAuthenticatorAvailable().catch(() => false);
  const id = isAvailable && await makePasskey(say("family")).catch(() => null);
  return id ? store({ id }) : choosePin();
}

/** Verifies the user, setting the lock up on first use. */
export async function openLock() {
  const { pin, id } = stored() ?? {};
  // A PIN left from an earlier guardianship could not be reset.
  if (pin && guardianship()) return verifyPin(pin);
  return id ? verifyPasskey(id) : setUp();
}

/** @param {number} [minor] The amount to pay, if any. */
export async function unlockMinor(minor) {
  // Also keeps a lock that was reset during the suspension from spending the offline limit.
  if (minor && isSuspended()) throw new Error(say("family-why-policy-suspended", guardian()));
  await openLock();
}

/** @param {import("./model.js").Props} props */
export function MinorLock({ go }) {
  const { isBusy, problem, run } = useAction();
  const reset = run(async () => {
    const isAllowed = isSuspended() && await refreshFamily().then(isSuspended, () => false);
    const { pin, id } = (!isAllowed && stored()) || {};
    if (pin) await verifyPin(pin);
    // Creating a passkey verifies the phone's user, so a deleted one can be replaced without the guardian.
    await (id ? store({ id: await makePasskey(say("family")) }) : setUp());
    go("Home");
  });
  return html`<section class="screen"><${Bar} title=${say("lock")} /><div class="body grows"><p class="lead">${say("family-lock-on")}</p>
      <div class="steps"><p><${Icon} name="lock" />${say("family-lock-what")}</p>
        <p><${Icon} name="shield" />${say("family-pin-forgot", guardian())}</p></div><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} to="Limit" /><button class="do" disabled=${isBusy} onClick=${reset}>${say("lock-do")}</button></${Dock}></section>`;
}

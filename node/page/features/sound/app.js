// Vouchers by sound, for phones without a usable camera. The shop plays its ID, and the payer signs the voucher over to that ID and
// plays the claim, so a recording pays only that shop.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { Problem, stayLit } from "/page/codes.js";
import { ask } from "/page/device.js";
import { Assembler, CLAIM, SHOP, SHOP_ALOUD, authorOf, claimBytes, claimOf, digitsOf, framesOf, greetingOf } from "/page/features/sound/frames.js";
import { listen, loadModem, play } from "/page/features/sound/modem.js";
import { Back, Bar, Dock, Gap, Icon, Sum } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { takeScanned } from "/page/taken.js";
import { signOver, signedOf } from "/page/vouchers.js";
import { money, say } from "/page/words.js";

/** @typedef {import("/page/features/sound/frames.js").Message} Message */

/** How often each side plays its message before it needs another tap. */
const [GREETING_PASSES, CLAIM_PASSES] = [2, 4];

/** This device's ID. */
let author = "";

export const ready = () => Promise.all([loadModem(), ask("/v1/question", { about: "sound" }).then((it) => { author = it.author; })]);

function useIsVisible() {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const update = () => setVisible(!document.hidden);
    document.addEventListener("visibilitychange", update);
    return () => document.removeEventListener("visibilitychange", update);
  }, []);
  return isVisible;
}

/**
 * Listens while the component is shown. Returns whether the microphone is `on` or has `failed`.
 * @param {(progress: { kind: number, heard: number, count: number, bytes?: number[] }) => void} onFrame
 */
function useMicrophone(onFrame) {
  const [state, setState] = useState("");
  const [latest, isVisible] = [useRef(onFrame), useIsVisible()];
  latest.current = onFrame;
  useEffect(platform.keepAwake ?? stayLit, []);
  useEffect(() => {
    if (!isVisible) return;
    const [leaving, assembler] = [new AbortController(), new Assembler()];
    const add = (/** @type {Uint8Array} */ frame) => assembler.add(frame).then((it) => leaving.signal.aborted || latest.current(it));
    listen(add, leaving.signal).then(() => setState("on"), () => setState("failed"));
    return () => leaving.abort();
  }, [isVisible]);
  return state;
}

/**
 * Plays while the component is shown, anew for each `attempt`. Returns whether it is `playing`, has `played` or has `failed`.
 * @type {(message: Message | null, isAloud: boolean, passes: number, attempt: number) => string}
 */
function useLoudspeaker(message, isAloud, passes, attempt) {
  const [[last, setLast], isVisible] = [useState({ attempt, state: "playing" }), useIsVisible()];
  useEffect(() => {
    if (!message || !isVisible) return;
    const leaving = new AbortController();
    const report = (/** @type {string} */ state) => leaving.signal.aborted || setLast({ attempt, state });
    report("playing");
    framesOf(message).then((frames) => play(frames, { isAloud, passes, signal: leaving.signal })).then(() => report("played"), () => report("failed"));
    return () => leaving.abort();
  }, [Boolean(message), isVisible, attempt]);
  return last.attempt === attempt ? last.state : "playing";
}

/** @param {any} props The shop's side. */
export function HearVoucher({ own, balance, go }) {
  const [{ isAloud, attempt }, setPlaying] = useState({ isAloud: false, attempt: 0 });
  const [[digits, setDigits], [progress, setProgress], [problem, setProblem]] = [useState(""), useState(""), useState("")];
  const isTaking = useRef(false);
  const [greeting] = useState(() => greetingOf(author));
  useEffect(() => { digitsOf(greeting).then(setDigits); }, []);
  const microphone = useMicrophone(({ kind, heard, count, bytes }) => {
    if (kind !== CLAIM || isTaking.current) return;
    setProgress(say("sound-progress", { heard, count }));
    if (!bytes) return;
    isTaking.current = true;
    takeScanned(claimOf(bytes, author), { own, balance, go }).catch((refused) => {
      // The payee is not sent, so a claim for another shop fails as a wrong signature.
      setProblem(refused.code === "voucher-forged" ? say("sound-other-shop") : refused.message);
      isTaking.current = false;
    });
  });
  const loudspeaker = useLoudspeaker(microphone === "on" ? { kind: isAloud ? SHOP_ALOUD : SHOP, bytes: greeting } : null, isAloud, GREETING_PASSES, attempt);
  const again = (/** @type {boolean} */ isAloud) => () => setPlaying({ isAloud, attempt: attempt + 1 });
  return html`<section class="screen"><${Bar} title=${say("sound-take")} />
    <div class="middle">${microphone === "on" && html`<p>${say("sound-shop-how")}</p><${Sum} kind="digits" text=${digits} /><p class="soft small">${say("sound-shop-digits")}</p>
        <p class="lead" role="status">${progress || say("sound-listening")}</p>`}
      <${Problem} text=${microphone === "failed" ? say("sound-no-microphone") : problem || (loudspeaker === "failed" && say("sound-no-loudspeaker"))} /></div>
    ${microphone === "on" && !isAloud && html`<div class="links"><button class="text" onClick=${again(true)}>${say("sound-aloud")}</button></div>`}
    <${Dock}><${Back} go=${go} />
      ${microphone === "on" ? html`<button class="do" onClick=${again(isAloud)}><${Icon} name="say" />${say("sound-again")}</button>` : html`<${Gap} />`}</${Dock}></section>`;
}

/** @param {{ onShop: (shop: object) => void, go: import("../../platform.js").Go }} props */
function HearShop({ onShop, go }) {
  const hasHeard = useRef(false);
  const microphone = useMicrophone(async ({ kind, bytes }) => {
    // A later shop must not replace the one whose digits the payer is comparing.
    if (!bytes || hasHeard.current || ![SHOP, SHOP_ALOUD].includes(kind) || authorOf(bytes) === author) return;
    hasHeard.current = true;
    onShop({ payee: authorOf(bytes), digits: await digitsOf(bytes), isAloud: kind === SHOP_ALOUD });
  });
  return html`<div class="middle">${microphone === "on" && html`<p>${say("sound-payer-how")}</p><p class="lead" role="status">${say("sound-listening")}</p>`}
      <${Problem} text=${microphone === "failed" && say("sound-no-microphone")} /></div>
    <${Dock}><${Back} go=${go} /><${Gap} /></${Dock}>`;
}

/** @param {{ signed: { code: string, name: string }, startsAloud: boolean, go: import("../../platform.js").Go }} props */
function PlayClaim({ signed, startsAloud, go }) {
  const [{ isAloud, attempt }, setPlaying] = useState({ isAloud: startsAloud, attempt: 0 });
  useEffect(platform.keepAwake ?? stayLit, []);
  const loudspeaker = useLoudspeaker({ kind: CLAIM, bytes: claimBytes(signed.code) }, isAloud, CLAIM_PASSES, attempt);
  const again = (/** @type {boolean} */ isAloud) => () => setPlaying({ isAloud, attempt: attempt + 1 });
  return html`<div class="middle"><p class="name" role="status">${say({ playing: "sound-playing", played: "sound-played", failed: "sound-failed" }[loudspeaker])}</p><p>${say("to", signed)}</p>
      ${loudspeaker === "failed" ? html`<${Problem} text=${say("sound-no-loudspeaker")} />` : html`<p class="soft">${say("sound-playing-why")}</p>`}</div>
    ${!isAloud && html`<div class="links"><button class="text" onClick=${again(true)}>${say("sound-aloud")}</button></div>`}
    <${Dock}><button class="or" onClick=${again(isAloud)}>${say("sound-again")}</button><${Back} kind="do" go=${go} to="Vouchers" text=${say("done")} /></${Dock}>`;
}

/** @param {any} props The payer's side. */
export function PlayVoucher({ sheet, go }) {
  const [[shop, setShop], [problem, setProblem], [signed, setSigned]] = [useState(null), useState(""), useState(() => signedOf(sheet))];
  const sign = () => signOver(sheet, shop.payee, say("sound-shop-name", shop)).then(() => setSigned(signedOf(sheet)), ({ message }) => setProblem(message));
  const confirmation = () => html`<div class="middle"><p class="name">${say("sound-compare")}</p><${Sum} kind="digits" text=${shop.digits} />
      <p class="soft">${say(sheet.bound_to ? "voucher-sign-why" : "sound-unbound-why")}</p><${Problem} text=${problem} /></div>
    <${Dock}><button class="or" onClick=${() => { setShop(null); setProblem(""); }}>${say("sound-differs")}</button>
      <button class="do sign" onClick=${sign}>${say("voucher-sign")}</button></${Dock}>`;
  return html`<section class="screen"><${Bar} title=${say("sound-pay", { sum: money(sheet.each_minor, sheet.currency) })} />
    ${signed ? html`<${PlayClaim} signed=${signed} startsAloud=${Boolean(shop?.isAloud)} go=${go} />` : shop ? confirmation() : html`<${HearShop} onShop=${setShop} go=${go} />`}</section>`;
}

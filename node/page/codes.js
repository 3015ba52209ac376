// Codes between two screens: shown one after another, and read by the camera, from a picture, or by paste.

import { html, useEffect, useMemo, useRef, useState } from "/page/vendor/preact.js";
import { ask, shows } from "/page/device.js";
import { look as lookThroughCamera, readPicture } from "/page/scan.js";
import encodeQR from "/page/vendor/qr.js";
import { say, sentence } from "/page/words.js";

/** How long each code of several is shown, milliseconds: five pictures of a slow camera. */
const EACH = 180;
/** After so long without a code something is said, milliseconds. */
const DARK = 5000;

/** Whether a text is a part of a payment, and no request. */
export const isPayment = (text) => /^\s*HUNDI\*/i.test(text);

export const Problem = ({ text }) => text && html`<p class="note problem" role="alert">${sentence(text)}</p>`;

/** Keeps the screen on: one that has gone dark is no code. Browsers let go of it whenever the page is not seen. */
function stayLit() {
  let lock;
  const light = () => { if (!document.hidden) lock = navigator.wakeLock?.request("screen").catch(() => null); };
  light();
  document.addEventListener("visibilitychange", light);
  return () => {
    document.removeEventListener("visibilitychange", light);
    lock?.then((held) => held?.release());
  };
}

/** A button that copies a text. Where the browser forbids that, the text is there to be copied by hand. */
export function Copy({ text, label, kind }) {
  const [state, setState] = useState("");
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setState("copied");
    } catch {
      setState("refused");
    }
  };
  if (state === "refused") return html`<label class="small" role="alert">${say("no-copy")}<textarea rows="1" readonly value=${text} onFocus=${(it) => it.target.select()}></textarea></label>`;
  return html`<button class=${kind} onClick=${copy}>${state ? say("copied") : label}</button>`;
}

export function Code({ text, name = say("code") }) {
  useEffect(stayLit, []);
  const { size, path } = useMemo(() => {
    const rows = encodeQR(text, "raw", { ecc: "low", border: 1 });
    const path = rows.map((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : "")).join("")).join("");
    return { size: rows.length, path };
  }, [text]);
  return html`<div class="code"><svg viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges" role="img" aria-label=${name}><path fill="#111" d=${path} /></svg></div>`;
}

/** What the other party of a payment reads off this screen, unless it knows already. */
export function Handover({ id, state, text }) {
  const [codes, setCodes] = useState(null);
  const [at, setAt] = useState(0);
  useEffect(() => { ask(`/v1/payments/${id}/codes`).then((said) => setCodes(said.codes), () => {}); }, [id, state]);
  useEffect(() => {
    if (!codes?.length) return;
    shows(codes.join("\n"));
    const timer = setInterval(() => setAt((at) => at + 1), EACH);
    return () => {
      shows(null);
      clearInterval(timer);
    };
  }, [codes]);
  if (!codes?.length) return codes && html`<p class="soft">${say("they-know")}</p>`;
  return html`<${Code} text=${codes[at % codes.length]} name=${say("payment-code")} /><p>${text}</p>
    <${Copy} kind="chip" text=${codes.join("\n")} label=${say("copy-text")} />`;
}

/** Gives whatever is read to `read`, which says whether that was enough. */
export function Scanner({ read, begin, scanned, start }) {
  const video = useRef(null);
  const [on, setOn] = useState(false);
  const [problem, setProblem] = useState("");
  const going = useRef(null);
  const stop = () => {
    going.current?.();
    going.current = null;
    setOn(false);
  };
  // A camera sees the same code many times: what was read is read once, and nothing more when that was enough.
  const seen = useRef({ text: "", done: false });
  const take = async (text, again = true, all = text) => {
    if (seen.current.done || (!again && seen.current.text === text)) return;
    seen.current.text = text;
    try {
      if (await read(text, all)) {
        seen.current.done = true;
        stop();
      }
      setProblem("");
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  const scan = async () => {
    setProblem("");
    setOn(true);
    try {
      const last = { at: Date.now() };
      const ends = await lookThroughCamera(video.current, (text) => { last.at = Date.now(); take(text, false); });
      const timer = setInterval(() => Date.now() - last.at > DARK && setProblem(say("brighter")), 1000);
      going.current = () => { clearInterval(timer); ends(); };
    } catch {
      setOn(false);
      setProblem(say("no-camera"));
    }
  };
  useEffect(() => () => {
    seen.current.done = true;
    going.current?.();
  }, []);
  const takeAll = async (texts) => { for (const text of texts) await take(text, true, texts.join("\n")); };
  useEffect(() => { if (scanned) takeAll(scanned.split("\n")); }, [scanned]);
  useEffect(() => { if (start) scan(); }, []);
  const picture = async ({ target }) => {
    if (!target.files[0]) return;
    const { text, why } = await readPicture(target.files[0]).then((text) => ({ text, why: "no-code" }), () => ({ why: "no-picture" }));
    // The same file may be another picture the next time.
    target.value = "";
    text ? take(text) : setProblem(say(why));
  };
  const paste = async ({ target }) => {
    // Codes of a payment come several at once, whatever a messenger puts around them.
    const texts = target.value.match(/HUNDI\*\S+/gi) ?? [target.value];
    await takeAll(texts.filter((it) => it.trim()));
  };
  return html`<div class="middle"><video class="camera" ref=${video} playsinline muted hidden=${!on}></video>
      <${Problem} text=${problem} />
      <label>${say("paste")}<textarea rows="2" spellcheck="false" autocapitalize="off" onInput=${paste}></textarea></label></div>
    ${!on && html`<button class="do" onClick=${scan}>${begin}</button>`}
    <label class="button or">${say("picture")}<input type="file" accept="image/*" onChange=${picture} /></label>`;
}

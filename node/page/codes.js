// Reads codes by the camera, from a picture, or by paste.

import { html, useEffect, useLayoutEffect, useRef, useState } from "/page/vendor/preact.js";
import { looks, table } from "/page/device.js";
import { Dock, Gap, Icon, Small } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { look as lookThroughCamera, readPicture } from "/page/scan.js";
import { say, sentence } from "/page/words.js";

/** After so long without a code something is said, milliseconds. */
const DARK = 5000;

/** Whether a text is a part of a payment, and no request. */
export const isPayment = (text) => /^\s*HUNDI\*/i.test(text);

/** Finds the link of an order or a payment link in a text. The groups are its prefix and its ID. */
export const orderIn = (text) => text.match(/(order=|checkout[=/]|\/pay\/)([\da-f]{32})/);

export const Problem = ({ text }) => text && html`<p class="note problem" role="alert">${sentence(text)}</p>`;

/** Keeps the screen on: one that has gone dark is no code. Browsers let go of it whenever the page is not seen. */
export function stayLit() {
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
export function Copy({ text, label }) {
  const [state, setState] = useState("");
  const copy = async () => {
    try {
      await (platform.copy?.(text) ?? navigator.clipboard.writeText(text));
      setState("copied");
    } catch {
      setState("refused");
    }
  };
  if (state === "refused") return html`<label class="small" role="alert">${say("no-copy")}<textarea rows="1" readonly value=${text} onFocus=${(it) => it.target.select()}></textarea></label>`;
  return html`<button class="text" onClick=${copy}>${state ? say("copied") : label}</button>`;
}

/** Gives whatever is read to `read`, with whether the camera saw it. That says whether it was enough. With `start` the camera needs no tap. */
export function Scanner({ read, begin, scanned, start, links, children }) {
  const video = useRef(null);
  const [on, setOn] = useState(false);
  const [problem, setProblem] = useState("");
  const [camera, setCamera] = useState("");
  const [torch, setTorch] = useState(null);
  const [lens, setLens] = useState(null);
  const going = useRef(null);
  const stop = () => {
    going.current?.();
    going.current = null;
    setOn(false);
  };
  // A camera sees the same code many times: what was read is read once, and nothing more when that was enough.
  const seen = useRef({ text: "", done: false, isBusy: false });
  const take = async (text, isSeen) => {
    if (seen.current.done || (isSeen && (seen.current.text === text || seen.current.isBusy))) return;
    Object.assign(seen.current, { text, isBusy: true });
    try {
      if (await read(text, isSeen)) {
        seen.current.done = true;
        stop();
      }
      setProblem("");
    } catch (refused) {
      setProblem(refused.message);
    }
    seen.current.isBusy = false;
  };
  const cause = (error, otherwise) => (error?.name === "NetworkError" ? "no-scanner" : otherwise);
  const scan = async () => {
    setCamera("");
    setOn(true);
    try {
      const last = { at: Date.now() };
      const ends = await lookThroughCamera(video.current, (text) => { last.at = Date.now(); take(text, true); }, (set) => setTorch(set && { set, isOn: false }), (next) => setLens({ next }));
      // Whoever has left while the camera began leaves it dark.
      if (seen.current.done) return ends();
      const timer = setInterval(() => setCamera(Date.now() - last.at > DARK ? say("brighter") : ""), 1000);
      going.current = () => { clearInterval(timer); ends(); };
    } catch (error) {
      setOn(false);
      setCamera(say(cause(error, "no-camera")));
    }
  };
  useEffect(() => () => {
    seen.current.done = true;
    going.current?.();
  }, []);
  const takeAll = async (texts) => { for (const text of texts) await take(text); };
  useEffect(() => { if (scanned) takeAll(scanned.split("\n")); }, [scanned]);
  const latest = useRef(null);
  latest.current = takeAll;
  useLayoutEffect(() => platform.attachScanner?.((texts) => latest.current(texts)), []);
  useEffect(() => { if (start && !scanned && !table) scan(); }, []);
  useEffect(() => { looks(!scanned); return () => looks(false); }, []);
  const picture = async ({ target }) => {
    if (!target.files[0]) return;
    const { text, why } = await readPicture(target.files[0]).then((text) => ({ text, why: "no-code" }), (error) => ({ why: cause(error, "no-picture") }));
    // The same file may be another picture the next time.
    target.value = "";
    text ? take(text) : setProblem(say(why));
  };
  const paste = async ({ target }) => {
    // Codes of a payment come several at once, whatever a messenger puts around them.
    const texts = target.value.match(/HUNDI\*\S+/gi) ?? [target.value];
    await takeAll(texts.filter((it) => it.trim()));
  };
  const file = html`<label class="button text">${say("picture")}<input type="file" accept="image/*" onChange=${picture} /></label>`;
  return html`<div class="middle"><div class="finder" hidden=${!on}><video ref=${video} playsinline muted></video>
        ${lens && html`<${Small} icon="lens" kind="or lens" text=${say("lens")} onClick=${lens.next} />`}
        ${torch && html`<${Small} icon="torch" text=${say("torch")} aria-pressed=${torch.isOn}
          onClick=${() => torch.set(!torch.isOn).then(() => setTorch({ ...torch, isOn: !torch.isOn }), () => setTorch(null))} />`}</div>
      ${table && !problem && html`<p class="soft">${say("scan-playground")}</p>`}
      ${problem ? html`<${Problem} text=${problem} />` : camera && html`<p class="soft" role="status">${camera}</p>`}
      <label class="small">${say("paste")}<textarea rows="1" spellcheck="false" autocapitalize="off" onInput=${paste}></textarea></label></div>
    <div class="links">${links}${file}</div>
    <${Dock}>${children}${on || table ? html`<${Gap} />` : html`<button class="do" onClick=${scan}><${Icon} name="scan" />${begin}</button>`}</${Dock}>`;
}

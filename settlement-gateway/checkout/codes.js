// Paying with another phone: the order's QR code, and handing in the codes of an offline payment.

import { ask, useAction } from "/checkout/api.js";
import { Problem, Title } from "/checkout/parts.js";
import { walletUrl } from "/checkout/payment.js";
import { saveProgress } from "/checkout/storage.js";
import { say } from "/checkout/words.js";
import { look } from "/page/scan.js";
import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";

/** @typedef {import("./api.js").OrderProps} OrderProps */

const CODES_MAX = 64;
/** How long to wait after an error before the camera's codes are sent again. */
const RESCAN_MS = 2000;

/** Draws a QR code. The encoder is loaded on demand, because it is as large as the rest of the page. */
export function QrCode(/** @type {{ text: string }} */ { text }) {
  const [{ size = 1, path, hasFailed }, setState] = useState({});
  useEffect(() => {
    import("/page/vendor/qr.js").then(({ default: encode }) => {
      const rows = /** @type {boolean[][]} */ (encode(text, "raw", { ecc: "low", border: 4 }));
      setState({ size: rows.length, path: rows.flatMap((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : ""))).join("") });
    }, () => setState({ hasFailed: true }));
  }, [text]);
  if (hasFailed) return html`<button class="or" onClick=${() => location.reload()}>${say("qr-reload")}</button>`;
  return html`<svg class="code ${text.length > 200 ? "dense" : ""}" viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges" role="img"
    aria-label=${say("qr-label")}><path d=${path} /></svg>`;
}

/** @param {{ text: string }} props */
function Copy({ text }) {
  const { run, error } = useAction();
  const [isCopied, setCopied] = useState(false);
  const copy = async () => navigator.clipboard.writeText(text).then(() => setCopied(true));
  if (error) return html`<label>${say("copy")}<input readonly value=${text} /></label>`;
  return html`<button class="text" aria-live="polite" onClick=${run(copy)}>${say(isCopied ? "copied" : "copy")}</button>`;
}

/** @param {OrderProps} props */
export const Qr = ({ order }) => html`<${Title} text=${say("qr")} /><${QrCode} text=${walletUrl(order)} />
  <p class="soft centred">${say("qr-text")}</p><${Copy} text=${walletUrl(order)} />`;

/** @param {{ onCode: (text: string) => void, onError: () => void }} props */
function Camera({ onCode, onError }) {
  const video = useRef(null);
  useEffect(() => {
    video.current.scrollIntoView({ block: "nearest" });
    const started = look(video.current, onCode).catch(onError);
    return () => started.then((stop) => stop?.());
  }, []);
  return html`<video ref=${video} playsinline muted aria-label=${say("scan")} />`;
}

/** @param {OrderProps & { notify: (word: string) => void }} props */
export function Offline({ order, refresh, notify }) {
  const [isScanning, setScanning] = useState(false);
  const [{ result, error }, setState] = useState({});
  /** @type {Set<string>} */
  const codes = useRef(new Set()).current;
  const submit = async (/** @type {string} */ text, isPasted = false) => {
    const found = text.toUpperCase().match(/HUNDI\*[A-Z2-7]+/g);
    if (!found) return setState({ error: text.trim() && new Error(say("refused-no-payment")) });
    if (!isPasted && found.every((code) => codes.has(code))) return;
    found.forEach((code) => codes.add(code));
    try {
      const result = await ask(`/v1/checkout/${order.id}/offline`, { codes: [...codes].slice(-CODES_MAX) });
      setState({ result });
      if (result.status === "incomplete") return;
      if (result.status === "paid") saveProgress(order.id, { hasHandedIn: true });
      codes.clear();
      setScanning(false);
      notify(["surplus", "rejected"].includes(result.status) ? `offline-${result.status}` : "");
      await refresh();
    } catch (error) {
      setState({ error });
      setTimeout(() => codes.clear(), isPasted ? 0 : RESCAN_MS);
    }
  };
  const onError = () => {
    setScanning(false);
    setState({ error: new Error(say("no-camera")) });
  };
  return html`<${Title} text=${say("offline")} />
    ${order.status === "open" && html`<p>${say("offline-first")}</p><${QrCode} text=${walletUrl(order)} /><${Copy} text=${walletUrl(order)} />`}
    <p>${say("offline-then")}</p>${isScanning && html`<${Camera} onCode=${submit} onError=${onError} />`}
    ${result?.status === "incomplete" && html`<p class="note" role="status">${say("offline-incomplete", result)}</p>`}
    <${Problem} error=${error} />
    <button class="do" onClick=${() => setScanning(!isScanning)}>${say(isScanning ? "scan-stop" : "scan")}</button>
    <label>${say("paste")}<textarea rows="1" spellcheck=${false}
      onInput=${(/** @type {{ target: HTMLTextAreaElement }} */ { target }) => submit(target.value, true)} /></label>`;
}

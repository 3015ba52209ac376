// A URL for payers: as a QR code, as text, and with buttons to share or copy it.

import { html, useState } from "/page/vendor/preact.js";
import encodeQR from "/page/vendor/qr.js";
import { say } from "/counter/words.js";

/** @param {{ url: string, title: string }} props */
export function Share({ url, title }) {
  const [label, setLabel] = useState("shop-copy");
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(url);
      setLabel("shop-copied");
    } catch {
      setLabel("shop-copy-failed");
    }
  };
  const share = () => navigator.share({ title, url }).catch((error) => (error.name === "AbortError" ? undefined : copy()));
  const rows = /** @type {boolean[][]} */ (encodeQR(url, "raw", { border: 4 }));
  const path = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  return html`<div class="buttons">${"share" in navigator && html`<button class="do" onClick=${share}>${say("shop-share")}</button>`}
      <button onClick=${copy} aria-live="polite">${say(label)}</button></div>
    <svg class="login-code" viewBox="0 0 ${rows.length} ${rows.length}" shape-rendering="crispEdges" role="img"
      aria-label=${say("shop-method-qr")}><path d=${path} /></svg><code class="secret soft middle">${url}</code>`;
}

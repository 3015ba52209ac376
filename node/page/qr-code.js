// Shows QR codes.

import { html, useEffect, useLayoutEffect, useMemo, useState } from "/page/vendor/preact.js";
import { Copy, stayLit } from "/page/codes.js";
import { shows } from "/page/device.js";
import { askKey } from "/page/family.js";
import { platform } from "/page/platform.js";
import encodeQR from "/page/vendor/qr.js";
import { say } from "/page/words.js";

/** How long each code of several is shown, milliseconds: five pictures of a slow camera. */
const EACH = 180;

/** @param {{ text: string, kind?: "request" | "invitation" | "voucher", name?: string }} props */
export function Code({ text, kind, name = say("code") }) {
  useEffect(platform.keepAwake ?? stayLit, []);
  useLayoutEffect(() => kind && platform.showCode?.(text, kind), [text]);
  const { size, path } = useMemo(() => {
    const rows = /** @type {boolean[][]} */ (encodeQR(text, "raw", { ecc: "low", border: 1 }));
    const path = rows.map((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : "")).join("")).join("");
    return { size: rows.length, path };
  }, [text]);
  return html`<div class="code"><svg viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges" role="img" aria-label=${name}><path fill="#111" d=${path} /></svg></div>`;
}

/**
 * Shows a payment's codes in turn, unless the other party knows of it already.
 * @param {{ id: string, slot?: string, state: string, text: string, children: unknown }} props
 */
export function Handover({ id, slot, state, text, children }) {
  const [codes, setCodes] = useState(null);
  const [at, setAt] = useState(0);
  useEffect(() => { askKey(slot, `/v1/payments/${id}/codes`).then((said) => setCodes(said.codes), () => {}); }, [id, state]);
  useEffect(() => {
    if (!codes?.length) return;
    shows(codes.join("\n"));
    const timer = setInterval(() => setAt((/** @type {number} */ at) => at + 1), EACH);
    return () => {
      shows(null);
      clearInterval(timer);
    };
  }, [codes]);
  if (!codes?.length) return html`${children}${codes && html`<p class="soft">${say("they-know")}</p>`}`;
  return html`<div class="bill"><div class="stub">${children}</div><${Code} text=${codes[at % codes.length]} name=${say("payment-code")} /></div>
    <p class="lead">${text}</p><div class="links"><${Copy} text=${codes.join("\n")} label=${say("copy-text")} /></div>`;
}

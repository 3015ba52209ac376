// The bank's signed receipt code, which a shop without a network scans to verify a payment.

import { html, useState } from "/page/vendor/preact.js";
import encodeQR from "/page/vendor/qr.js";
import { ask } from "/counter/api.js";
import { Problem } from "/counter/parts.js";
import { say, told } from "/counter/words.js";

/** @param {Element | null} element */
const reveal = (element) => element?.scrollIntoView({ block: "center" });

/** @param {{ id: string }} payment */
export function ReceiptCode({ id }) {
  const [{ code, problem }, setState] = useState({});
  const show = () => ask(`/v1/payments/${id}/receipt`).then(setState, (refused) => {
    setState({ problem: ["held", "no-wallet"].includes(refused.code) ? say(`receipt-${refused.code}`) : told(refused) });
  });
  if (!code) return html`<${Problem} text=${problem} /><button onClick=${show}>${say("receipt-show")}</button>`;
  const rows = /** @type {boolean[][]} */ (encodeQR(code, "raw", { ecc: "low", border: 4 }));
  const path = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  return html`<svg ref=${reveal} class="login-code" viewBox="0 0 ${rows.length} ${rows.length}" shape-rendering="crispEdges" role="img"
    aria-label=${say("receipt-how")}><path d=${path} /></svg><p class="soft middle">${say("receipt-how")}</p>`;
}

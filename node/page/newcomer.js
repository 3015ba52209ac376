// A laptop that is not enrolled yet shows the keys that its bank needs.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/page/device.js";
import { Bar } from "/page/parts.js";
import { say } from "/page/words.js";

/** @param {{ awaitsGrants?: boolean }} props */
export function Newcomer({ awaitsGrants }) {
  const [status, setStatus] = useState(null);
  useEffect(() => { ask("/v1/status").then(setStatus); }, []);
  return html`<section class="screen"><${Bar} title="hundi" /><div class="middle">
    <p class="name">${say(awaitsGrants ? "new-key" : "newcomer")}</p>
    <p class="soft">${awaitsGrants ? `${say("new-key-why")} ${say("new-key-newcomer")}` : say("newcomer-why")}</p>
    ${status && html`<p class="note"><code>${status.author}</code></p><p class="note"><code>${status.sealing_key}</code></p>`}
  </div></section>`;
}

// Finds a payment by the start of its ID, and opens it if there is only one.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Title, given, short } from "/desk/parts.js";
import { refine } from "/desk/route.js";
import { say } from "/desk/words.js";

/** @param {{ place: { path: string[] } }} props */
export function ShortId({ place }) {
  const start = place.path[1];
  const [after, setAfter] = useState("");
  const asked = useData(at(["payment-ids", start], { after }));
  useEffect(() => {
    const { ids, next } = asked.data ?? {};
    if (ids?.length === 1) refine(["payments", ids[0]]);
    else if (ids?.length === 0 && next) setAfter(next);
  }, [asked.data]);
  /** @param {{ ids: string[], next?: string }} found */
  const list = ({ ids, next }) => (ids.length > 0
    ? html`<ul>${ids.map((id) => html`<li><a href=${to(["payments", id])}><code class="exact">${id}</code></a></li>`)}</ul>`
    : html`<p class="soft" role="status">${say(next ? "loading" : "short-id-none")}</p>`);
  return html`<${Title} text=${`${say("payment")} ${short(start)}`} />${given(asked, list)}`;
}

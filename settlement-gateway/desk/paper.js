// The paper that a guest gets: a code to scan, and what to do with it. It is printed alone.

import { html, useMemo } from "/page/vendor/preact.js";
import encodeQR from "/page/vendor/qr.js";
import { Exact, Print } from "/desk/parts.js";
import { LANGUAGES, fill } from "/page/languages.js";
import { whoIsHere } from "/desk/role.js";
import { onPhones, say } from "/desk/words.js";

function Code({ text, name }) {
  const [size, path] = useMemo(() => {
    const rows = encodeQR(text, "raw", { ecc: "medium", border: 2 });
    return [rows.length, rows.map((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : "")).join("")).join("")];
  }, [text]);
  return html`<svg class="code" viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges" role="img" aria-label=${name}>
    <rect width=${size} height=${size} fill="#fff" /><path fill="#111" d=${path} /></svg>`;
}

/** Steps stand in the languages that guests read. */
const steps = () => onPhones("paper-1").map(({ language }, at) =>
  html`<ol lang=${language}>${[1, 2, 3].map((step) => html`<li>${onPhones(`paper-${step}`)[at].text}</li>`)}</ol>`);
const inAll = (name) => onPhones(name).map(({ language, text }) => html`<p lang=${language}>${text}</p>`);
const until = (at) => onPhones("good-until").map(({ language, text }) => {
  const time = new Date(at * 1000).toLocaleString(LANGUAGES[language].locale, { timeZone: whoIsHere().time_zone, dateStyle: "full", timeStyle: "short" });
  return html`<p lang=${language}><b>${fill(text, { time })}</b></p>`;
});

/** The link by which a customer chooses a password, for whoever stands at the counter. */
export function LinkPaper({ name, bank, ends, url }) {
  return html`<p>${say("holder-link-how")}</p><p class="buttons"><${Print} text=${say("print-paper")} /></p>
    <article class="paper">
      <h2>${name}</h2><p>${bank}</p>
      <${Code} text=${url} name=${say("paper-code")} />
      ${inAll("paper-password")}
      ${until(ends)}
      <p class="small"><${Exact} text=${url} copies /></p>
    </article>`;
}

export function Paper({ invitation, bank, url }) {
  return html`<p class="buttons"><${Print} main text=${say("print-paper")} /></p>
    <article class="paper">
      <h2>${invitation.name}</h2><p>${bank}</p>
      <${Code} text=${url} name=${say("paper-code")} />
      ${steps()}
      ${until(invitation.expires_at ?? invitation.expires)}
      ${inAll("paper-keep")}
      <p class="small"><${Exact} text=${url} /></p>
    </article>`;
}

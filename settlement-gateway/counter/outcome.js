// What became of a deed: done, or nobody knows yet.

import { html, useEffect } from "/page/vendor/preact.js";
import { Deal, Do, Problem, Screen } from "/counter/parts.js";
import { say } from "/counter/words.js";

/** It is done. Whoever goes on has seen it; whoever loads the page again sees it again. `children` are what can be done next. */
export function Done({ deed, title, text, mark = "✓", children, ...deal }) {
  useEffect(() => deed.drop, []);
  return html`<${Screen} title=${title} back=${null}>
  <div class="seal ${mark === "✓" ? "" : "waits"}" aria-hidden="true">${mark}</div><${Deal} ...${deal} /><p class="soft middle">${text}</p>
  <div class="actions">${children}<a class="button do" href="#/">${say("done")}</a></div></${Screen}>`;
}

/** It was sent, and no answer came: the same again does it once. Whoever stops looks whether it was done. */
export const Unclear = ({ deed, text, look = "#/moved", ...deal }) => html`<${Screen} title=${say("unclear")}>
  <${Deal} ...${deal} /><p class="note doubt">${text}</p><${Problem} text=${deed.problem} />
  <div class="actions"><${Do} onClick=${() => deed.send()}>${say("again")}</${Do}>
    <a class="button quiet" href=${look} onClick=${deed.drop}>${say("drop")}</a></div></${Screen}>`;

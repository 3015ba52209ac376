// The advance that the bank offers: what its owner agrees to, and how she ends it.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { putOffAdvance } from "/page/cover.js";
import { ask } from "/page/device.js";
import { unlock } from "/page/lock.js";
import { back } from "/page/navigation.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { money, say } from "/page/words.js";

/** @param {import("/page/cover.js").Cover} cover The word for where the owner's decision stands, if she has made one. */
function stateOf({ advance_minor: agreed, advance_pending: isPending, advance_withdrawn: isWithdrawn }) {
  if (isWithdrawn) return "advance-withdrawn";
  if (agreed === 0) return isPending && "advance-ending";
  return isPending ? "advance-pending" : "advance-on";
}

/** @param {{ cover?: import("/page/cover.js").Cover, go: import("../../platform.js").Go, look: () => Promise<void> }} props */
export function Advance({ cover, go, look }) {
  const [problem, setProblem] = useState("");
  if (!cover) return html`<section class="screen" aria-busy="true"><${Dock}><${Back} go=${go} /></${Dock}></section>`;
  const { advance_offered_minor: offered, advance_minor: agreed, currency } = cover;
  const [state, sum] = [stateOf(cover), money(offered, currency)];
  const decide = async (/** @type {number} */ minor) => {
    try {
      if (minor > 0) await unlock(minor);
      await ask("/v1/cover", { advance_minor: minor });
      putOffAdvance(cover);
      setProblem("");
      await look();
    } catch (/** @type {any} */ refused) {
      setProblem(refused.message);
    }
  };
  const decline = () => {
    putOffAdvance(cover);
    back();
  };
  const terms = [["shield", "advance-what"], ["cash", "advance-loan"], ["warning", "advance-risk"]];
  const isOffered = offered > agreed;
  return html`<section class="screen"><${Bar} title=${say("advance")} />
    <div class="body grows"><div role="status">${state && html`<p class="note"><b>${say(state, { sum: money(Math.min(offered, agreed), currency) })}</b></p>`}</div>
      ${offered > 0 && html`<div class="steps">${terms.map(([icon, word]) => html`<p><${Icon} name=${icon} />${say(word, { sum })}</p>`)}</div>`}
      <p class="soft small">${say("advance-end-how")}</p><${Problem} text=${problem} />
      ${agreed > 0 && html`<div class="links"><button class="text" onClick=${() => decide(0)}>${say("advance-end")}</button></div>`}</div>
    <${Dock}>${isOffered ? html`<button class="or" onClick=${decline}>${say("not-now")}</button>
      <button key="agree" class="do sign" onClick=${() => decide(offered)}>${say("advance-agree", { sum })}</button>` : html`<${Back} go=${go} />`}</${Dock}></section>`;
}

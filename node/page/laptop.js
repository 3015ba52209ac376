// A computer is logged in at the bank's counter by scanning the code on its screen.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { unlock } from "/page/lock.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { say } from "/page/words.js";

export function Laptop({ code, own, go }) {
  const [{ isDone, problem }, setState] = useState({});
  const failed = ({ status, message }) => setState({ problem: status === 0 ? say("not-reached") : message });
  const allow = () => unlock().then(() => ask("/v1/account/login", { about: code })).then(() => setState({ isDone: true }), failed);
  const [text, why] = isDone ? ["laptop-in", "laptop-in-why"] : ["laptop", "laptop-why"];
  return html`<section class="screen"><${Bar} title=${own.bank} />
    <div class="middle" role="status"><p class="name">${say(text)}</p><p>${say(why, { address: new URL(own.origin ?? location.origin).host })}</p>
      ${!isDone && html`<p class="note problem">${say("laptop-beware")}</p>`}<${Problem} text=${problem} /></div>
    <${Dock}>${isDone ? html`<${Back} kind="do" go=${go} text=${say("done")} />` : html`<${Back} go=${go} text=${say("no")} /><button class="do sign" onClick=${allow}>${say("laptop-do")}</button>`}</${Dock}></section>`;
}

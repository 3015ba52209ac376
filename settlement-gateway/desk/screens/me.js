// Who I am here, and leaving.

import { html, useState } from "/page/vendor/preact.js";
import { to } from "/desk/address.js";
import { leave } from "/desk/api.js";
import { Do, Facts, Moment, Problem, Title } from "/desk/parts.js";
import { Offer, Passkeys } from "/desk/passkeys.js";
import { ChangePassword } from "/desk/password.js";
import { say } from "/desk/words.js";

export function Me({ me, left }) {
  const [problem, setProblem] = useState("");
  const end = (everywhere) => leave(everywhere).then(left, (refused) => {
    // Elsewhere the session goes on until the gateway has heard of it.
    if (everywhere) setProblem(refused.message);
    else left();
  });
  return html`<${Title} text=${me.name} />
    <${Facts} of=${[
      [say("login"), me.login],
      [say("field-role"), html`${say(`role-${me.role}`)} <span class="soft">${say(`role-${me.role}-why`)}</span>`],
      [say("logged-in-until"), me.expires_at && html`<${Moment} at=${me.expires_at} />`],
    ]} />
    <${Problem} text=${problem} />
    <p class="buttons"><button class="do" onClick=${() => end(false)}>${say("log-out")}</button><button onClick=${() => end(true)}>${say("log-out-everywhere")}</button>
      <${Do} href=${to(["deeds"], { by: me.login })}>${say("own-deeds")}</${Do}></p>
    ${me.login && html`<${ChangePassword} />`}
    ${me.login && html`<${Offer}><${Passkeys} /></${Offer}>`}`;
}

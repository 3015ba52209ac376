// Putting a voucher on one's account, by its short code.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget } from "/counter/data.js";
import { Big, Do, Field, Screen } from "/counter/parts.js";
import { say, told } from "/counter/words.js";

export function Voucher() {
  const [code, setCode] = useState("");
  const [{ isBusy, wrong, taken }, setState] = useState({});
  const submit = (event) => {
    event.preventDefault();
    if (isBusy) return;
    setState({ isBusy: true });
    ask("/v1/vouchers/take", { code }).then((taken) => { forget(); setState({ taken }); }, (refused) => setState({ wrong: told(refused) }));
  };
  if (taken) return html`<${Screen} title=${say("voucher-taken")}><${Big} minor=${taken.amount_minor} currency=${taken.currency} /><p>${taken.number}</p></${Screen}>`;
  return html`<${Screen} title=${say("voucher")}><form onSubmit=${submit} novalidate>
    <${Field} id="code" label=${say("voucher-code")} hint=${say("voucher-hint")} autocomplete="off" autocapitalize="characters" spellcheck=${false} value=${code} change=${setCode} wrong=${wrong} />
    <div class="actions"><${Do} isBusy=${isBusy}>${say("voucher-do")}</${Do}></div></form></${Screen}>`;
}

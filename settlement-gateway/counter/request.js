// A request for money: whoever was asked pays or says no, whoever has asked takes it back.

import { html, useRef, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { useDeed } from "/counter/deed.js";
import { Done, Unclear } from "/counter/outcome.js";
import { Deal, Do, given, Problem, Screen } from "/counter/parts.js";
import { ReceiptCode } from "/counter/receipt.js";
import { day, money, say, told } from "/counter/words.js";

function Open({ request, deed }) {
  const [problem, setProblem] = useState("");
  const { id, incoming, name, is_shop: isShop, currency, amount_minor: minor, memo, expires_at: expires, hold } = request;
  const path = `/v1/requests/${id}`;
  const end = async (how) => {
    setProblem("");
    try {
      await ask(`${path}/${how}`, {});
      location.hash = "#/";
    } catch (refused) {
      setProblem(told(refused));
    }
  };
  const shared = say("share-held", { day: day(expires) });
  const deal = { how: say(incoming ? "asks-you" : "you-asked"), name, isShop, minor, currency, memo };
  if (deed.done) return html`<${Done} deed=${deed} title=${say(hold ? "share-done" : "pay-done")} text=${hold ? shared : say("pay-done-why")} ...${deal} how=${say("pay-done-to")}><${ReceiptCode} id=${id} /></${Done}>`;
  if (deed.isUnclear) return html`<${Unclear} deed=${deed} text=${say("pay-unclear")} ...${deal} how=${say("pay-to")} />`;
  return html`<${Screen} title=${say(incoming ? "request" : "own-request")}><${Deal} ...${deal} />
    <p class="soft middle">${hold ? `${shared} ${say("share-no")}` : say("until", { day: day(expires) })}</p><${Problem} text=${problem || deed.problem} />
    <div class="actions">${incoming
      ? html`<${Do} isBusy=${deed.isBusy} onClick=${() => deed.send(`${path}/accept`, {})}>${say("pay-do", { sum: money(minor, currency), name })}</${Do}>
          <button class="quiet" disabled=${deed.isBusy} onClick=${() => end("decline")}>${say("decline")}</button>`
      : html`<button onClick=${() => end("withdraw")}>${say("withdraw")}</button>`}</div></${Screen}>`;
}

export function Request({ id }) {
  const deed = useDeed(`request/${id}`, {});
  const found = useData("/v1/requests");
  // What was just paid stays on the screen when newer ones have taken its place on the list.
  const latest = useRef();
  latest.current = found.data?.requests.find((it) => it.id === id) ?? latest.current;
  const request = latest.current;
  if (request && (request.status === "open" || deed.form.sent || deed.done)) return html`<${Open} request=${request} deed=${deed} />`;
  const { incoming, name, is_shop: isShop, currency, amount_minor: minor, memo } = request ?? {};
  const deal = request && html`<${Deal} ...${{ how: say(incoming ? "asks-you" : "you-asked"), name, isShop, minor, currency, memo }} />`;
  return html`<${Screen} title=${say("request")}>${given(found, () => html`${deal}<p class="middle">${say(request?.hold ? "share-held" : request ? `request-${request.status}${!request.incoming && request.status === "declined" ? "-own" : ""}` : "request-none", { day: request && day(request.expires_at) })}</p>`)}</${Screen}>`;
}

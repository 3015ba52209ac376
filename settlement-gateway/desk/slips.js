// Paper slips: each stands for one movement of cash, so a number that comes again is looked at again.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { deedName } from "/desk/facts.js";
import { hasMoved, understand } from "/desk/kinds.js";
import { Moment } from "/desk/parts.js";
import { now } from "/desk/when.js";
import { money, say } from "/desk/words.js";

/** Books of slips begin anew with the same numbers, after some weeks at the earliest. */
const ANEW_S = 31 * 86_400;
/** A number as the gateway looks for it. */
const NUMBER = /^[\p{L}\p{N}\-/.]{1,40}$/u;

/**
 * The earlier deed with the same slip: one of the last weeks, or one of any time about the same customer and sum. What moved nothing
 * does not count, nor does the deed `self`.
 */
export function useTwin({ slip = "", account, minor, self }) {
  const number = slip.trim();
  const asked = useData(NUMBER.test(number) ? at(["change-requests"], { slip: number }) : null).data?.deeds ?? [];
  const isTwin = (it) => it.created_at > now() - ANEW_S || (it.account === account && it.body.amount_minor === minor);
  const twin = asked.filter((it) => it.id !== self && hasMoved(it)).find(isTwin);
  // What was corrected to nothing is booked anew, for the right customer.
  const cash = useData(twin?.status === "done" ? at(["cash", twin.id]) : null).data;
  return cash?.amount_minor === 0 ? undefined : twin;
}

/** Names the earlier deed. */
export function Twin({ deed, children }) {
  const sum = money(deed.body.amount_minor, deed.currency);
  return html`<div class="note doubt"><p role="status">${say("same-slip", { slip: deed.body.slip })}</p>
    <p><a href=${to(["deeds", deed.id])}>${deedName(understand(deed).kind, deed.path)}</a> <b class="sum">${sum}</b>, ${deed.name}, ${deed.by_name}, <${Moment} at=${deed.created_at} /></p>
    ${children}</div>`;
}

/** The same in a form: whoever means other cash says so, and goes on. */
export const TwinInForm = ({ deed, looked, wrong, change }) => html`<${Twin} deed=${deed}>
    <label class="tick"><input id="field-twin" type="checkbox" checked=${looked === deed.id} onChange=${(it) => change(it.target.checked ? deed.id : undefined)} />
      <b>${say("same-slip-meant")}</b></label>
    ${wrong && html`<p class="small wrong" role="alert">${wrong}</p>`}</${Twin}>`;

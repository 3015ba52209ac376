// Guests: the digits that their phones show, and papers that nobody has used yet.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { DeedForm } from "/desk/deed-form.js";
import { Moment, Offer, Title, given } from "/desk/parts.js";
import { Parts, Table } from "/desk/table.js";
import { isGuest } from "/desk/tasks.js";
import { now } from "/desk/when.js";
import { money, say } from "/desk/words.js";

const [LIMIT, EVERY_MS] = [200, 5_000];

const isOpen = (it) => !it.joined && it.expires_at > now();

/** How far a guest has come. */
function Stage({ of }) {
  if (of.frozen) return html`<span class="wrong">${say("guest-stopped")}</span>`;
  if (of.confirmed) return html`${say("guest-confirmed")} <${Moment} at=${of.confirmed} />`;
  if (of.joined) return html`<b class="due">${say("guest-joined")} <${Moment} at=${of.joined} /></b>`;
  return html`${say(isOpen(of) ? "paper-open" : "paper-ended")} <${Moment} at=${of.expires_at} />`;
}

export function Invitations({ me, place }) {
  const asked = useData(at(["invitations"], { after: place.query.after, limit: LIMIT }), EVERY_MS);
  const guests = useData(place.query.after ? null : at(["invitations"], { unconfirmed: true }), EVERY_MS).data?.invitations ?? [];
  const withGuests = (page) => [...page, ...guests.filter((guest) => !page.some((it) => it.id === guest.id))];
  // Who waits comes first.
  const rank = (it) => (isGuest(it) ? 0 : isOpen(it) ? 1 : 2);
  const sorted = (all) => [...all].sort((a, b) => rank(a) - rank(b) || b.expires_at - a.expires_at);
  const columns = [
    { name: say("field-name"), kind: "main", show: (it) => it.name },
    { name: say("field-limit_minor"), kind: "sum", show: (it) => (it.by_score ? say("by-score") : money(it.limit_minor, it.currency)) },
    { name: say("field-fund_minor"), kind: "sum", show: (it) => it.fund_minor > 0 && money(it.fund_minor, it.currency) },
    { name: say("state"), kind: "wide", show: (it) => html`<${Stage} of=${it} />` },
    { name: say("can-do"), kind: "wide", show: (it) => isOpen(it) && html`<${Offer} kind="invitations-withdraw" name=${it.name} id=${it.id} />` },
  ];
  return html`<${Title} text=${say("screen-invitations")}><p class="buttons"><${Offer} main kind="invitations" /></p></${Title}>
    <section class="card narrow"><h2>${say("deed-invitations-confirm")}</h2><${DeedForm} kind="invitations-confirm" query=${{}} me=${me} /></section>
    ${given(asked, ({ invitations, next }) => html`<${Table} label=${say("screen-invitations")} rows=${sorted(withGuests(invitations))} columns=${columns}
      href=${(it) => it.account && to(["customers", it.account])} empty=${say("no-invitations")} />
      <${Parts} place=${place} next=${next} cursor="after" />`)}`;
}

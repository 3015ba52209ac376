// Customers that fit what was looked for, or all of them.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { tooShort, useMoved } from "/desk/find.js";
import { Do, Offer, Title, given } from "/desk/parts.js";
import { Parts, Table } from "/desk/table.js";
import { birthday } from "/desk/when.js";
import { money, say } from "/desk/words.js";

const LIMIT = 50;

export function Customers({ place }) {
  const { search, after } = place.query;
  const asked = useData(at(["accounts"], { search, similar: search && true, after, limit: LIMIT }));
  const { moved } = useMoved(search ?? "");
  const columns = [
    { name: say("field-name"), kind: "main", show: (it) => it.name },
    ...[
      { name: say("field-member_number"), show: (it) => it.details?.member_number },
      { name: say("field-relative"), show: (it) => it.details?.relative },
      { name: say("field-village"), show: (it) => it.village },
    ].filter(({ show }) => asked.data?.accounts.some(show)),
    { name: say("field-phone"), show: (it) => html`<span class="sum">${it.phone ?? it.details?.phone ?? it.details?.email}</span>` },
    { name: say("field-born"), show: (it) => it.details?.born && html`<span class="sum">${birthday(it.details.born)}</span>`, by: (it) => it.details?.born },
    { name: say("field-address"), kind: "wide", show: (it) => it.details?.address },
    { name: say("balance"), kind: "sum", show: (it) => money(it.balance_minor, it.currency) },
    { name: say("reserved"), kind: "sum", show: (it) => money(it.reserved_minor, it.currency) },
    ...(asked.data?.accounts.some((it) => it.owes_minor > 0) ? [{ name: say("owes"), kind: "sum", show: (it) => it.owes_minor > 0 && money(it.owes_minor, it.currency) }] : []),
    { name: say("account-number"), show: (it) => html`<span class="sum">${it.number}</span> ${it.closed && html`<span class="state">${say("closed")}</span>`}` },
  ];
  // Whoever has typed the number of an account wants the customer, and not the deed that opened it.
  const links = (accounts) => moved.filter((it) => it.slip || accounts.length === 0).map((it) => html`<p><${Do} main href=${to(it.place)}>${[it.slip, it.what, it.sum, it.whom].filter(Boolean).join(" · ")}</${Do}></p>`);
  return html`<${Title} text=${search ? say("customers-like", { text: search }) : say("screen-customers")}>
      <p class="buttons"><${Offer} kind="invitations" /><${Offer} kind="accounts" /></p>
    </${Title}>
    ${search && tooShort(search) && html`<p class="soft">${tooShort(search)}</p>`}
    ${given(asked, ({ accounts, next }) => html`${links(accounts)}
      ${(accounts.length > 0 || moved.length === 0) && html`<${Table} label=${say("screen-customers")} rows=${accounts} columns=${columns} isPart=${next || after} href=${(it) => to(["customers", it.account])}
          empty=${say(search ? "nobody-found" : "no-customers", { text: search })} />`}
      <${Parts} place=${place} next=${next} cursor="after" />`)}`;
}

// Who works here, and what each may do.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Moment, Offer, Title, given } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

export function Staff({ me }) {
  const asked = useData(at(["staff"]));
  const columns = [
    { name: say("field-name"), kind: "main", show: (it) => it.name },
    { name: say("login"), show: (it) => it.login },
    { name: say("field-role"), show: (it) => say(`role-${it.role}`) },
    { name: say("state"), show: (it) => say(`staff-${it.status}`) },
    { name: say("seen"), show: (it) => it.seen && html`<${Moment} at=${it.seen} />` },
    { name: say("can-do"), kind: "wide", show: (it) => it.status !== "ended" && html`<span class="buttons"><${Offer} kind="staff-link" login=${it.login} />
      ${it.login !== me.login && html`<${Offer} kind="staff-end" login=${it.login} />`}</span>` },
  ];
  return html`<${Title} text=${say("screen-staff")}><p class="buttons"><${Offer} main kind="staff" /></p></${Title}>
    ${given(asked, ({ staff }) => html`<${Table} label=${say("screen-staff")} rows=${staff.map((it) => ({ ...it, id: it.login }))} columns=${columns}
      href=${(it) => to(["deeds"], { by: it.login })} empty="" />`)}`;
}

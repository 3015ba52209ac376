// Limits of devices, those first whose owners ask for more.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Do, Title, given, short } from "/desk/parts.js";
import { Parts, Table } from "/desk/table.js";
import { asks } from "/desk/tasks.js";
import { money, say, typedSum } from "/desk/words.js";

const [LIMIT, EVERY_MS] = [50, 20_000];

export function Limits({ place }) {
  const asked = useData(at(["limits"], { after: place.query.after, limit: LIMIT }), EVERY_MS);
  const set = (it, minor) => to(["do", "limits"], { author: it.author, limit_minor: it.by_score && minor === it.limit_minor ? "" : typedSum(minor, it.currency), show_name: it.shows_name });
  const columns = [
    { name: say("customer"), kind: "main", show: (it) => it.name ?? short(it.account) },
    { name: say("device"), show: (it) => html`<code>${short(it.author)}</code> ${it.frozen && html`<span class="state refused">${say("stopped")}</span>`}` },
    { name: say("field-limit_minor"), kind: "sum", show: (it) => money(it.limit_minor, it.currency) },
    { name: say("score"), show: (it) => it.by_score && html`<span class="soft">${say("by-score")}</span>` },
    { name: say("in-force"), kind: "sum", show: (it) => it.in_force_minor !== it.limit_minor && html`${money(it.in_force_minor, it.currency)}${it.guardian && html` <span class="soft">${say("by-guardian")}</span>`}` },
    { name: say("asks-for"), kind: "sum", show: (it) => asks(it) && html`<b>${money(it.asked_minor, it.currency)}</b>` },
    { name: say("can-do"), kind: "wide", show: (it) => !it.frozen && html`<span class="buttons">${asks(it)
      ? html`<${Do} href=${set(it, it.asked_minor)}>${say("allow-it")}</${Do}><${Do} href=${set(it, it.limit_minor)}>${say("say-no")}</${Do}>`
      : html`<${Do} href=${set(it, it.limit_minor)}>${say("change-limit")}</${Do}>`}</span>` },
  ];
  return html`<${Title} text=${say("screen-limits")} /><p class="soft">${say("about-all-limits")}</p>
    ${given(asked, ({ limits, next }) => html`<${Table} label=${say("screen-limits")} rows=${limits} columns=${columns}
        href=${(it) => to(["devices", it.author])} empty=${say("no-limits")} />
      <${Parts} place=${place} next=${next} cursor="after" />`)}`;
}

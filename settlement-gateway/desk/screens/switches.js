// Kinds of payment that are switched off, for everybody or for one group.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { CHOICES } from "/desk/fields.js";
import { Do, Moment, Title, given } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

const EVERY_MS = 10_000;

const useSwitches = () => useData(at(["switches"]), EVERY_MS);
const forWhom = (group) => say("off-for", { group: say(`group-${group}`).toLowerCase() });

/** Above every screen: customers will call about it. */
export function Off() {
  const off = useSwitches().data?.off ?? [];
  return off.length > 0 && html`<div class="note doubt off">${off.map(({ way, group, notice }) => html`<p><a href=${to(["switches"])}><b>${say(`way-${way}`)}</b> ${forWhom(group)}</a>: “${notice}”</p>`)}</div>`;
}

export function Switches() {
  const state = ({ id: way, off }) => (off.length === 0 ? html`<span class="sure">● ${say("switch-on")}</span>` : off.map(({ group, notice, created_at: since }) => html`<p>
    <span class="wrong">✕ ${forWhom(group)}</span> ${say("since")} <${Moment} at=${since} />: “${notice}” <${Do} href=${to(["do", "switches-on"], { way, group })}>${say("deed-switches-on")}</${Do}></p>`));
  const columns = [
    { name: say("field-way"), kind: "main", show: ({ id }) => html`<b>${say(`way-${id}`)}</b><br /><span class="soft small">${say(`way-${id}-why`)}</span>` },
    { name: say("state"), kind: "wide", show: state },
    { name: say("can-do"), show: ({ id, off }) => off.every((it) => it.group !== "everybody") && html`<${Do} href=${to(["do", "switches-off"], { way: id })}>${say("deed-switches-off")}</${Do}>` },
  ];
  const rows = (off) => CHOICES.way.map((id) => ({ id, off: off.filter((it) => it.way === id) }));
  return html`<${Title} text=${say("screen-switches")} /><p class="soft">${say("about-switches")}</p>
    ${given(useSwitches(), ({ off }) => html`<${Table} label=${say("screen-switches")} rows=${rows(off)} columns=${columns} plain />`)}`;
}

// Village agents: the cash that each has handled, and the bank's risk on her.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { given } from "/desk/parts.js";
import { Parts, Table } from "/desk/table.js";
import { money, say } from "/desk/words.js";

/**
 * @typedef {{ paid_out_minor: number, taken_in_minor: number }} Cash
 * @typedef {{ id: string, status: string, name: string, village: string | null, currency: string, today: Cash, total: Cash,
 *   balance_minor: number, cover_used_minor: number, advance_spent_minor: number }} Agent
 * @typedef {import("/desk/rails/state.js").Column<Agent>} Column
 */

/** @type {(name: string, of: (agent: Agent) => number) => Column} */
const amount = (name, of) => ({ name: say(name), kind: "sum", show: (it) => money(of(it), it.currency) });

/** @param {{ place: import("/desk/rails/state.js").Place }} props */
export function Agents({ place }) {
  const asked = useData(at(["agents"], { after: place.query.agents }));
  /** @type {Column[]} */
  const columns = [
    { name: say("field-agent"), kind: "main", show: (it) => (it.status === "ended" ? say("agent-ended", it) : it.name) },
    { name: say("field-village"), kind: "named", show: (it) => it.village },
    amount("balance", (it) => it.balance_minor),
    amount("agent-out-today", (it) => it.today.paid_out_minor),
    amount("agent-in-today", (it) => it.today.taken_in_minor),
    amount("agent-out-total", (it) => it.total.paid_out_minor),
    amount("agent-in-total", (it) => it.total.taken_in_minor),
    amount("agent-cover", (it) => it.cover_used_minor),
    amount("agent-advance", (it) => it.advance_spent_minor),
  ];
  /** @param {{ agents: Agent[], next?: string }} page */
  const draw = ({ agents, next }) => html`<${Table} label=${say("agents")} rows=${agents} columns=${columns}
      href=${(/** @type {Agent} */ it) => to(["customers", it.id])} empty=${say("no-agents")} isPart=${Boolean(next || place.query.agents)} />
    <${Parts} place=${place} next=${next} cursor="agents" />`;
  return html`<section><h2>${say("agents")}</h2><p class="soft">${say("about-agents")}</p>${given(asked, draw)}</section>`;
}

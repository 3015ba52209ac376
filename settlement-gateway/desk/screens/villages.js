// Villages: when each was last heard from, and which of its phones need a visit.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Agents } from "/desk/agents.js";
import { useData } from "/desk/data.js";
import { Facts, Moment, Title, given, short } from "/desk/parts.js";
import { Parts, Table } from "/desk/table.js";
import { number, say } from "/desk/words.js";

/**
 * @typedef {import("/desk/rails/state.js").Place} Place
 * @typedef {{ name: string, accounts: number, phones: number, last_contact: number | null, silent: boolean, unsettled: number,
 *   missing: number, expiring: number, expired: number }} Summary
 * @typedef {{ author: string, account: string, name: string | null, unsettled: number, missing: number, limit_until: number | null,
 *   expired: boolean }} Phone
 */

const REFRESH_MS = 60_000;
const COUNTS = /** @type {const} */ (["unsettled", "missing", "expiring", "expired"]);

/** @param {number} count */
const flagged = (count) => (count > 0 ? html`<b>${number(count)}</b>` : html`<span class="soft">0</span>`);

/** @param {Summary} village */
function contact({ last_contact: time, silent }) {
  if (time === null) return html`<span class="soft">${say("village-no-contact")}</span>`;
  return html`<${Moment} at=${time} />${silent && html` <span class="wrong">${say("village-silent")}</span>`}`;
}

/** @param {Phone} phone */
function limit({ limit_until: time, expired }) {
  return time !== null && html`${expired && html`<span class="wrong">${say("village-limit-ended")}</span> `}<${Moment} at=${time} />`;
}

/** @param {{ place: Place }} props */
export function Villages({ place }) {
  const asked = useData(at(["villages"], { after: place.query.after }), REFRESH_MS);
  /** @type {import("/desk/rails/state.js").Column<Summary>[]} */
  const columns = [
    { name: say("field-village"), kind: "main", show: (it) => it.name },
    { name: say("village-phones"), kind: "named", show: (it) => number(it.phones) },
    { name: say("village-contact"), kind: "named", show: contact },
    ...COUNTS.map((count) => ({ name: say(`village-${count}`), kind: "named", show: (/** @type {Summary} */ it) => flagged(it[count]) })),
  ];
  /** @param {{ villages: Summary[], next: string | null }} page */
  const draw = ({ villages, next }) => html`<${Table} label=${say("screen-villages")} rows=${villages} columns=${columns}
      href=${(/** @type {Summary} */ it) => to(["villages", it.name])} empty=${say("no-villages")} isPart=${Boolean(next || place.query.after)} />
    <${Parts} place=${place} next=${next} cursor="after" />
    ${villages.length > 0 && html`<p class="soft small">${say("village-legend")}</p>`}`;
  return html`<${Title} text=${say("screen-villages")} /><p class="soft">${say("about-villages")}</p>${given(asked, draw)}<${Agents} place=${place} />`;
}

/** @param {{ place: Place }} props */
export function Village({ place }) {
  const asked = useData(at(["villages", place.path[1]]), REFRESH_MS);
  /** @type {import("/desk/rails/state.js").Column<Phone>[]} */
  const columns = [
    { name: say("customer"), kind: "main", show: (it) => it.name ?? short(it.account) },
    { name: say("device"), show: (it) => html`<code>${short(it.author)}</code>` },
    { name: say("village-unsettled"), kind: "named", show: (it) => flagged(it.unsettled) },
    { name: say("village-missing"), kind: "named", show: (it) => flagged(it.missing) },
    { name: say("village-limit"), kind: "named", show: limit },
  ];
  /** @param {{ village: Summary, phones: Phone[], more: number }} detail */
  const draw = ({ village, phones, more }) => html`<div class="narrow"><${Facts} of=${[
      [say("village-contact"), contact(village)], [say("village-accounts"), number(village.accounts)], [say("village-phones"), number(village.phones)],
      ...COUNTS.map((count) => [say(`village-${count}`), flagged(village[count])]),
    ]} /></div>
    <section><h2>${say("village-phones")}</h2>
      <${Table} label=${say("village-phones")} rows=${phones} columns=${columns} href=${(/** @type {Phone} */ it) => to(["devices", it.author])}
        empty=${say("village-no-phones")} isPart=${more > 0} />
      ${more > 0 && html`<p class="soft">${say("village-more", { count: number(more) })}</p>`}
      <p class="soft small">${say("village-legend")}</p></section>`;
  return html`<${Title} text=${asked.data?.village.name ?? place.path[1]} />${given(asked, draw)}`;
}

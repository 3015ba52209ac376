// Villages: where the courier must go, and which of a village's phones need the visit.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { Agents } from "/desk/agents.js";
import { useData } from "/desk/data.js";
import { Facts, Moment, Title, given, short } from "/desk/parts.js";
import { SaveFile } from "/desk/save-file.js";
import { Parts, Table } from "/desk/table.js";
import { clock, dateOf, longDay, now, shortDay } from "/desk/when.js";
import { money, number, say, sayMany } from "/desk/words.js";

/**
 * @typedef {import("/desk/rails/state.js").Place} Place
 * @typedef {{ name: string, is_box: boolean, boxes: string[], status: "urgent" | "due" | "ok", accounts: number, phones: number,
 *   last_contact: number | null, courier_days: number | null, reserved: Record<string, number>, limits_until: number | null,
 *   cover_until: number | null, claims_until: number | null, unsettled: number, missing: number, expiring: number, expired: number }} Summary
 * @typedef {{ author: string, account: string, name: string | null, unsettled: number, missing: number, currency: string,
 *   reserved_minor: number, limit_until: number | null, cover_until: number | null, claims_until: number | null }} Phone
 */

const REFRESH_MS = 60_000;
const ROWS_PER_PAGE = 25;
const DAY_S = 86_400;
const COUNTS = /** @type {const} */ (["unsettled", "missing", "expiring", "expired"]);
const DEADLINES = /** @type {const} */ (["limits_until", "cover_until", "claims_until"]);
/** The days of the timeline: a limit's longest life before today, and a cover's time for claims after it. */
const [DAYS_BEFORE, DAYS_AFTER] = [30, 90];

/** @param {number} count */
const flagged = (count) => (count > 0 ? html`<b>${number(count)}</b>` : html`<span class="soft">0</span>`);

/** A box's name is its address and a key. @param {Summary} village */
const nameOf = ({ name, is_box: isBox }) => (isBox ? say("village-box", { host: name.replace(/-[^-]*$/, "") }) : name);

/** @param {Summary} village */
const status = (village) => html`<span class="state ${{ urgent: "wrong", due: "due", ok: "soft" }[village.status]}">${say(`village-${village.status}`)}</span>`;

/** @param {Summary} village */
const contact = ({ last_contact: time }) => (time === null ? say("village-no-contact") : html`<${Moment} at=${time} />`);

/** @param {Summary} village */
const reserved = (village) => Object.entries(village.reserved).map(([currency, minor]) => money(minor, currency)).join(" + ");

/** The day on which something runs out, with the time if that is near. @param {number | null} time */
function deadline(time) {
  if (time === null) return null;
  if (Math.abs(time - now()) < 2 * DAY_S) return html`${time < now() && html`<span class="wrong">${say("village-passed")}</span> `}<${Moment} at=${time} />`;
  const day = html`<time datetime=${new Date(time * 1000).toISOString()} title=${`${longDay(time)}, ${clock(time)}`}>${shortDay(dateOf(time))}</time>`;
  return time < now() ? html`<span class="wrong">${say("village-passed")}</span> ${day}` : day;
}

/** @param {number | null} time */
const sortable = (time) => (time === null ? "" : `${dateOf(time)} ${clock(time)}`);

/** How far along the timeline a time is, in percent. @param {number} time */
const along = (time) => Math.min(Math.max(((time - now()) / DAY_S + DAYS_BEFORE) / (DAYS_BEFORE + DAYS_AFTER), 0), 1) * 100;

/** Repeats the row's dates as a picture. @param {Summary} village */
function timeline(village) {
  const [today, since] = [along(now()), along(village.last_contact ?? (village.status === "ok" ? now() : 0))];
  /** @param {typeof DEADLINES[number]} kind */
  const mark = (kind) => village[kind] !== null && html`<i class="mark ${kind}" style=${{ left: `${along(village[kind] ?? 0)}%` }}></i>`;
  return village.phones > 0 && html`<span class="timeline ${village.status}" aria-hidden="true">
    <i class="silence" style=${{ left: `${since}%`, width: `${Math.max(today - since, 0)}%` }}></i><i class="today" style=${{ left: `${today}%` }}></i>${DEADLINES.map(mark)}</span>`;
}

const Legend = () => html`<p class="soft small">${say("village-timeline-span", { before: DAYS_BEFORE, after: DAYS_AFTER })}
  ${DEADLINES.map((kind) => html` <span class="key"><i class="mark ${kind}"></i>${say(`village-${kind}`)}</span>`)}</p>`;

/** @param {{ place: Place }} props */
export function Villages({ place }) {
  const asked = useData(at(["villages"], { order: "urgency", limit: ROWS_PER_PAGE, after: place.query.after }), REFRESH_MS);
  /** @type {import("/desk/rails/state.js").Column<Summary>[]} */
  const columns = [
    { name: say("field-village"), kind: "main", show: nameOf },
    { name: say("village-status"), kind: "named", show: status },
    { name: say("village-contact"), kind: "named", show: contact },
    { name: say("village-reserved"), kind: "sum", show: reserved },
    ...DEADLINES.map((kind) => ({ name: say(`village-${kind}`), kind: "named", show: (/** @type {Summary} */ it) => deadline(it[kind]), by: (/** @type {Summary} */ it) => sortable(it[kind]) })),
    { name: say("village-timeline"), kind: "wide", show: timeline },
  ];
  /** @param {{ villages: Summary[], next: string | null }} page */
  const draw = ({ villages, next }) => html`<div class="villages"><${Table} label=${say("screen-villages")} rows=${villages} columns=${columns}
      href=${(/** @type {Summary} */ it) => to(["villages", it.name])} empty=${say("no-villages")} isPart=${Boolean(next || place.query.after)} /></div>
    <${Parts} place=${place} next=${next} cursor="after" />${villages.length > 0 && html`<${Legend} />`}`;
  return html`<${Title} text=${say("screen-villages")} /><p class="soft">${say("about-villages")}</p>${given(asked, draw)}<${Agents} place=${place} />`;
}

/** @param {{ place: Place, me: { role: string } }} props */
export function Village({ place, me }) {
  const asked = useData(at(["villages", place.path[1]]), REFRESH_MS);
  /** @type {import("/desk/rails/state.js").Column<Phone>[]} */
  const columns = [
    { name: say("customer"), kind: "main", show: (it) => it.name ?? short(it.account) },
    { name: say("device"), show: (it) => html`<code>${short(it.author)}</code>` },
    { name: say("village-unsettled"), kind: "named", show: (it) => flagged(it.unsettled) },
    { name: say("village-missing"), kind: "named", show: (it) => flagged(it.missing) },
    { name: say("village-reserved"), kind: "sum", show: (it) => money(it.reserved_minor, it.currency) },
    { name: say("village-limit"), kind: "named", show: (it) => deadline(it.limit_until), by: (it) => sortable(it.limit_until) },
    { name: say("village-cover_until"), kind: "named", show: (it) => deadline(it.cover_until), by: (it) => sortable(it.cover_until) },
    { name: say("village-claims_until"), kind: "named", show: (it) => deadline(it.claims_until), by: (it) => sortable(it.claims_until) },
  ];
  /** @param {{ village: Summary, phones: Phone[], more: number }} detail */
  const draw = ({ village, phones, more }) => html`<div class="narrow"><${Facts} of=${[
      [say("village-status"), status(village)], [say("village-contact"), contact(village)],
      [say("village-courier"), village.courier_days ? sayMany("village-courier", village.courier_days) : say("village-courier-none")],
      [say("village-reserved"), reserved(village)], ...DEADLINES.map((kind) => [say(`village-${kind}`), deadline(village[kind])]),
      [say("village-boxes"), village.boxes.join(", ")], [say("village-accounts"), number(village.accounts)], [say("village-phones"), number(village.phones)],
      ...COUNTS.map((count) => [say(`village-${count}`), flagged(village[count])]),
    ]} /></div>
    ${me.role === "admin" && html`<p class="buttons"><${SaveFile} path=${at(["records"], { village: village.name })}
      name="village-${dateOf(now())}.hundi" text=${say("save-records")} /></p>`}
    <section><h2>${say("village-phones")}</h2>
      <${Table} label=${say("village-phones")} rows=${phones} columns=${columns} href=${(/** @type {Phone} */ it) => to(["devices", it.author])}
        empty=${say("village-no-phones")} isPart=${more > 0} />
      ${more > 0 && html`<p class="soft">${say("village-more", { count: number(more) })}</p>`}
      <p class="soft small">${say("village-legend")}</p></section>`;
  return html`<${Title} text=${asked.data ? nameOf(asked.data.village) : place.path[1]} />${given(asked, draw)}`;
}

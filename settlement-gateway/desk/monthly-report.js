// The monthly report: volumes, losses, exposure and complaints.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Choose, Filter } from "/desk/filter.js";
import { Print, given } from "/desk/parts.js";
import { refine } from "/desk/route.js";
import { SaveFile } from "/desk/save-file.js";
import { periods } from "/desk/statement.js";
import { Table } from "/desk/table.js";
import { month as monthName } from "/desk/when.js";
import { money, number, say } from "/desk/words.js";

/**
 * @import { Column, Place } from "/desk/rails/state.js"
 * @typedef {Record<string, number>} Numbers
 * @typedef {{ volumes: Numbers, recovered?: Numbers, losses: Numbers, exposure: Numbers }} Amounts
 * @typedef {{ month: string, time_zone: string, status: string, is_incomplete: boolean, currencies: Record<string, Amounts>, rejected: number,
 *   recovered_rejected?: number, over_maximum: number, complaints: Numbers }} Report
 * @typedef {{ id: string, count?: string, sum?: string }} Row
 */

/** Each amount, with the field that counts its payments. */
const VOLUMES = [["paid", "payments"], ["transferred", "transfers"], ["refunded", "refunds"], ["in"], ["out"], ["corrected"]];
const LOSSES = ["written_off", "reimbursed", "external", "interbank", "tills"];
const EXPOSURE = ["reserved", "lent", "sales_receivable", "external_receivable", "due_from_banks", "pool", "worst_case_today"];
const COMPLAINTS = ["open_at_start", "received", "answered", "answered_late", "open_at_end", "overdue_at_end"];

/** @param {{ title: string, rows: Row[], foot?: Row }} props */
function Section({ title, rows, foot }) {
  /** @type {Column<Row>[]} */
  const columns = [{ name: say("what"), kind: "main", show: (it) => say(`monthly-${it.id}`) }];
  if (rows[0].count) columns.push({ name: say("monthly-count"), kind: rows[0].sum ? "named" : "sum", show: (it) => it.count });
  if (rows[0].sum) columns.push({ name: say("field-amount_minor"), kind: "sum", show: (it) => it.sum });
  return html`<section class="card"><h2>${title}</h2><${Table} label=${title} rows=${rows} columns=${columns} foot=${foot} plain /></section>`;
}

/** @param {{ currency: string, amounts: Amounts }} props */
function Currency({ currency, amounts: { volumes, recovered, losses, exposure } }) {
  /** @param {Numbers} of @param {string} id */
  const row = (of, id) => ({ id, sum: money(of[`${id}_minor`] ?? 0, currency) });
  /** @param {Numbers} of */
  const counted = (of) => VOLUMES.map(([id, count]) => ({ ...row(of, id), count: count && number(of[count]) }));
  return html`<${Section} title=${say("monthly-volumes", { currency })} rows=${counted(volumes)} />
    ${recovered && html`<${Section} title=${say("monthly-recovered", { currency })} rows=${counted(recovered)} />`}
    <${Section} title=${say("monthly-losses", { currency })} rows=${LOSSES.map((id) => row(losses, id))} foot=${row(losses, "total")} />
    <${Section} title=${say("monthly-exposure", { currency })} rows=${EXPOSURE.map((id) => row(exposure, id))} />`;
}

/** @param {Report} report */
const draw = (report) => html`<p class="soft">${say("monthly-period", { month: monthName(`${report.month}-01`), zone: report.time_zone })}
    ${report.status === "running" && ` ${say("monthly-running")}`}</p>
  ${report.is_incomplete && html`<p class="note doubt">${say("monthly-incomplete")}</p>`}
  <div class="pair">${Object.entries(report.currencies).map(([currency, amounts]) => html`<${Currency} key=${currency} currency=${currency} amounts=${amounts} />`)}
    <${Section} title=${say("monthly-complaints")} rows=${COMPLAINTS.map((id) => ({ id, count: number(report.complaints[id]) }))} />
    <${Section} title=${say("monthly-rejections")} rows=${[{ id: "rejected", count: number(report.rejected) },
      ...(report.recovered_rejected ? [{ id: "recovered_rejected", count: number(report.recovered_rejected) }] : [])]} />
    <${Section} title=${say("monthly-breaches")} rows=${[{ id: "over_maximum", count: number(report.over_maximum) }]} /></div>`;

/** @param {{ place: Place }} props */
export function MonthlyReport({ place }) {
  const { months } = periods();
  const { month = months[1] } = place.query;
  const options = months.map((it) => [it, monthName(`${it}-01`)]);
  return html`<${Filter}><${Choose} label=${say("period")} value=${month} options=${options} change=${(/** @type {string} */ it) => refine(place.path, { month: it })} />
      <div class="buttons"><${SaveFile} path=${at(["monthly-reports", month, "csv"])} name="report-${month}.csv" text=${say("format-csv")} />
        <${Print} text=${say("monthly-print")} /></div></${Filter}>
    <div class="stack">${given(useData(at(["monthly-reports", month])), draw)}</div>`;
}

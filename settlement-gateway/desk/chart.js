// Bars over hours or days: one row for each measure, so that numbers and sums are read apart, below each other.

import { html, useState } from "/page/vendor/preact.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

/** Everybody sees that there was something, however little. */
const LEAST_PERCENT = 2;

/**
 * `columns` are of one `unit` and have a `name`, a `tick` to stand below where there is room, `isNow`, and perhaps the `href` that
 * opens it; `measures` a `name`,
 * `of` a column, and how that is `shown` and, where there is little room, `rounded`. All of it can be read as a table, too.
 */
export function Chart({ title, unit, columns, measures }) {
  const [at, look] = useState(null);
  const pointed = columns[at];
  const row = ({ name, of, rounded }) => {
    const most = Math.max(...columns.map(of));
    const height = (column) => (of(column) ? Math.max(LEAST_PERCENT, (of(column) / most) * 100) : 0);
    const bar = (column, place) => html`<span class="${column.isNow ? "now" : ""} ${place === at ? "at" : ""} ${column.href ? "opens" : ""}" onPointerEnter=${() => look(place)}
      onClick=${() => (column.href ? location.assign(column.href) : look(place))}>
      <i style=${{ height: `${height(column)}%` }}></i></span>`;
    return html`<div class="measure"><p class="soft small">${name}<span>${most > 0 && say("chart-most", { most: rounded(most) })}</span></p>
      <div class="bars">${columns.map(bar)}</div></div>`;
  };
  const table = [{ name: unit, kind: "main", show: (it) => it.name }, ...measures.map(({ name, of, shown }) => ({ name, kind: "sum", show: (it) => shown(of(it)) }))];
  return html`<figure class="chart" onPointerLeave=${() => look(null)}>
    <figcaption><h2>${title}</h2><span class="soft small">${pointed ? [pointed.name, ...measures.map(({ of, shown }) => shown(of(pointed)))].join(" · ") : ""}</span></figcaption>
    <div aria-hidden="true">${measures.map(row)}<div class="ticks soft small">${columns.map(({ tick }) => html`<span>${tick}</span>`)}</div></div>
    <details><summary class="small">${say("as-table")}</summary>
      <${Table} label=${title} rows=${columns} columns=${table} href=${(it) => it.href} plain /></details>
  </figure>`;
}

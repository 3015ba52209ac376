// Rows of one kind: a table on a desk, a list of small cards on a phone. Whoever reads it sorts it, filters it and saves it, by what
// its cells show.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { to } from "/desk/address.js";
import { compare, readCells, saveCells } from "/desk/cells.js";
import { number, say } from "/desk/words.js";

/** Fewer rows are seen at a glance. */
const MANY = 6;

/** The places of the rows in the order that was asked for, and whether each has the words that were typed. */
function useView(body, columns, rows) {
  const [view, setView] = useState({ text: "" });
  const [cells, setCells] = useState([]);
  const read = () => readCells(body.current, columns, rows);
  useEffect(() => {
    if (!body.current || (view.by === undefined && !view.text)) return;
    const found = read();
    if (JSON.stringify(found) !== JSON.stringify(cells)) setCells(found);
  });
  const isKnown = cells.length === rows.length;
  const order = rows.map((_, place) => place);
  if (isKnown && view.by !== undefined) order.sort((a, b) => compare(cells[a][view.by], cells[b][view.by], view.isDown));
  const words = view.text.toLowerCase().normalize().split(/\s+/).filter(Boolean);
  const has = (place) => (word) => cells[place].some(({ text, value }) => `${text} ${value}`.toLowerCase().normalize().includes(word));
  const fits = (place) => !isKnown || words.every(has(place));
  return { view, look: (how) => setView({ ...view, ...how }), order, fits, read };
}

/**
 * Each column has a `name`, what it shows of a row, and its `kind`. `main` leads a card and links to `href` of the row, the first
 * `sum` stands beside it, others and what is `named` have their name before them, and `wide` takes a line. `by` is what it is sorted and
 * saved by, where its text would not do. A table that is `plain` stays as it is; one that `isPart` of a longer list says so.
 */
export function Table({ label, columns, rows, href, empty, foot, plain, isPart }) {
  const body = useRef();
  const { view, look, order, fits, read } = useView(body, columns, rows);
  if (rows.length === 0) return html`<p class="soft empty">${empty}</p>`;
  // The roles stay when a phone's style makes cards of the rows.
  const cell = (column, row) => {
    const [shown, at] = [column.show(row), column.kind === "main" && href?.(row)];
    const isEmpty = shown === undefined || shown === null || shown === false || shown === "";
    return html`<td role="cell" class="${column.kind ?? ""} ${isEmpty ? "none" : ""}" data-name=${column.name}>${at ? html`<a class="row" href=${at}>${shown}</a>` : shown}</td>`;
  };
  const [sorts, shown] = [!plain && rows.length > 1, order.filter(fits)];
  const head = ({ name, kind }, by) => {
    const way = view.by === by && (view.isDown ? "descending" : "ascending");
    const sort = () => look({ by, isDown: view.by === by && !view.isDown });
    return html`<th role="columnheader" scope="col" class=${kind ?? ""} aria-sort=${way || undefined}>${sorts ? html`<button type="button" onClick=${sort}>${name}</button>` : name}</th>`;
  };
  const line = (place) => {
    const row = rows[place];
    return html`<tr role="row" key=${row.id ?? row.author ?? row.account} data-place=${place} hidden=${!fits(place)}>${columns.map((column) => cell(column, row))}</tr>`;
  };
  const save = () => {
    const cells = read();
    saveCells(label, columns, shown.map((place) => cells[place]));
  };
  const count = [view.text && say("rows-of", { count: number(shown.length), all: number(rows.length) }), isPart && say("rows-part")];
  return html`${sorts && html`<div class="tools">${(rows.length >= MANY || view.text) && html`<input type="search" aria-label=${say("rows-filter-of", { label })} placeholder=${say("rows-filter")} value=${view.text} onInput=${(it) => look({ text: it.target.value })} />`}
      <span class="soft small" role="status">${count.filter(Boolean).join(" · ")}</span><button type="button" class="quiet small" onClick=${save}>${say("rows-save")}</button></div>`}
    <table role="table" aria-label=${label} class=${sorts ? "sorts" : ""}>
    <thead role="rowgroup"><tr role="row">${columns.map(head)}</tr></thead>
    <tbody role="rowgroup" ref=${body}>${order.map(line)}</tbody>
    ${foot && !view.text && html`<tfoot role="rowgroup"><tr role="row">${columns.map((column) => cell(column, foot))}</tr></tfoot>`}
  </table>`;
}

/** To the next part of a long list, and back to its beginning. A part has an address, so that nothing moves while it is read. */
export function Parts({ place: { path, query }, next, cursor = "before" }) {
  const link = (name, at) => html`<a class="button" href=${to(path, { ...query, [cursor]: at })}>${say(name)}</a>`;
  return (next || query[cursor]) && html`<p class="buttons">${query[cursor] && link(`list-first-${cursor}`)}${next && link(`list-next-${cursor}`, next)}</p>`;
}

// All payments, however many.

import { html, useEffect, useMemo, useRef, useState } from "/page/vendor/preact.js";
import { back, useKept } from "/page/navigation.js";
import { Bar, Dock, Row, Small } from "/page/parts.js";
import { called, cashOf, dayOf, madeAt, memoOf, sureness, takings } from "/page/payment.js";
import { ask } from "/page/device.js";
import { wallet } from "/page/wallet.js";
import { day, decimals, money, say } from "/page/words.js";

/** Rows that are drawn at once while somebody looks at their end; and while that is only near: a cheap phone draws so many between two frames. */
const [ROWS, MORE] = [30, 2];

/** More rows cost nothing for those that are there. */
const Line = ({ payment, go }) => useMemo(() => html`<li><${Row} payment=${payment} go=${go} /></li>`, [payment]);

/** Made on this phone with somebody else's money. The owner's copy has `via` too, but no key or slot. */
const isAsDelegate = ({ via, key, slot }) => via && (key || slot);

function total(rows) {
  const out = rows.filter((it) => it.direction === "out" && it.kind === "payment" && !it.cash && !sureness(it).ended && !isAsDelegate(it));
  const sums = { ...takings(rows), ...cashOf(rows), paid: out.reduce((sum, it) => sum + it.amount_minor - it.returned_minor, 0) };
  const said = ["settled", "waits", "owed", "disputed", "returned", "paid", "out", "in"].filter((kind) => sums[kind] > 0);
  return said.map((kind) => say(`day-${kind}`, { sum: money(sums[kind], rows[0].currency) })).join(" · ");
}

/** Nothing of a day is drawn anew while nothing has changed. Its sum is of all its rows, drawn or not. */
function Day({ rows, shown, go }) {
  const head = useMemo(() => html`<h2><b>${day(madeAt(rows[0]))}</b><span>${total(rows)}</span></h2>`, [rows]);
  return useMemo(() => html`${head}<ul>${rows.slice(0, shown).map((it) => html`<${Line} key=${it.id ?? it.ref} payment=${it} go=${go} />`)}</ul>`, [rows, shown]);
}

/** The `rows` of each day, and `at` which one of all it begins. */
function byDay(payments) {
  const days = [];
  for (const [at, payment] of payments.entries()) {
    const begins = dayOf(madeAt(payment));
    if (days.at(-1)?.begins !== begins) days.push({ begins, at, rows: [] });
    days.at(-1).rows.push(payment);
  }
  return days;
}

/** What people find a payment by. */
const findable = (payment) =>
  `${called(payment)} ${memoOf(payment)} ${money(payment.amount_minor, payment.currency)} ${payment.amount_minor / 10 ** decimals(payment.currency)}`.toLowerCase().normalize();

/** The old sales that were read from the device's archive, kept so that Back finds its place. `until` is the oldest one's time. */
let archive = { rows: [], page: 0, pages: 0, until: Infinity };

/** Returns the list with those sales, and a function that reads more if the row at a time needs them. */
function useArchive(recent) {
  if (archive.pages !== wallet.pages) archive = { rows: [], page: 0, pages: wallet.pages, until: Infinity };
  const [before, [, redraw]] = [archive, useState()];
  const all = useMemo(() => {
    const ids = new Set(recent.map((it) => it.id));
    return [...recent, ...before.rows.filter((it) => !ids.has(it.id))].sort((one, other) => madeAt(other) - madeAt(one));
  }, [recent, before]);
  return [all, async (time = 0) => {
    if (!(before.page < before.pages && time <= before.until)) return;
    const { payments } = await ask(`/v1/wallet/payments?archive=${before.page + 1}`);
    if (archive === before) archive = { ...before, rows: [...before.rows, ...payments], page: before.page + 1, until: payments.at(-1)?.time ?? before.until };
    redraw(archive);
  }];
}

/** Everything, newest first, a heading for each day with what came in. */
export function History({ own, list: recent, go }) {
  const [all, readOlder] = useArchive(recent);
  const [wanted, setWanted] = useKept("wanted", "");
  const [most, setMost] = useKept("most", ROWS);
  const found = useMemo(() => (wanted.trim() ? all.filter((it) => findable(it).includes(wanted.trim().toLowerCase().normalize())) : all), [all, wanted]);
  const last = useRef(null);
  useEffect(() => void readOlder(found[most] && madeAt(found[most])), [found, most]);
  useEffect(() => {
    const grow = ({ isIntersecting, boundingClientRect: { top } }) => isIntersecting && most < found.length && setMost(most + (top < innerHeight ? ROWS : MORE));
    const watcher = new IntersectionObserver((seen) => grow(seen.at(-1)), { rootMargin: "600%" });
    watcher.observe(last.current);
    return () => watcher.disconnect();
  }, [most, found.length]);
  const days = useMemo(() => byDay(found), [found]);
  const list = days.filter(({ at }) => at < most).map(({ at, rows }) => html`<${Day} rows=${rows} shown=${Math.min(rows.length, most - at)} go=${go} />`);
  return html`<section class="screen">
    <${Bar} title=${say("history")}>${own && html`<button class="text" onClick=${() => go("Account")}>${say("account")}</button>`}</${Bar}>
    <div class="list">${list}<div ref=${last}></div></div>
    ${found.length === 0 && html`<div class="middle"><p class="soft">${say(all.length ? "not-found" : "nothing-yet")}</p></div>`}
    <${Dock}><${Small} icon="back" text=${say("back")} onClick=${back} />
      <input type="search" aria-label=${say("search")} placeholder=${say("search")} value=${wanted} onInput=${(it) => setWanted(it.target.value)} /></${Dock}></section>`;
}

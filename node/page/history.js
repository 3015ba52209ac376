// All payments, however many.

import { html, useEffect, useMemo, useRef, useState } from "/page/vendor/preact.js";
import { Bar, Dock, Row, Small } from "/page/parts.js";
import { dayOf, findable, sureness, takings } from "/page/payment.js";
import { day, money, say } from "/page/words.js";

/** Rows of the list that are drawn at first, and then each time that somebody has scrolled to their end. */
const ROWS = 30;

/** More rows cost nothing for those that are there. */
const Line = ({ payment, go }) => useMemo(() => html`<li><${Row} payment=${payment} go=${go} /></li>`, [payment]);

/** Everything, newest first, a heading for each day with what came in. */
export function History({ own, list: all, go }) {
  const [wanted, setWanted] = useState("");
  const [most, setMost] = useState(ROWS);
  const found = useMemo(() => (wanted.trim() ? all.filter((it) => findable(it).includes(wanted.trim().toLowerCase())) : all), [all, wanted]);
  const last = useRef(null);
  useEffect(() => {
    const watcher = new IntersectionObserver((seen) => seen.at(-1).isIntersecting && most < found.length && setMost(most + ROWS), { rootMargin: "200%" });
    watcher.observe(last.current);
    return () => watcher.disconnect();
  }, [most, found.length]);
  const total = (rows) => {
    const out = rows.filter((it) => it.direction === "out" && it.kind === "payment" && !sureness(it).ended);
    const sums = { ...takings(rows), paid: out.reduce((sum, it) => sum + it.amount_minor - it.returned_minor, 0) };
    const said = ["settled", "waits", "disputed", "paid"].filter((kind) => sums[kind] > 0);
    return said.map((kind) => say(`day-${kind}`, { sum: money(sums[kind], rows[0].currency) })).join(" · ");
  };
  // Nothing is drawn anew while nothing has changed; a day's sum is of all its rows, drawn or not.
  const list = useMemo(() => {
    const days = [];
    for (const [at, payment] of found.entries()) {
      const begins = dayOf(payment.time);
      if (days.at(-1)?.begins !== begins) {
        if (at >= most) break;
        days.push({ begins, at, rows: [] });
      }
      days.at(-1).rows.push(payment);
    }
    return days.map(({ at, rows }) => html`<h2><b>${day(rows[0].time)}</b><span>${total(rows)}</span></h2>
      <ul>${rows.slice(0, most - at).map((it) => html`<${Line} key=${it.id ?? it.ref} payment=${it} go=${go} />`)}</ul>`);
  }, [found, most]);
  return html`<section class="screen">
    <${Bar} title=${say("history")}>${own && html`<button class="text" onClick=${() => go("Account")}>${say("account")}</button>`}</${Bar}>
    <div class="list">${list}<div ref=${last}></div></div>
    ${found.length === 0 && html`<div class="middle"><p class="soft">${say(all.length ? "not-found" : "nothing-yet")}</p></div>`}
    <${Dock}><${Small} icon="back" text=${say("back")} onClick=${() => go("Home")} />
      <input type="search" aria-label=${say("search")} placeholder=${say("search")} value=${wanted} onInput=${(it) => setWanted(it.target.value)} /></${Dock}></section>`;
}

// All payments, however many.

import { html, useEffect, useMemo, useRef, useState } from "/page/vendor/preact.js";
import { Bar, Marks } from "/page/parts.js";
import { called, findable, isPayment, takings } from "/page/payment.js";
import { clock, day, money, say } from "/page/words.js";

/** Rows of the list that are drawn at first, and then each time that somebody has scrolled to their end. */
const ROWS = 60;

/** Everything, newest first, a heading for each day with what came in. */
export function History({ own, payments, credits, go }) {
  const [wanted, setWanted] = useState("");
  const [most, setMost] = useState(ROWS);
  const all = useMemo(() => [...payments.filter(isPayment), ...credits].sort((one, other) => other.time - one.time), [payments, credits]);
  const found = useMemo(() => (wanted.trim() ? all.filter((it) => findable(it).includes(wanted.trim().toLowerCase())) : all), [all, wanted]);
  const last = useRef(null);
  useEffect(() => {
    const watcher = new IntersectionObserver((seen) => seen.at(-1).isIntersecting && most < found.length && setMost(most + ROWS), { rootMargin: "200%" });
    watcher.observe(last.current);
    return () => watcher.disconnect();
  }, [most, found.length]);
  const open = (payment) => (payment.id ? go("Detail", { id: payment.id }) : go("Online", { payment }));
  const row = (payment) => html`<li><button onClick=${() => open(payment)}>
    <span class="who">${called(payment)}</span>
    <span class="much">${payment.direction === "in" ? "" : "− "}${money(payment.amount_minor, payment.currency)}</span>
    <span class="soft small who">${clock(payment.time)}${payment.kind === "refund" ? ` · ${say("refund")}` : payment.memo && ` · ${payment.memo}`}</span>
    <${Marks} payment=${payment} /></button></li>`;
  const total = (rows) => {
    const { currency, ...sums } = takings(rows);
    const parts = Object.entries(sums).map(([kind, minor]) => minor > 0 && say(`day-${kind}`, { sum: money(minor, currency) }));
    return parts.filter(Boolean).join(" · ");
  };
  // Nothing is drawn anew while nothing has changed; a day's sum is of all its rows, drawn or not.
  const list = useMemo(() => {
    const days = [];
    for (const [at, payment] of found.entries()) {
      const begins = new Date(payment.time * 1000).setHours(0, 0, 0, 0);
      if (days.at(-1)?.begins !== begins) {
        if (at >= most) break;
        days.push({ begins, at, rows: [] });
      }
      days.at(-1).rows.push(payment);
    }
    return days.map(({ at, rows }) => html`<h2><span>${day(rows[0].time)}</span><span>${total(rows)}</span></h2><ul class="list">${rows.slice(0, most - at).map(row)}</ul>`);
  }, [found, most]);
  return html`<section class="screen">
    <${Bar} title=${say("history")} />
    ${all.length > 0 && html`<input type="search" aria-label=${say("search")} placeholder=${say("search")} value=${wanted} onInput=${(it) => setWanted(it.target.value)} />`}
    <div class="list">${list}<div ref=${last}></div>
      ${found.length === 0 && html`<div class="middle"><p class="soft">${say(all.length ? "not-found" : "nothing-yet")}</p></div>`}</div>
    ${own && html`<button class="or" onClick=${() => go("Account")}>${say("account")}</button>`}
    <button class="do" onClick=${() => go("Home")}>${say("back")}</button>
  </section>`;
}

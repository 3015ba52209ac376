// Whether the bank is well, in words; numbers for whoever is asked about them on the phone.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Facts, Moment, Offer, Problem, given } from "/desk/parts.js";
import { onlyReads } from "/desk/role.js";
import { now } from "/desk/when.js";
import { has, money, number, say } from "/desk/words.js";

/** The gateway looks at every device for what phones may promise. */
const [EVERY_MS, PROMISES_MS] = [5_000, 60_000];
/** A queue as full as that, and a store as slow, are felt at the counter. */
const [FULL, SLOW_MS] = [0.8, 2_000];
/** An entry has an outcome after claims and a week for receipts; one that waits longer is a defect. */
const OVERDUE_S = 21 * 86_400;

/** Everything that is wrong, in words; nothing when the bank is well. One disk may have several stores. */
function troubles(health, status) {
  const full = Object.entries(health.queues).filter(([, { depth, capacity }]) => depth > capacity * FULL);
  const wait = health.bank.oldest_waiting;
  return [...new Set([
    (health.bank.stopped || status?.stopped) && say("bank-stopped"),
    ...health.missing.filter((it) => it !== "bank_stopped").map((it) => say(has(`missing-${it}`) ? `missing-${it}` : "missing", { what: it })),
    ...full.map(([name]) => say("queue-full", { name: say(`queue-${name}`) })),
    health.store.committing_ms > SLOW_MS && say("store-slow", { seconds: number(Math.round(health.store.committing_ms / 1000)) }),
    status?.clock_doubted && say("clock-doubted"),
    wait && now() - wait > OVERDUE_S && say("overdue"),
  ])].filter(Boolean);
}

export function Health({ currency }) {
  const asked = useData("/health/detailed", EVERY_MS);
  const status = useData(at(["status"]), EVERY_MS).data;
  return html`<section class="card" aria-labelledby="health"><h2 id="health">${say("bank")}</h2>
    ${given(asked, (health) => html`<${Known} health=${health} status=${status} currency=${currency} />`)}</section>`;
}

/** What was promised to payees who are cheated, and whether there is so much. */
function Guarantees({ pool: { exposure_minor: exposure, pool_minor: pool }, currency }) {
  const isCovered = exposure <= pool;
  const text = say(isCovered ? "guarantees" : "guarantees-uncovered", { exposure: money(exposure, currency), pool: money(pool, currency) });
  return html`<p class=${isCovered ? "" : "wrong"}>${text} ${!onlyReads() && html`<a href=${to(["do", "provision"], { currency })}>${say("fill-pool")}</a>`}</p>`;
}

/** What phones may still promise where nobody can ask the bank. */
function Promises({ currency }) {
  const minor = useData(at(["promises"]), PROMISES_MS).data?.currencies[currency];
  return minor > 0 && html`<p>${say("promises", { sum: money(minor, currency) })}</p>`;
}

function Known({ health, status, currency }) {
  const wrong = troubles(health, status);
  const pool = health.guarantees?.[currency];
  const queues = Object.entries(health.queues).map(([name, { depth, capacity }]) => [say(`queue-${name}`), say("of", { depth: number(depth), capacity: number(capacity) })]);
  const since = (at) => at && html`${say("since")} <${Moment} at=${at} />`;
  return html`${wrong.length === 0 && html`<p class="sure"><span aria-hidden="true">●</span> ${say("bank-well")}</p>`}
    ${wrong.map((text) => html`<${Problem} text=${text} />`)}
    ${status?.fault && html`<p>${say("stopped-since")} <${Moment} at=${status.fault.since} />. ${say("bank-stopped-do")}</p>`}
    ${status?.stopped && html`<p class="buttons"><${Offer} kind="resume" /></p>`}
    ${pool && (pool.exposure_minor > 0 || pool.pool_minor > 0) && html`<${Guarantees} pool=${pool} currency=${currency} />`}
    <${Promises} currency=${currency} />
    <details><summary class="small">${say("in-detail")}</summary><${Facts} of=${[
      ...queues, [say("store"), health.store.committing_ms === null ? say("idle") : say("milliseconds", { count: number(health.store.committing_ms) })],
      [say("entries-waiting"), html`${number(health.bank.waiting)} ${since(health.bank.oldest_waiting)}`],
      [say("entries-contested"), html`${number(health.bank.contested)} ${since(health.bank.oldest_contested)}`],
      [say("links"), number(health.node?.links ?? 0)], [say("version"), health.version],
    ]} /></details>`;
}

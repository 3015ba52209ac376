// What remains to do after the books were rebuilt from a backup.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Offer, short } from "/desk/parts.js";
import { whoIsHere } from "/desk/role.js";
import { clock, longDay } from "/desk/when.js";
import { number, say } from "/desk/words.js";

/** @typedef {{ id: string | null, kind: string, detail: string, account: string | null }} Task */

const REFRESH_MS = 10_000;
/** Longer lists are worked off from their beginning. */
const SHOWN_MAX = 20;

/**
 * Writes the UTC times in a gateway's text in the bank's time zone.
 * @param {string} text
 */
export const withLocalTimes = (text) => text.replace(/\d{4}-\d\d-\d\dT[\d:]{8}Z/g, (utc) => {
  const seconds = Date.parse(utc) / 1000;
  return `${longDay(seconds)}, ${clock(seconds)}`;
});

/** @param {string} text Drops the device's ID, because its owner is named instead. */
const withoutDevice = (text) => text.replace(/: \d+-[\da-f]{64}:/, "");

/** @returns {{ tasks: Task[], total: number }} */
export const useRestoreTasks = () => useData(at(["restore-tasks"]), REFRESH_MS).data ?? { tasks: [], total: 0 };

/**
 * A task's text, while it is open.
 * @param {{ id: string }} props
 */
export const RestoreTask = ({ id }) => withLocalTimes(useRestoreTasks().tasks.find((it) => it.id === id)?.detail ?? short(id));

/** Nothing once all tasks are done. */
export function RestoreTasks() {
  const { tasks, total } = useRestoreTasks();
  /** @type {{ role?: string }} */
  const { role } = whoIsHere();
  /** @param {Task} task */
  const line = ({ id, detail, account }) => html`<li key=${id ?? account}>
    <p>${account && html`<${Customer} account=${account} />: `}${withLocalTimes(account ? withoutDevice(detail) : detail)}.</p>
    ${id && role === "admin" && html`<p class="buttons"><${Offer} kind="restore-tasks-close" task=${id} /></p>`}</li>`;
  return total > 0 && html`<section class="card restore" aria-labelledby="restore"><h2 id="restore">${say("restore-tasks")}</h2>
    <ul class="lines">${tasks.slice(0, SHOWN_MAX).map(line)}</ul>
    ${total > SHOWN_MAX && html`<p class="soft">${say("restore-more", { count: number(total - SHOWN_MAX) })}</p>`}</section>`;
}

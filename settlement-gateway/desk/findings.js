// What `hundi-gateway doctor` has found: what staff can fix here, and apart from that, what only the operator can.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Do, short } from "/desk/parts.js";
import { withLocalTimes } from "/desk/restore.js";
import { onlyReads, savesAll, whoIsHere } from "/desk/role.js";
import { shortDay } from "/desk/when.js";
import { money, say, sayMany, sentence } from "/desk/words.js";

/** @typedef {{ check: string, problem: string, fix: string, role?: string, action?: string }} Finding */

const REFRESH_MS = 60_000;
/** An amount as the gateway writes it, with all its decimals. */
const AMOUNT = /(\d+)\.?(\d*) ([A-Z]{3})\b/;
const DEVICE = /\d+-[0-9a-f]{64}/;

/** @type {Record<string, (problem: string) => [label: string, href: string]>} Where staff fix each check's findings. */
const PLACES = {
  advances: (problem) => ["advance-device", to(["devices", problem.match(DEVICE)?.[0] ?? ""], {})],
  books: () => ["deed-days-close", to(["books", "days"], {})],
  fraud_rules: () => ["choose-rules", to(["rules"], {})],
  pool: (problem) => ["deed-provision", to(["do", "provision"], { currency: problem.match(AMOUNT)?.[3] })],
};

/** @returns {Finding[]} */
const useFindings = () => useData(at(["status"]), REFRESH_MS).data?.findings ?? [];

/** The findings that the user can fix here. An auditor gets those of all staff. */
export function useStaffFindings() {
  /** @type {{ role?: string }} */
  const { role } = whoIsHere();
  return useFindings().filter((it) => it.role && [it.role, "admin", "auditor"].includes(role ?? ""));
}

/** @param {string} text */
const forStaff = (text) => sentence(text
  .replace(DEVICE, short)
  .replace(/\d{4}-\d\d-\d\d/g, shortDay)
  .replace(AMOUNT, (_, major, minor, currency) => money(Number(major + minor), currency)));

/** @param {string} text Backticks enclose commands and settings. A URL keeps its case. */
const forOperator = (text) => withLocalTimes(/^\w+:\/\//.test(text) ? text : sentence(text))
  .split("`").map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));

/** @param {Finding} finding */
function staffLine({ check, problem, role, action }) {
  const [label, href] = PLACES[check]?.(problem) ?? [];
  return html`<li><p>${forStaff(problem)}</p>
    <p class="soft small">${onlyReads() && html`<strong>${say("finding-for-role", { role: say(`role-${role}`, {}) })}</strong> `}${sentence(action)}</p>
    ${href && !onlyReads() && html`<p class="buttons"><${Do} href=${href}>${say(label, {})}</${Do}></p>`}</li>`;
}

/** @param {Finding} finding */
const operatorLine = ({ problem, fix }) => html`<li><p>${forOperator(problem)}</p><p class="soft small">${forOperator(fix)}</p></li>`;

/** Nothing while the bank is safe. */
export function Findings() {
  const [own, others] = [useStaffFindings(), useFindings().filter((it) => !it.role && savesAll())];
  return html`${own.length > 0 && html`<section class="card findings" aria-labelledby="findings">
      <h2 id="findings" class="due">${sayMany("findings", own.length)}</h2>
      <ul>${own.map(staffLine)}</ul><p class="soft small">${say("findings-rechecked", {})}</p></section>`}
    ${others.length > 0 && html`<details class="card findings">
      <summary class="due">${sayMany("findings-for-operator", others.length)}</summary>
      <p class="soft small">${say("about-operator-findings", {})}</p><ul>${others.map(operatorLine)}</ul></details>`}`;
}
